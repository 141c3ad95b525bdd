"""Finds the code that searches, splits or compares the words of a message.

An expression is reported if it looks for words that the package also writes, if its operand is a
message by name or by origin, or if it takes any string apart in a module that displays messages.
"""

import ast
import re
from typing import NamedTuple

from tests.unit.helpers.source_code import called, walk

DISPLAYING = (
    *("advice/", "cli/advised_commands", "cli/engine/", "cli/terminal"),
    *("remote_agent/transcript", "resources/delivery/closing_lines", "resources/messages/"),
    *("ssh/diagnosis/equal_failures", "status/output/"),
)
"""The modules in which any string may be a message."""
COMPOSING = (*DISPLAYING, "plan/", "preview/", "resources/", "status/")
"""The modules in which a variable named `text` or `words` usually is one."""

_OF_STRINGS = {
    *("split", "rsplit", "partition", "rpartition", "startswith", "endswith", "replace"),
    *("removeprefix", "removesuffix", "find", "rfind", "index", "rindex", "count"),
}
_OF_PATTERNS = {"search", "match", "fullmatch", "findall", "finditer", "sub", "subn", "escape"}
_KEEP_WORDS = {"lower", "casefold", "upper", "strip", "lstrip", "rstrip", "splitlines", "split"}
_BUILDERS = {"Text", "Coded", "Remedy", "Message", "refusal", "warning", "by_hand"}
_MESSAGE = re.compile(
    r"(\w+_)?(problem|fix|remedy|advice|message|reason|sentence|clause|objection|warning|why"
    r"|headline|refusal)|reason_\w+"
)
_TEXT = re.compile(r"(\w*_)?(text|words|said|line)")
_PROSE = re.compile(r"[A-Za-z] [A-Za-z]|^ [a-z]+ ?$|^[.;] $|\bFix: ")
_SYNTAX = re.compile(r"\\[A-Za-z]|\[[^]]*\]|\(\?(?:P<\w+>|<?[=!:])|(?<!\\)[()|?*+^$.{}]")


class Scope(NamedTuple):
    """What the names in a function stand for."""

    values: dict[str, ast.expr]
    strings: set[str]
    """The parameters of type `str`."""

    def origins(self, node, depth=4):
        """Yield an expression, and those from which it has its words."""
        yield node
        for each in self._sources(node) if depth else ():
            yield from self.origins(each, depth - 1)

    def _sources(self, node):
        match node:
            case ast.Name(name) if name in self.values:
                return [self.values[name]]
            case ast.Attribute(ast.Name(module), name) if f"{module}.{name}" in self.values:
                return [self.values[f"{module}.{name}"]]
            case ast.Call(ast.Attribute(value, name)) if name in _KEEP_WORDS:
                return [value]
            case ast.Call(args=[first, *_]) if called(node) in {"compile", "str", "frozenset"}:
                return [first]
            case ast.Subscript(value, ast.Slice()):
                return [value]
        is_composed = isinstance(node, _COMPOSED) or called(node) in _BUILDERS
        return ast.iter_child_nodes(node) if is_composed else []


_COMPOSED = (
    *(ast.Tuple, ast.List, ast.Set, ast.SetComp, ast.ListComp, ast.GeneratorExp),
    *(ast.JoinedStr, ast.FormattedValue, ast.BinOp),
)


def readers(trees):
    """Return these expressions of each function, by `path:function`."""
    searches, written = [], []
    for path, constants in _constants(trees).items():
        for function, root in _functions(trees[path]):
            scope = Scope(constants | _assigned(walk(root)), _string_parameters(root))
            own = [node for node in walk(root) if _operands(node)]
            searches += [(f"{path}:{function}", node, scope) for node in own]
            written += _written(root, own, Scope(constants, set())) if function else ()
    ours = "\0".join(set(written))
    found = {}
    for place, node, scope in searches:
        if (
            _reads_message(node, scope)
            or any(words in ours for words in _sought(node, scope))
            or (place.startswith(DISPLAYING) and _takes_apart(node, scope))
            or (place.startswith(COMPOSING) and _reads_text(node, scope))
        ):
            found.setdefault(place, []).append(ast.unparse(node))
    return found


def _functions(tree):
    for node in tree.body:
        if isinstance(node, ast.ClassDef):
            yield from _functions(node)
        else:
            yield getattr(node, "name", ""), node


