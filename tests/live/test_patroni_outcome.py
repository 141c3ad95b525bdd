"""An update ends with what it did to a real Patroni, and a destroy begins with what it will do."""

from contextlib import ExitStack

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.nodes.inspection import FIRST
from dev.nodes.login_faults import new_host_keys, no_forwarding
from dev.nodes.network_faults import DROP, PROHIBIT, REJECT
from etcd_component.advice.database_servers import value_command
from tests.live.delivery_story import Story
from tests.live.patroni_operator import WITHOUT_WAIT
from tests.live.patroni_pair import (
    CLIENTS,
    KEY,
    pair,
    same_primary,
    start_cluster_and_pair,
    start_with_hosts,
)

__all__ = ["pair"]

pytestmark = pytest.mark.slow

SAME = "1 PostgreSQL cluster has the same primary and timeline as before"


def words(outcome):
    return " ".join(outcome.text.split())


def test_the_closing_words_tell_a_kept_primary_from_one_that_was_cut_off(project, pair, tmp_path):
    # The leader's key must outlive its user by the deletions and by the wait for a renewal.
    stack = start_cluster_and_pair(project, pair, tmp_path, **(SHORT_TIMES | {"ttl": 60}))
    with ExitStack() as closed_ports:
        for position, how in enumerate((DROP, PROHIBIT, REJECT)):
            closed_ports.enter_context(no_forwarding(pair.lab, FIRST + position, how))
        stack.edit(etcd_snapshot_count=20000, etcd_root_password_generation=2, etcd_safeguard=False)
        above, closing = words(stack.attempt("up", "--yes", "--skip-preview")).split(SAME)
        assert "demotes its primary" in above
        assert "demotes its primary" not in closing
        assert "give the new one to programs" in closing
        refused = words(stack.attempt("destroy", "--skip-preview"))
        assert "its deletion would demote the primary in scope main" in refused

    # Pulumi removes the user after all other steps, and the leader's key outlives the update.
    leader = pair.leader
    stack.edit(etcd_clients={"vip-main": CLIENTS["vip-main"]}, etcd_accept_demotion=["main"])
    said = words(stack.up())
    assert f"main may have lost its primary: {leader} has not renewed" in said
    assert SAME not in said


def test_only_an_update_that_has_touched_something_waits(project, pair, connect, tmp_path):
    stack = start_with_hosts(project, pair)
    story = Story(stack, pair, connect, tmp_path)
    with same_primary(pair):
        pair.run_on_both(f"echo edited >>{story.read(value_command('cacert'))}")
        assert SAME in story.up()
        story.assert_idle(lambda: stack.action("up", "--yes"))
        story.assert_idle(lambda: stack.pulumi("up", "--yes", "--refresh").text)
        with new_host_keys(pair.lab, pair.numbers[1]):
            assert WITHOUT_WAIT in story.up()
            assert "not every server is up to date" in story.output
            stack.edit(etcd_snapshot_count=20000, etcd_accept_demotion=["main"])
            said = words(stack.pulumi("up", "--yes"))
            assert said.index("gets no new files for now") < said.index(SAME)
        repaired = story.up(etcd_repair=1, etcd_accept_demotion=[])
        assert f"main has the primary {pair.leader}, as before." in repaired
        stack.write(stack.config | {"sshTransport": "openssh"})
        stack.action("switch-transport")
        story.up()
        sessions = "ss -Ht state established sport = :22"
        pair.eventually("logout", lambda: not any(pair.run_on_both(sessions)), 120)
        story.assert_idle(story.up)

    pair.patronictl("pause", "--wait")
    pair.run_on(pair.leader, "systemctl stop patroni")
    connect(stack)("del", KEY)
    assert "PostgreSQL cluster main still has no leader" in words(stack.up())


def test_a_confirmed_destroy_ends_with_the_loss_of_the_primary(project, pair, tmp_path):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES)
    stack.edit(etcd_safeguard=False, etcd_accept_demotion=["main"])
    stack.up()
    said = words(stack.attempt("destroy", "--yes", "--skip-preview"))
    assert "warning: cluster etcd serves the running PostgreSQL cluster main." in said
    assert "warning: cluster etcd is gone. PostgreSQL cluster main " in said.partition("Done.")[2]
