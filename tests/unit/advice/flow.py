"""Where texts go in the package's source, as far as names show it."""

import ast
import re
from collections import defaultdict
from functools import cached_property

_MAKERS = {"Text", "Coded", "Remedy", "by_hand", "aside", "either", "parameter", "join", "mention"}
_RENDERERS = {"render", "render_for_reader", "map_texts", "flatten"}
_MESSAGE_FIELDS = {"problem", "fix"}
"""Of errors and findings."""
_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_PASS_ON = {"str", "sorted", "list", "tuple", "filter", "next", "fromkeys"}
_PASS_ON |= {"join_words", "inflect", "sentence", "change_in_both", "hint", "extend_fix"}
"""Functions whose result has the terms of their arguments."""
_KEEP_COMMANDS = {*_MAKERS, "Manual", "capitalise", "render", "render_for_arguments"}
_COMMAND_FIELD = re.compile(r"\{(pulumi|etcd-cluster):")
_OF_A_STACK = re.compile(r"pulumi |etcd-cluster |\.line|commands\.")
_OUR_ERRORS = re.compile(r"(Reported|Pulumi|Call|Inspection|Ssh|Run)Error|InvalidInventory")
_OWN_TEXT = object()
"""The key of a text that comes from no name."""


class Flow:
    """The constants, variables and functions that have or return a text, or several."""

    def __init__(self, trees):
        """`trees` are the modules by their dotted names."""
        self._names, self._origins, self._arguments, self._texts = {}, {}, {}, {_OWN_TEXT}
        self._never_texts = set()
        nodes = {module: [*_scoped(tree, "")] for module, tree in trees.items()}
        for module in trees:
            self._declare(module, nodes[module])
        self.nodes = nodes
        bindings = [
            (key, {*self._sources(value, module, scope)})
            for module in trees
            for node, scope in nodes[module]
            if not isinstance(node, (ast.Name, ast.Attribute))
            for key, value in self._bindings(node, module, scope)
            if key not in self._never_texts
        ]
        while found := {key for key, sources in bindings if sources & self._texts} - self._texts:
            self._texts |= found

    def is_text(self, node, module, scope):
        """Whether an expression in the function `scope` may be a text, or hold some."""
        return not self._texts.isdisjoint(self._sources(node, module, scope))

    def _sources(self, node, module, scope):
        """The keys of the names whose texts an expression passes on."""
        parts = []
        match node:
            case ast.Call(ast.Name(name)) if name in _MAKERS:
                origin, _, _ = self._key(node.func, module, "")
                if origin.endswith(("advice.text", "advice.codes", "advice.remedy")):
                    yield _OWN_TEXT
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)) if name in _RENDERERS:
                pass
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name), parts) if name in _PASS_ON:
                pass
            case ast.Call(ast.Attribute(value, "get")):
                parts = [value]
            case ast.Call(value) | ast.Starred(value) | ast.NamedExpr(_, value):
                parts = [value]
            case ast.Attribute(attr=name) if name in _MESSAGE_FIELDS:
                yield _OWN_TEXT
            case ast.Name() | ast.Attribute():
                yield self._key(node, module, scope)
            case ast.IfExp(_, first, second) | ast.BinOp(first, ast.Add(), second):
                parts = [first, second]
            case ast.ListComp(value) | ast.GeneratorExp(value) | ast.Subscript(value):
                parts = [value]
            case ast.BoolOp(_, parts) | ast.List(parts) | ast.Tuple(parts) | ast.Dict(_, parts):
                pass
        for part in parts:
            yield from self._sources(part, module, scope)

    def _declare(self, module, nodes):
        names = self._names[module] = set()
        for node, scope in nodes:
            if isinstance(node, ast.ImportFrom):
                for alias in node.names:
                    self._origins[module, alias.asname or alias.name] = node.module, alias.name
            elif isinstance(node, _FUNCTIONS):
                arguments = [each.arg for each in node.args.args if each.arg not in {"self", "cls"}]
                self._arguments[module, "", node.name] = arguments
            elif isinstance(node, ast.ExceptHandler) and node.name:
                names.add((scope, node.name))
                if "Refusal" in ast.unparse(node.type):
                    self._texts.add((module, scope, node.name))
            elif isinstance(node, ast.arg):
                names.add((scope, node.arg))
                # mypy proves that its callers pass no refusal, even from a handler of both.
                if node.annotation and ast.unparse(node.annotation) == "OSError":
                    self._never_texts.add((module, scope, node.arg))
            elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
                names.add((scope, node.id))

    def _key(self, node, module, scope):
        """The module, the function and the name that a reference stands for."""
        match node:
            case ast.Name(name) if (scope, name) in self._names[module]:
                return module, scope, name
            case ast.Name(name):
                origin, name = self._origins.get((module, name), (module, name))
                return origin, "", name
            case ast.Attribute(ast.Name("self"), name):
                return module, "", name
            case ast.Attribute(ast.Name(owner), name) if (module, owner) in self._origins:
                return ".".join(self._origins[module, owner]), "", name
        return "", "", ""

    def _bindings(self, node, module, scope):
        """What a node binds, with the value."""
        pairs = []
        match node:
            case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
                pairs = zip(targets, values, strict=False)
            case ast.Assign([target], value) | ast.AnnAssign(target, _, value):
                pairs = [(target, value)]
            case ast.AugAssign(target, _, value) | ast.NamedExpr(target, value):
                pairs = [(target, value)]
            case ast.For(target, value) | ast.comprehension(target, value):
                pairs = [(target, value)]
            case ast.Call(ast.Attribute(target, "append" | "extend"), [value]):
                pairs = [(target, value)]
            case ast.Return(value) | ast.Yield(value) | ast.YieldFrom(value):
                yield (module, "", scope), value
            case ast.Call(function, values, keywords):
                origin, _, name = key = self._key(function, module, scope)
                given = dict(zip(self._arguments.get(key, ()), values, strict=False))
                given |= {each.arg: each.value for each in keywords if key in self._arguments}
                yield from (((origin, name, each), value) for each, value in given.items())
        for target, value in pairs:
            if any(key := self._key(target, module, scope)):
                yield key, value


