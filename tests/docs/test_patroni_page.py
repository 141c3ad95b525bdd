"""The page on Patroni agrees with the previews, and with the commands that run on nodes."""

import re

from etcd_component.advice.clients import FIXED_PATRONI
from tests.docs.pages import ROOT

PAGE = (ROOT / "docs/clients/patroni.md").read_text()


def test_it_names_the_versions_that_a_preview_asks_for():
    assert FIXED_PATRONI in PAGE


def test_its_clients_are_declared_as_on_the_page_that_is_run():
    tested = (ROOT / "docs/clients/connect-clients.md").read_text().splitlines()
    lines = re.findall(r"(?m)^.*\{ kind: .*", re.sub(r", hosts: \[.*?\]", "", PAGE))
    assert lines
    assert set(lines) <= set(tested)
