"""The README and the examples name a release of etcd without a known vulnerability."""

import re
from pathlib import Path

import pytest

from etcd_component.etcd_api import versions
from etcd_component.model import releases

ROOT = Path(__file__).parents[2]
PAGES = ("README.md", "plugin/README.md", "docs/programs/own-program.md")
PROGRAMS = sorted(
    {each.name for each in ROOT.glob("examples/*/")} - {"clients", "migration", "monitoring"}
)
"""The examples that declare a cluster."""


def test_the_default_release_keeps_users_to_their_keys():
    assert not versions.has_security_gap(releases.default())


@pytest.mark.parametrize("pattern", [*PAGES, *(f"examples/{name}/*" for name in PROGRAMS)])
def test_an_example_names_it(pattern):
    text = "".join(file.read_text() for file in ROOT.glob(pattern) if file.is_file())
    assert {*re.findall(r'version(?:: |=)"?(3\.\d\.\d+)', text)} == {releases.default()}