def _assigned(nodes):
    values = {}
    for node in nodes:
        match node:
            case ast.Assign([ast.Tuple(names)], ast.Tuple(given)):
                values |= zip(map(_name, names), given, strict=False)
            case (
                ast.Assign([ast.Name(name)], value)
                | ast.AnnAssign(ast.Name(name), value=value)
                | ast.NamedExpr(ast.Name(name), value)
                | ast.For(ast.Name(name), value)
                | ast.comprehension(ast.Name(name), value)
            ):
                values[name] = value
    return values


def _constants(trees):
    """Return the constants of each module, with those that it imports."""
    own = {path: _assigned(tree.body) for path, tree in trees.items()}
    known = {path: {**values} for path, values in own.items()}
    for path, tree in trees.items():
        for node in (each for each in tree.body if isinstance(each, ast.ImportFrom)):
            package = node.module.split(".")[1:]
            for alias in node.names:
                name = alias.asname or alias.name
                known[path][name] = own.get("/".join(package) + ".py", {}).get(alias.name)
                module = own.get("/".join([*package, alias.name]) + ".py", {})
                known[path] |= {f"{name}.{key}": value for key, value in module.items()}
    return known


def _string_parameters(root):
    return {e.arg for e in walk(root) if isinstance(e, ast.arg) and _name(e.annotation) == "str"}


def _name(node):
    return getattr(node, "id", None) or getattr(node, "attr", "")


def _literals(nodes):
    return [e.value for e in nodes if isinstance(e, ast.Constant) and isinstance(e.value, str)]


def _operands(node):
    """Return what an expression searches, splits or compares, and then by what."""
    match node:
        case ast.Compare(comparators=[ast.Constant("")]):
            return []
        case ast.Compare(left, [ast.In() | ast.NotIn() | ast.Eq() | ast.NotEq(), *_], others):
            return [*others, left]
        case ast.Compare(ast.Set() as left, _, others):
            return [*others, left]
        case ast.Call(ast.Attribute(value, name), args) if name in _OF_STRINGS | _OF_PATTERNS:
            return [value, *args]
        case ast.Call(ast.Name("map" | "filter"), [ast.Attribute(value, name), *args]):
            return [value, *args] if name in _OF_STRINGS | _OF_PATTERNS else []
        case ast.Match(subject, cases):
            return [subject, *(getattr(each.pattern, "value", None) for each in cases)]
    return []


def _written(root, searches, scope):
    """Yield the words that a function uses, except in its docstring and in its searches."""
    unused = {part for node in searches if isinstance(node, ast.expr) for part in walk(node)}
    unused |= {node.value for node in walk(root) if isinstance(node, ast.Expr)}
    for node in walk(root):
        if isinstance(node, (ast.Constant, ast.Name, ast.Attribute)) and node not in unused:
            origins = [*scope.origins(node)]
            if "compile" not in map(called, origins):
                yield from filter(_PROSE.search, _literals(origins))


def _sought(node, scope):
    """Yield the phrases among the operands, and single words that are looked for in a text."""
    operands = _operands(node)
    origins = [each for operand in operands for each in scope.origins(operand)]
    literals = _literals(origins)
    if "re" in map(_name, operands) or "compile" in map(called, origins):
        literals = [run.replace("\\", "") for each in literals for run in _SYNTAX.split(each)]
    yield from filter(_PROSE.search, literals)
    if _takes_apart(node, scope) and any(_TEXT.fullmatch(_name(each)) for each in origins):
        yield from (f" {each}" for each in literals if re.fullmatch("[a-z]{4,}", each))


def _reads_message(node, scope):
    for each in (each for operand in _operands(node) for each in scope.origins(operand)):
        is_error = called(each) == "str" and "error" in map(_name, each.args)
        if is_error or called(each) in _BUILDERS or _MESSAGE.fullmatch(_name(each)):
            return not any(map(_is_enum_member, _operands(node)))
    return False


def _reads_text(node, scope):
    is_equation = isinstance(node, ast.Compare) and isinstance(node.ops[0], (ast.Eq, ast.NotEq))
    has_text = any(_name(each) in {"text", "words"} for each in _operands(node))
    return has_text and (is_equation or _takes_apart(node, scope))


def _is_enum_member(node):
    first = next(iter(getattr(node, "elts", [node])), None)
    return isinstance(first, ast.Attribute) and _name(first.value)[:1].isupper()


def _takes_apart(node, scope):
    """Return whether an expression looks into a string, rather than into a collection."""
    if not isinstance(node, ast.Compare):
        return isinstance(node, ast.Call)
    whole = node.comparators[0]
    name = _name(whole)
    is_string = (
        name in scope.strings or _TEXT.fullmatch(name) or called(whole) in {*_KEEP_WORDS, "str"}
    )
    return isinstance(node.ops[0], (ast.In, ast.NotIn)) and bool(is_string)
