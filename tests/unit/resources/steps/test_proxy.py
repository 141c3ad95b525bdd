"""Which steps get the proxy and its login, and what a preview says of a change."""

import pytest

from etcd_component import EtcdCluster
from etcd_component.state.last_update import parse
from tests.unit.helpers.program import recording
from tests.unit.helpers.state.exported import export
from tests.unit.inventory.samples import PROXY, process
from tests.unit.resources.programs import ADDRESS, nodes, record, said, unknown

__all__ = ["said"]

BACKUP = process("/bin/a")["etcd_backup"] | {"passphrase": False}
ON = {"proxy": PROXY, "proxy_login": "etcd:hunter2"}


def update(arguments, before=None, **options):
    previous = before and parse(export(before, revealed=True))
    return record(lambda: EtcdCluster("etcd", nodes(ADDRESS, **arguments)), previous, **options)


def test_only_the_download_and_backups_get_the_proxy_and_its_login_is_secret():
    result = update({**ON, "backup": BACKUP})
    steps = [result.command("etcd-1-binary"), result.command("etcd-1-backup")]
    for text in (PROXY, "hunter2"):
        assert [each for each in result.resources.values() if text in str(each.inputs)] == steps
    assert all(step.is_secret("stdin") for step in steps)
    assert "hunter2" not in str(export(result))


@pytest.mark.parametrize("more", [{}, {"backup": BACKUP}])
@pytest.mark.parametrize(
    ("before", "after", "sentence"),
    [
        ({}, ON, "downloads and S3 use a proxy"),
        (ON, {}, "no longer use a proxy"),
        (ON, ON | {"proxy": "http://other.invalid:3128"}, "use another proxy"),
        (ON, ON | {"no_proxy": ["example.org"]}, "other hosts are exempt"),
        (ON, ON | {"proxy_login": "etcd:other"}, "the login for the proxy changes"),
    ],
)
def test_a_preview_names_the_change_and_no_restart(said, more, before, after, sentence):
    update(after | more, update(before | more), preview=True)
    (summary,) = (text for text in said if sentence in text)
    assert "etcd-1 restarts" not in summary


@pytest.mark.parametrize(("name", "field"), [("proxy", "create"), ("proxy_login", "stdin")])
def test_an_unknown_value_stays_unknown_and_is_not_reported_as_changed(said, name, field):
    new = update(ON | {name: unknown()}, preview=True)
    assert new.command("etcd-1-binary").inputs[field] == recording.UNKNOWN
    again = update(ON | {name: unknown()}, update(ON), preview=True)
    assert again.command("etcd-1-binary").inputs[field] == recording.UNKNOWN
    assert "proxy changes" not in str(said)
