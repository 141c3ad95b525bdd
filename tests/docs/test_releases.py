"""The tests know each release and each stored format that the manual names."""

import re
from pathlib import Path

from dev import released

ROOT = Path(__file__).parents[2]


def test_each_release_has_its_commit():
    releases = re.findall(r"(?m)^## (\d+\.\d+)", (ROOT / "CHANGELOG.md").read_text())
    assert {*releases} == released.COMMITS.keys()


def test_each_format_has_its_release():
    page = (ROOT / "docs/reference/upgrading.md").read_text()
    assert re.findall(r"(?m)^\| (\d+\.\d+) \| release ", page) == [*released.FORMATS]
