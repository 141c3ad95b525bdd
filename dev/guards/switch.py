"""Imports a package with a switch at each guard, so that a removal changes no file."""

from __future__ import annotations

import ast
import contextlib
import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType, ModuleType
from typing import TYPE_CHECKING

from dev.guards.functions import Definition, module_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from dev.guards.rule import Guard

_NAME = "__switch__"


class Switch:
    """Tells the running code which guard is removed, and notes what that code has reached."""

    def __init__(self) -> None:
        self.removed = ""
        self.reached: set[str] = set()
        """The guards whose removal could have made a difference."""
        self.files: set[str] = set()
        """The files of which a function has run."""

    def is_off(self, key: str) -> bool:
        """Whether to leave out this guard."""
        self.reached.add(key)
        return key == self.removed

    def branch(self, key: str, condition: object, instead: bool) -> object:
        """The value of a condition. It is always evaluated, because it may bind a name."""
        return instead if bool(condition) != instead and self.is_off(key) else condition

    def block(self, key: str, manager: object) -> object:
        """The manager of a `with`, or one that does nothing."""
        return contextlib.nullcontext(manager) if self.is_off(key) else manager

    def install(self, trees: Mapping[str, ast.Module], guards: Iterable[Guard]) -> None:
        """Make later imports of these files use their trees, which that changes."""
        sys.meta_path.insert(0, _Finder(self, trees, guards))


class _Finder:
    def __init__(
        self, switch: Switch, trees: Mapping[str, ast.Module], guards: Iterable[Guard]
    ) -> None:
        self._switch, self._trees = switch, trees
        self._files = {module_of(file): file for file in trees}
        self._guards: dict[ast.AST, Guard] = {guard.node: guard for guard in guards}
        self._code: dict[str, CodeType] = {}
        assert not self._files.keys() & sys.modules, "the package is imported without switches"

    def find_spec(
        self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        file = self._files.get(name)
        if not (file and (spec := PathFinder.find_spec(name, path)) and spec.origin):
            return None
        if file not in self._code:
            _Wiring(file, self._guards).visit(tree := self._trees[file])
            self._code[file] = compile(tree, spec.origin, "exec", dont_inherit=True)
        spec.loader = _Loader(name, self._code[file], self._switch)
        return spec


class _Loader(SourceFileLoader):
    def __init__(self, name: str, code: CodeType, switch: Switch) -> None:
        super().__init__(name, code.co_filename)
        self._code, self._switch = code, switch

    def exec_module(self, module: ModuleType) -> None:
        setattr(module, _NAME, self._switch)
        exec(self._code, vars(module))  # noqa: S102 - this is the import


class _Wiring(ast.NodeTransformer):
    def __init__(self, file: str, guards: Mapping[ast.AST, Guard]) -> None:
        self._file, self._guards = file, guards

    def visit(self, node: ast.AST) -> ast.AST:
        self.generic_visit(node)
        if isinstance(node, Definition):
            note = _parsed(f"{_NAME}.files.add({self._file!r})", node)
            node.body.insert(1 if ast.get_docstring(node, clean=False) else 0, note)
        return _switched(self._guards[node]) if node in self._guards else node


def _switched(guard: Guard) -> ast.AST:
    node, key = guard.node, repr(guard.key)
    if guard.instead in {"True", "False", ""}:
        call = _expression(
            f"{_NAME}.{'branch' if guard.instead else 'block'}({key}, {guard.instead})", node
        )
        assert isinstance(call, ast.Call)
        assert isinstance(node, ast.expr)
        call.args.insert(1, node)
        return call
    is_off = _expression(f"{_NAME}.is_off({key})", node)
    if isinstance(node, ast.stmt):
        return ast.copy_location(ast.If(is_off, [_parsed(guard.instead, node)], [node]), node)
    return ast.copy_location(ast.IfExp(is_off, _expression(guard.instead, node), node), node)


def _parsed(source: str, place: ast.AST) -> ast.stmt:
    (statement,) = ast.parse(source).body
    for node in ast.walk(statement):
        ast.copy_location(node, place)
    return statement


def _expression(source: str, place: ast.AST) -> ast.expr:
    statement = _parsed(source, place)
    assert isinstance(statement, ast.Expr)
    return statement.value
