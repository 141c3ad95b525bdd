"""What a guard is, and what stands in its place when it is removed. README.md has the table."""

from __future__ import annotations

import ast
import re
from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from dev.guards.functions import Function, Functions, name_of, walk

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

KINDS = (
    *("refusal", "check", "lock", "exit", "condition", "objection", "evidence"),
    *("operand", "filter", "safety", "rights", "case", "part"),
)
_LOCK = re.compile(r"locking\.hold|fcntl\.flock|.*(turn\.take|take_turn|await_turn)")
_LOCKED_BLOCK = re.compile(r"Turn\(.*|[\w.]*(\b|_)(lock|turn)|([\w.]*\.)?locked\(\)")
_RIGHTS = re.compile(r"(\w+\.)?acting_as\(.*")
_SAFETY = re.compile(
    r"snapshot\.save|(.*[._])?(back_up|transfer_leadership|leave_behind|prove|try_out)"
)
"""Steps that make another step safe. Their shape is that of any step, so they go by name."""
_DESTRUCTIVE = re.compile(
    r"(\b|_)(remove(?!_if_empty)|delete|discard|unlink|rmtree|uninstall|prune|userdel|aside"
    r"|stop|kill|turn_off|restart)(\b|_)"
)
_FINDINGS = re.compile(r"(Iterator|list)\[MachineFinding\b.*")
_NO_OBJECTION = {"''", "None", "[]", "Proceed()"}
_PROCEED = "__import__('etcd_component.shared.operations.verdict', fromlist=['Proceed']).Proceed()"
"""Not every module that returns a verdict imports this class."""
_DEFAULTS = (ast.Constant, ast.JoinedStr, ast.Tuple, ast.List, ast.Dict)
"""A literal after `or` is a default value and decides nothing."""
_WIDTH = 80


@dataclass(frozen=True)
class Guard:
    """A piece of a function that can be removed."""

    file: str
    name: str
    """Its function and source: unique in the file, and the same after edits around it."""
    kind: str
    node: ast.stmt | ast.expr
    instead: str
    """The source that replaces the node. It is empty for the manager of a `with`."""

    @property
    def key(self) -> str:
        """Unique among all guards."""
        return f"{self.file} {self.name}"

    def __str__(self) -> str:
        return f"{self.file}:{self.node.lineno} [{self.kind}] {self.name}"


class _Found(NamedTuple):
    kind: str
    node: ast.stmt | ast.expr
    instead: str = "pass"


def find(trees: Mapping[str, ast.Module]) -> list[Guard]:
    """The guards in the files of a package."""
    functions = Functions(trees)
    return [guard for each in functions.all for guard in _Search(functions, each).guards()]


def find_in_decisions(trees: Mapping[str, ast.Module]) -> list[Guard]:
    """The guards in files where every condition counts, because other files act on the result."""
    functions = Functions(trees)
    return [guard for each in functions.all for guard in _DecisionSearch(functions, each).guards()]


def _is_lock(value: ast.expr) -> bool:
    return bool(_LOCKED_BLOCK.fullmatch(ast.unparse(value)))


def _block(manager: ast.expr) -> Iterator[_Found]:
    if _is_lock(manager):
        yield _Found("lock", manager, "")
    elif _RIGHTS.fullmatch(ast.unparse(manager)):
        yield _Found("rights", manager, "")


def _operands(test: ast.expr, *, passes: bool) -> Iterator[_Found]:
    """The parts of a condition without which it is more often `passes`, and so guards less."""
    match test:
        case ast.UnaryOp(ast.Not(), operand):
            yield from _operands(operand, passes=not passes)
        case ast.BoolOp(operator, values):
            for value in values:
                if inner := list(_operands(value, passes=passes)):
                    yield from inner
                elif isinstance(operator, ast.And) == passes:
                    yield _Found("operand", value, str(passes))