class CommandFlow(Flow):
    """The same for texts with a command that takes a stack, which `render` passes on too.

    They are also followed through our errors, and through methods by the name alone.
    """

    def _sources(self, node, module, scope):
        match node:
            case ast.Constant(str(template)) if _COMMAND_FIELD.search(template):
                yield _OWN_TEXT
            case ast.Call(ast.Name("Command"), [line]) if _OF_A_STACK.search(ast.unparse(line)):
                yield _OWN_TEXT
            case ast.Call(ast.Name("mention") | ast.Attribute(attr="mark_commands")):
                yield _OWN_TEXT
            case ast.Call(ast.Name(name), values, keywords) if name in _KEEP_COMMANDS:
                for value in (*values, *(each.value for each in keywords)):
                    yield from self._sources(value, module, scope)
            case ast.Call(ast.Attribute(first, "with_alternatives" | "as_partial"), values):
                for value in (first, *values):
                    yield from self._sources(value, module, scope)
            case ast.Attribute(attr=name) if name in _MESSAGE_FIELDS:
                pass  # `Flow` has these.
            case ast.Call(ast.Attribute(attr=name) as at) if not any(self._key(at, module, scope)):
                yield "", "", name
                yield from super()._sources(node, module, scope)
            case _:
                yield from super()._sources(node, module, scope)

    def _bindings(self, node, module, scope):
        yield from super()._bindings(node, module, scope)
        match node:
            case ast.ExceptHandler(kind, str(name)) if _OUR_ERRORS.search(ast.unparse(kind)):
                yield (module, scope, name), ast.Constant("{pulumi:up}")
            case ast.FunctionDef(name, ast.arguments(args=[ast.arg("self"), *_])):
                yield ("", "", name), ast.Name(name)
            case ast.Call(ast.Attribute(attr=name), values) if len(self._functions[name]) == 1:
                (key,) = self._functions[name]
                for argument, value in zip(self._arguments[key], values, strict=False):
                    yield (key[0], name, argument), value

    @cached_property
    def _functions(self):
        by_name = defaultdict(list)
        for key in self._arguments:
            by_name[key[2]].append(key)
        return by_name


def _scoped(node, scope):
    """Each node but literals and contexts, with the name of the outermost function around it."""
    yield node, scope
    inner = scope or (node.name if isinstance(node, _FUNCTIONS) else "")
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, (ast.Constant, ast.expr_context)):
            yield from _scoped(child, inner)
