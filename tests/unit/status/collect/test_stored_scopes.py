"""Without a quorum, the status reads Patroni's keys from the members' database files."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.agent.report import stored_scopes as agent
from etcd_component.status.collect import stored_scopes
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.clients.moving import keys
from tests.unit.helpers.etcd.databases import database
from tests.unit.status.observations import with_facts


@pytest.fixture
def disks(well, tmp_path, monkeypatch, capsys):
    """The second member has seen a failover, and the file of the third is damaged."""
    contents = (
        database(7, keys=keys("db-1 db-2")),
        database(8, keys=keys("db-1 db-2", primary="db-2")),
        b"junk",
    )
    (tmp_path / "member/snap").mkdir(parents=True)
    outputs = {}
    for member, content in zip(well.cluster.members, contents, strict=True):
        (tmp_path / "member/snap/db").write_bytes(content)
        agent.run(SimpleNamespace(options=SimpleNamespace(data=tmp_path)))
        outputs[member.login.host] = capsys.readouterr().out
    answer_calls(monkeypatch, lambda login, *_: outputs[login.host])
    return outputs


def test_the_newest_file_counts_and_no_password_leaves_the_node(well, disks):
    reading = stored_scopes.read(well.cluster, well.inspected)
    assert (reading.scopes[0].leading.name, reading.is_stale) == ("db-2", True)
    assert "hunter2" not in str(disks)


@pytest.mark.usefixtures("disks")
def test_fenced_and_damaged_files_do_not_count(well):
    seen = with_facts(well, 2, is_fenced=True)
    assert stored_scopes.read(seen.cluster, seen.inspected).scopes[0].leader == "db-1"
    assert stored_scopes.read(seen.cluster, with_facts(seen, 1, data="part").inspected) is None


@pytest.mark.usefixtures("disks")
def test_the_database_of_kubernetes_is_not_searched(well):
    cluster = replace(well.cluster, clients={"k8s": "kubernetes"})
    assert stored_scopes.read(cluster, well.inspected) is None
