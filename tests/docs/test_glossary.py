"""Each word is defined once, and the glossary of the code points at names that exist."""

import re
from collections import Counter

from tests.docs.pages import ROOT
from tests.unit.helpers.source_code import PACKAGE

OF_CODE = (ROOT / "docs/contributing/vocabulary.md").read_text()
OF_MANUAL = (ROOT / "docs/start/how-it-works.md").read_text().partition("\n## Glossary")[2]


def defined(text):
    cells = re.findall(r"^\| (.+?) \|.*\n(?!\|-)", text, re.MULTILINE)
    assert cells
    return [word for cell in cells for word in cell.split(", ")]


def test_no_word_is_defined_twice():
    counts = Counter(defined(OF_CODE) + defined(OF_MANUAL))
    assert [word for word, count in counts.items() if count > 1] == []


def test_each_name_is_defined_in_its_file():
    places = re.findall(r"((?:`\w+` (?:and|in) )*)`([\w/]+\.(?:py|sh))`", OF_CODE)
    assert places
    for names, path in places:
        source = (PACKAGE / path).read_text()
        for name in re.findall(r"`(\w+)`", names):
            assert re.search(rf"(?m)^ *((class|def) {name}\b|{name}(:| =))", source), (name, path)
