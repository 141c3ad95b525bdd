"""The steps of an upgrade of etcd agree with the advice of a preview."""

from pathlib import Path

from etcd_component.advice.clients import FIXED_PATRONI


def test_the_steps_name_the_releases_of_patroni_that_work():
    page = (Path(__file__).parents[2] / "docs/operations/versions.md").read_text()
    assert FIXED_PATRONI in " ".join(page.split())
