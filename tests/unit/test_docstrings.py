"""A docstring begins with its subject or an imperative, as PEP 257 says."""

import re

from tests.unit.helpers.source_code import PACKAGE

SELF_REFERENCE = re.compile(
    r'^ *r?"""(These|This (pure )?(module|package|class|function|file))\b', re.MULTILINE
)


def test_no_docstring_begins_by_naming_itself():
    root = PACKAGE.parent
    files = [file for top in (PACKAGE.name, "dev", "tests") for file in (root / top).rglob("*.py")]
    assert PACKAGE / "__init__.py" in files
    found = [
        str(file.relative_to(root)) for file in files if SELF_REFERENCE.search(file.read_text())
    ]
    assert found == [], 'begin with a noun phrase, or for a function with "Return the ..."'
