"""The pages of the manual, and the source code that they quote."""

from __future__ import annotations

import functools
import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])


@functools.cache
def sources() -> str:
    """The source code, with string literals that span several lines joined."""
    files = ROOT.glob("etcd_component/**/*.py")
    text = "\n".join(file.read_text() for file in files)
    return re.sub(r'"\s*\n\s*f?"', "", text)
