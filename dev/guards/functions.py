"""The functions of a package, and what each is for, judged by what it calls and returns."""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

Definition = ast.FunctionDef | ast.AsyncFunctionDef
_CHANGE = re.compile(
    r"mkdir|rmdir|rmtree|unlink|rename|touch|symlink_to|write_text|write_bytes|f?chmod|f?chown"
    r"|fsync|_?systemctl"
)
"""The calls in which every change of a file or a unit ends."""
_REQUEST = re.compile(r"run|call|_?request|post|_send")
"""The calls of programs and servers. Their names do not tell whether they change something."""
_HARMLESS = re.compile(
    r"say|warn|doing|complain|print|print_json|sleep|append|extend|add|setdefault|insert|pop"
    r"|close|seek|settimeout|gauge|sample"
)
"""Messages, pauses and bookkeeping."""
_CHECK_NAME = re.compile(
    r"_?(require_|refuse_|check|confirm|verify|try_|await_|pass_gate).*|_?test"
)
_OBJECTION_NAME = re.compile(
    r"objection|reason_|_reason|(\b|_)fault|complaint|why_not|^(_?other_|obstacle$|conflict$)"
)
_OBJECTION_TYPE = re.compile(r"\b(Verdict|RefuseVerdict|MachineFinding|LeftAlone)\b")


@dataclass(eq=False)
class Function:
    """A function or a method. `name` includes the classes and functions around it."""

    file: str
    name: str
    node: Definition

    @cached_property
    def nodes(self) -> list[ast.AST]:
        """Its syntax, without that of inner functions."""
        return list(walk(self.node.body))

    @cached_property
    def calls(self) -> list[ast.Call]:
        """All its calls."""
        return [node for node in self.nodes if isinstance(node, ast.Call)]

    @cached_property
    def statements(self) -> list[ast.Call]:
        """The calls whose result it drops."""
        values = (node.value for node in self.nodes if isinstance(node, ast.Expr))
        return [value for value in values if isinstance(value, ast.Call)]

    @cached_property
    def returns(self) -> str:
        """The annotation of its result."""
        return ast.unparse(self.node.returns) if self.node.returns else ""


