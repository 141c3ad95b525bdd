"""The page on Patroni agrees with the previews, and with the commands that run on nodes."""

from etcd_component.advice.clients import FIXED_PATRONI
from etcd_component.manual import pages
from tests.docs.pages import ROOT
from tests.support.instructions import documented

PAGE = (ROOT / "docs/clients/patroni.md").read_text()


def test_it_names_the_versions_that_a_preview_asks_for():
    assert FIXED_PATRONI in PAGE


def test_no_other_page_repeats_those_versions():
    newest = FIXED_PATRONI.split()[0]
    assert [page.topic for page in pages.by_path().values() if newest in page.text] == ["patroni"]


def test_its_client_is_declared_as_on_the_page_for_copied_files():
    delivered, copied = (
        documented.variables(topic, "10.10.10")["etcd_clients"]["pg-main"]
        for topic in ("patroni", "copy-files")
    )
    assert copied.items() < delivered.items()
