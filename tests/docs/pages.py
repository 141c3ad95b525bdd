"""The pages of the manual, and the source code that they quote."""

from __future__ import annotations

import ast
import functools
import re
from pathlib import Path

from tests.unit.helpers.source_code import parsed, walk

ROOT = Path(__file__).parents[2]
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])


def strings(source: str) -> list[str]:
    """The constants in source code, without its docstrings."""
    nodes = walk(parsed(source))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    return [str(n.value) for n in nodes if isinstance(n, ast.Constant) and n not in docstrings]


@functools.cache
def sources() -> str:
    """The source code, with string literals that span several lines joined."""
    files = ROOT.glob("etcd_component/**/*.py")
    text = "\n".join(file.read_text() for file in files)
    return re.sub(r'"\s*\n\s*f?"', "", text)