class Functions:
    """All functions of these files, whose paths are those of their modules."""

    def __init__(self, trees: Mapping[str, ast.Module]) -> None:
        self.all = [each for file, tree in trees.items() for each in _defined(file, tree.body)]
        self._imports = {file: imports(tree) for file, tree in trees.items()}
        self._by_path = {f"{module_of(each.file)}.{each.name}": each for each in self.all}
        self._methods: dict[str, list[Function]] = defaultdict(list)
        for each in self.all:
            if "." in each.name:
                self._methods[each.node.name].append(each)
        self._targets = {
            call: self._resolve(each, call) for each in self.all for call in each.calls
        }
        self._ending: set[Function] = set()
        self._changing: set[Function] = set()
        self.checks: set[Function] = set()
        """Those whose job is to refuse."""
        self.judges: set[Function] = set()
        """Those that return or yield objections."""
        self._grow(
            self._ending, lambda f: f.returns == "NoReturn" and self.refuses(f.node.body[-1])
        )
        self._grow(self._changing, lambda each: any(map(self._changes, each.calls)))
        self._grow(self.checks, self._is_check)
        self._tested = {target for each in self.all for target in self._asked_for_reason(each)}
        self._grow(self.judges, self._is_judge)

    def targets(self, call: ast.Call) -> list[Function]:
        """The functions that a call may mean; none if it leaves the package."""
        return self._targets[call]

    def refuses(self, node: ast.AST) -> bool:
        """Whether this is a `raise`, or a statement that calls a function which always raises."""
        match node:
            case ast.Expr(ast.Call() as call) | ast.Return(ast.Call() as call):
                return self._is_among(call, self._ending)
        return isinstance(node, ast.Raise)

    def is_check(self, call: ast.Call) -> bool:
        """Whether the job of the called function is to refuse."""
        name = name_of(call)
        if _CHECK_NAME.fullmatch(name):
            return True
        return self._is_among(call, self.checks) and name != "request"

    def only_decides(self, function: Function) -> bool:
        """Whether its result is an objection or a refusal, and not a value that it has read."""
        has_no_value = function.returns == "None" or _CHECK_NAME.fullmatch(function.node.name)
        return function in self.judges or (function in self.checks and bool(has_no_value))

    def is_step(self, node: ast.AST) -> bool:
        """Whether this is a call that changes something, or that is made for its effect alone."""
        match node:
            case ast.Expr(ast.Call() as call):
                is_harmless = _HARMLESS.fullmatch(name_of(call))
                return not (is_harmless or self.is_check(call) or self.refuses(node))
            case ast.Call():
                return self._changes(node)
        return False

    def _changes(self, call: ast.Call) -> bool:
        return bool(_CHANGE.fullmatch(name_of(call))) or self._is_among(call, self._changing)

    def _is_check(self, function: Function) -> bool:
        if _CHECK_NAME.fullmatch(function.node.name):
            return True
        return (
            (any(map(self.refuses, function.nodes)) or any(map(self.is_check, function.statements)))
            and not any(map(self.is_step, function.nodes))
            and not any(_REQUEST.fullmatch(name_of(call)) for call in function.calls)
        )

    def _is_judge(self, function: Function) -> bool:
        if function.returns in {"str", "str | None", "Iterator[str]"}:
            return function in self._tested or bool(_OBJECTION_NAME.search(function.node.name))
        return bool(_OBJECTION_TYPE.search(function.returns))

    def _asked_for_reason(self, function: Function) -> Iterator[Function]:
        """Each `f` of an `if reason := f(): refuse(reason)`."""
        for node in function.nodes:
            if isinstance(node, ast.If) and self.refuses(node.body[-1]):
                for part in node.test.values if isinstance(node.test, ast.BoolOp) else [node.test]:
                    if isinstance(part, ast.NamedExpr) and isinstance(part.value, ast.Call):
                        yield from self.targets(part.value)

    def _is_among(self, call: ast.Call, group: set[Function]) -> bool:
        return bool(self.targets(call)) and group.issuperset(self.targets(call))

    def _grow(self, group: set[Function], belongs: Callable[[Function], bool]) -> None:
        while more := [each for each in self.all if each not in group and belongs(each)]:
            group.update(more)

    def _resolve(self, caller: Function, call: ast.Call) -> list[Function]:
        module, imported = module_of(caller.file), self._imports[caller.file]
        methods: list[Function] = []
        match call.func:
            case ast.Name(name):
                paths = [f"{module}.{caller.name}.{name}", imported.get(name, f"{module}.{name}")]
            case ast.Attribute(ast.Name(owner), name) if owner in imported:
                paths = [f"{imported[owner]}.{name}"]
            case ast.Attribute(ast.Name("self"), name):
                paths = [f"{module}.{caller.name.partition('.')[0]}.{name}"]
                methods = self._methods[name]
            case ast.Attribute(_, name) if not any(hasattr(t, name) for t in (str, dict, set)):
                # The type of the object is unknown, so every method of that name may be meant.
                paths, methods = [], self._methods[name]
            case _:
                paths = []
        return [self._by_path[path] for path in paths if path in self._by_path][:1] or methods


def walk(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Yield these nodes and all below them, except what is inside functions and classes."""
    stack = list(nodes)[::-1]
    while stack:
        yield (node := stack.pop())
        if not isinstance(node, (Definition, ast.ClassDef, ast.Name, ast.Constant)):
            stack += list(ast.iter_child_nodes(node))[::-1]


def name_of(call: ast.Call) -> str:
    """The last part of the called name."""
    match call.func:
        case ast.Name(name) | ast.Attribute(_, name):
            return name
    return ""


def module_of(file: str) -> str:
    """The dotted name of the module in a file."""
    return file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def imports(tree: ast.Module) -> dict[str, str]:
    """The dotted path behind each name that a module imports anywhere."""
    found: dict[str, str] = {}
    for node in _statements(tree.body, enter=True):
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            found |= {alias.asname or alias.name: prefix + alias.name for alias in node.names}
    return found


def _statements(block: Iterable[ast.AST], *, enter: bool) -> Iterator[ast.AST]:
    for node in block:
        yield node
        if enter or not isinstance(node, (Definition, ast.ClassDef)):
            for field in ("body", "handlers", "orelse", "finalbody"):
                yield from _statements(getattr(node, field, ()), enter=enter)


def _defined(file: str, block: list[ast.stmt], prefix: str = "") -> Iterator[Function]:
    for node in _statements(block, enter=False):
        if isinstance(node, Definition):
            yield Function(file, prefix + node.name, node)
        if isinstance(node, (Definition, ast.ClassDef)):
            yield from _defined(file, node.body, f"{prefix}{node.name}.")