class _Search:
    """Applies the rule to one function."""

    def __init__(self, functions: Functions, function: Function) -> None:
        self._functions, self._function = functions, function
        self._is_judge = function in functions.judges
        self._parents: dict[ast.AST, ast.AST] = {
            child: node
            for node in function.nodes
            if isinstance(node, (ast.stmt, ast.ExceptHandler))
            for child in ast.iter_child_nodes(node)
        }

    def guards(self) -> Iterator[Guard]:
        names: Counter[str] = Counter()
        found = {each.node: each for node in self._function.nodes for each in self._at(node)}
        for each in found.values():
            name = f"{self._function.name}: {self._source(each)[:_WIDTH].rstrip()}"
            names[name] += 1
            number = f" #{names[name]}" if names[name] > 1 else ""
            yield Guard(self._function.file, name + number, *each)

    def _at(self, node: ast.AST) -> Iterator[_Found]:
        match node:
            case ast.stmt() if self._functions.refuses(node):
                if self._is_conditional(node):
                    yield _Found("refusal", node)
            case ast.Expr(ast.Call() as call) if _LOCK.fullmatch(ast.unparse(call.func)):
                yield _Found("lock", node)
            case ast.Expr(ast.Call() as call) if self._functions.is_check(call):
                yield _Found("check", node)
            case ast.withitem(manager):
                yield from _block(manager)
            case ast.Call(ast.Attribute(turn, "look"), [observe, _]) if _is_lock(turn):
                yield _Found("lock", node, f"({ast.unparse(observe)})()")
            case ast.Call(called) if _SAFETY.fullmatch(ast.unparse(called)):
                yield _Found("safety", node, "None")
            case ast.comprehension(ifs=[test]) if self._destroys(self._function.node.body):
                yield _Found("filter", test, "True")
                yield from _operands(test, passes=True)
            case ast.If(test, [*_, last]) if self._objects(last):
                yield from _operands(test, passes=False)
            case ast.If():
                for found in self._branch(node):
                    yield found
                    yield from _operands(node.test, passes=found.instead == "True")
            case _:
                yield from self._objections(node)

    def _is_conditional(self, refusal: ast.stmt) -> bool:
        parent = self._parents.get(refusal)
        if parent is None:
            return any(isinstance(node, (ast.Return, ast.Yield)) for node in self._function.nodes)
        only_passes_on = isinstance(refusal, ast.Raise) and refusal.exc is None
        return not (only_passes_on and isinstance(parent, ast.ExceptHandler))

    def _objects(self, statement: ast.stmt) -> bool:
        return self._functions.refuses(statement) or any(self._objections(statement))

    def _branch(self, node: ast.If) -> Iterator[_Found]:
        in_body, in_else = self._destroys(node.body), self._destroys(node.orelse)
        if any(map(self._functions.is_step, walk(self._skipped(node)))):
            yield _Found("exit", node.test, "False")
        elif in_body != in_else:
            yield _Found("condition", node.test, str(in_body))
        elif self._functions.only_decides(self._function) and all(
            isinstance(each, (ast.Assign, ast.AugAssign)) for each in node.body
        ):
            yield _Found("evidence", node.test, "False")

    def _skipped(self, branch: ast.If) -> Iterator[ast.stmt]:
        """The statements after an `if` that its return, continue or break leaves out."""
        last = branch.body[-1]
        if not isinstance(last, (ast.Return, ast.Continue, ast.Break)):
            return
        yield from branch.orelse
        node: ast.AST = branch
        while node is not self._function.node:
            parent = self._parents.get(node, self._function.node)
            for field in ("body", "orelse", "finalbody"):
                if node in (block := getattr(parent, field, [])):
                    yield from block[block.index(node) + 1 :]
            if isinstance(parent, (ast.For, ast.While)) and not isinstance(last, ast.Return):
                return
            node = parent

    def _destroys(self, block: list[ast.stmt]) -> bool:
        for node in walk(block):
            call = node.value if isinstance(node, ast.Expr) else node
            if isinstance(call, ast.Call) and self._functions.is_step(node):
                verb = [str(each.value) for each in call.args[:1] if isinstance(each, ast.Constant)]
                if any(_DESTRUCTIVE.search(w) for w in [name_of(call), *verb] if " " not in w):
                    return True
        return False

    def _objections(self, node: ast.AST) -> Iterator[_Found]:
        match node:
            case ast.Call() if targets := self._functions.targets(node):
                if all(_FINDINGS.fullmatch(each.returns) for each in targets):
                    is_list = targets[0].returns.startswith("list")
                    yield _Found("objection", node, "[]" if is_list else "iter(())")
            case ast.Expr(ast.Yield(ast.expr() as value)) if self._is_judge:
                if not ast.unparse(value).startswith("Message("):
                    yield _Found("objection", node)
            case ast.Expr(
                ast.Call(ast.Attribute(_, "append"), [ast.Call(ast.Name("MachineFinding"))])
            ):
                yield _Found("objection", node)
            case ast.Return(ast.expr() as value) if self._is_judge:
                yield from self._returned(node, value)

    def _returned(self, statement: ast.Return, value: ast.expr) -> Iterator[_Found]:
        returns = self._function.returns
        nothing = {"str": "''", "Verdict": _PROCEED}.get(returns, "")
        nothing = "None" if returns.endswith("| None") else nothing
        if ast.unparse(value) in _NO_OBJECTION:
            return
        if nothing and isinstance(value, ast.BoolOp) and isinstance(value.op, ast.Or):
            yield from (_Found("objection", each, nothing) for each in value.values)
        elif statement in self._parents:
            yield _Found("objection", statement)
        elif nothing:
            yield _Found("objection", value, nothing)

    def _source(self, found: _Found) -> str:
        text, parent = ast.unparse(found.node), self._parents.get(found.node)
        if isinstance(parent, ast.If) and found.node is parent.test:
            return f"if {text}"
        if found.kind in {"refusal", "objection"}:
            # The condition says more than the message, and is reworded less often.
            verb = re.split(r"\(| f?['\"]", text)[0]
            if isinstance(parent, ast.If) and found.node in parent.body:
                return f"{verb} if {ast.unparse(parent.test)}"
            if isinstance(parent, ast.ExceptHandler) and parent.type:
                return f"{verb} on {ast.unparse(parent.type)}"
        return text


class _DecisionSearch(_Search):
    """Also removes each part of a decision, since the syntax does not show which answer is safe."""

    def _at(self, node: ast.AST) -> Iterator[_Found]:
        match node:
            case ast.If(test):
                yield _Found("case", test, "False")
            case ast.BoolOp(operator, values):
                neutral = str(isinstance(operator, ast.And))
                for value in values:
                    if not isinstance(value, (ast.BoolOp, *_DEFAULTS)):
                        yield _Found("operand", value, neutral)
            case ast.comprehension(ifs=tests):
                yield from (_Found("filter", test, "True") for test in tests)
            case ast.Set([_, _, *_] as items):
                for item in items:
                    if isinstance(item, ast.Starred):
                        yield _Found("part", item.value, "()")
            case ast.Expr(ast.YieldFrom(value)):
                yield _Found("part", value, "()")
            case _:
                yield from super()._at(node)
