"""Stacks of the last releases are continued: with OpenSSH, a learner, and Patroni's `hosts`."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import AUTOBASE
from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, process, processes, traces
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.delivery_story import Story
from tests.live.patroni_pair import client_with_hosts, pair, same_primary
from tests.live.person import person
from tests.live.release import SETTINGS, identity, record
from tests.live.runs import assert_destroy_is_refused
from tests.live.status import read_status

__all__ = ["pair", "person"]

RELEASES = [
    pytest.param("0.9", marks=[pytest.mark.feature("release-0.9"), pytest.mark.slow]),
    pytest.param("0.10", marks=[pytest.mark.feature("release-0.10"), pytest.mark.core]),
]
LEARNER = FIRST + 3


def advertised_urls(client):
    return {name: member["clientURLs"] for name, member in client.members().items()}


def notes_learner(stack):
    report = read_status(stack.patient)
    assert report.exit == 0, report.document
    return "can pick the learner etcd-4" in str(report.cluster["postgres"])


def start_with_release(release, pair, person, project):
    """Start three voters and a learner with a release, and Patroni; return the stack."""
    nodes, clients = pair.lab, {"pg-main": client_with_hosts(pair, AUTOBASE)}
    variables = SETTINGS | {"etcd_clients": clients, "etcd_defrag": True}
    if release == "0.9":
        variables["etcd_safeguard"] = True
    config = inventory(nodes, 4, **variables)
    config["inventory"]["etcd"]["hosts"][nodes.address(3)]["etcd_learner"] = True
    stack = project.stack({"sshTransport": "openssh", "sshUser": "admin"} | config)
    stack.environment |= REAL_EXPORT | person
    pair.configure((AUTOBASE, AUTOBASE), **SHORT_TIMES)
    pair.run_on_both(f"printf 'scope: main\\nnamespace: /pg/\\n' >>{AUTOBASE.file}")
    with_release(stack, release).up()
    # A Patroni that picks the learner of release 0.9 at its start would hang.
    nodes.exec(LEARNER, "systemctl", "stop", "etcd")
    pair.start_patroni()
    nodes.exec(LEARNER, "systemctl", "start", "etcd")
    return stack


@pytest.mark.parametrize("release", RELEASES)
def test_only_a_visible_learner_restarts_and_patroni_is_continued(
    release, pair, person, project, connect, tmp_path
):
    nodes, stack = pair.lab, start_with_release(release, pair, person, project)
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/later", "1")
    nodes.exec(FIRST, "systemctl", "start", "etcd_defrag.service")
    before, outputs = identity(nodes, stack), stack.state().outputs
    learner, urls = process(nodes, LEARNER), advertised_urls(connect(stack))
    was_visible = release == "0.9"
    assert urls["etcd-4"] == [f"{'https' if was_visible else 'unixs'}://{nodes.address(3)}:2379"]
    hidden = urls | {"etcd-4": [f"unixs://{nodes.address(3)}:2379"]}
    record(with_release(stack, release), release)
    story = Story(stack, pair, connect, tmp_path)

    with same_primary(pair):
        # Until the first update, the current commands meet the agent of the release.
        assert notes_learner(stack) == was_visible
        plan = stack.save_plan()
        assert not {"delete", "replace"} & plan.changed.keys(), plan.text
        story.change_nothing()
        assert advertised_urls(connect(stack)) == hidden
        assert identity(nodes, stack) == before
        assert (process(nodes, LEARNER) != learner) == was_visible
        assert stack.state().outputs.keys() >= outputs.keys()
        assert stack.state().outputs["client_urls"] == outputs["client_urls"]
        assert "unixs" not in str(stack.state().outputs)
        assert {"/before", "/later"} <= {*keys(connect(stack))}
        assert not notes_learner(stack)

        running = processes(nodes, 4)
        assert stack.up().changed == {}
        assert_destroy_is_refused(stack)
        assert processes(nodes, 4) == running

    pair.run_on_both("systemctl stop patroni")
    stack.edit(etcd_accept_demotion=["main"])  # Its keys outlive it for a while.
    stack.edit(etcd_safeguard=False, etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert advertised_urls(connect(stack)) == hidden
    assert {"/before", "/later"} & {*keys(connect(stack))} == {"/before"}

    stack.destroy()
    assert [traces(nodes, FIRST + each) for each in range(4)] == [[]] * 4
