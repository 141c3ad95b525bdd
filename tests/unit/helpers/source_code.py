"""The package's source code and its layers, for tests that check its structure."""

import ast
import functools
from pathlib import Path

PACKAGE = Path(__file__).parents[3] / "etcd_component"
LAYERS = (
    ("advice", "model", "etcd_api", "manual", "text", "command_lines", "toolchain"),
    ("shared", "debug_log"),
    ("agent", "guest", "ssh", "render", "remote_agent"),
    ("monitoring", "inventory", "state"),
    ("plan",),
    ("status",),
    ("observe", "preview"),
    ("resources", "cli"),
)
"""From the lowest to the highest."""
FLOOR = {name: number for number, layer in enumerate(LAYERS) for name in layer}


@functools.cache
def parsed(source):
    """Return the syntax tree of a text. All tests share it, so none may change it."""
    return ast.parse(source)


@functools.cache
def walk(tree):
    """Return what `ast.walk` yields. Walking a tree takes about as long as parsing it."""
    return tuple(ast.walk(tree))


@functools.cache
def imports(file: Path) -> tuple[str, ...]:
    """The modules that a file imports, with their whole names."""
    names: list[str] = []
    for node in walk(parsed(file.read_text())):
        if isinstance(node, ast.Import):
            names += (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module:
            names += (f"{node.module}.{alias.name}" for alias in node.names)
    return tuple(names)


@functools.cache
def sources():
    """The syntax tree of each module, by its path in the package."""
    paths = sorted(PACKAGE.rglob("*.py"))
    return {path.relative_to(PACKAGE).as_posix(): parsed(path.read_text()) for path in paths}


def faults(find, paths):
    return [f"{path}:{node.lineno}: {why}" for path in paths for node, why in find(sources()[path])]


def called(node):
    """The name of the function that a node calls, without its module or object."""
    if not isinstance(node, ast.Call):
        return None
    return getattr(node.func, "id", None) or getattr(node.func, "attr", None)
