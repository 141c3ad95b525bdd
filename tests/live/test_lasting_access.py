"""Access that was to end fails the update and the status, until either printed way out is taken."""

import re

import pytest
import yaml

from dev.clients.rows import writing_rows
from dev.nodes.inspection import FIRST, shell
from tests.live.delivery_story import Story
from tests.live.patroni_pair import (
    KEY,
    leader_and_replica,
    pair,
    postgres_processes,
    start_with_hosts,
)
from tests.live.status import read_status

__all__ = ["pair"]

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

FAILURE = "access that was to end still works"
REVOKED = {"cert_generation": 2, "revoked": [1]}


def failure(outcome):
    """Return the error of an update that has failed after all of its changes."""
    print(outcome.text)
    text = " ".join(outcome.text.split())
    assert (outcome.status != 0, FAILURE in text) == (True, True)
    return text.rpartition(FAILURE)[2]


def lose(pair, server):
    pair.lab.kill(server)
    pair.eventually("the expiry of its key", lambda: len(pair.members_in_etcd()) == 1)


def start(pair, server):
    pair.lab.start(server)
    pair.lab.exec(server, "systemctl", "start", "patroni")


def rename_and_follow_the_fix(story, replica):
    """The rename waits for the server, but the removal of the client `gone` is applied."""
    stack, pair, lab, former = story.stack, story.pair, story.pair.lab, story.login
    lose(pair, replica)
    clients = {"pg-next": story.clients["pg-main"], "tool": story.clients["tool"]}
    stack.edit(etcd_clients=clients)
    story.client = "pg-next"
    text = failure(stack.attempt("up", "--yes"))
    fix = f"Fix: bring {lab.naming.address(replica)} back"
    assert text.index(fix) < text.index("etcd_accept_demotion")
    assert (story.users, story.is_accepted(former)) == ({"root", "pg-main", *clients}, True)
    print((status := stack.status()).text)
    unasked = read_status(stack, "--no-ssh")
    assert (status.status, unasked.exit, unasked.findings) == (1, 1, set())
    failure(stack.attempt("up", "--yes"))

    # A recovery only warns.
    shell(lab, FIRST + 2, "systemctl stop etcd")
    config = stack.config
    config["inventory"]["etcd"]["hosts"][lab.address(2)]["etcd_repair"] = 1
    stack.write(config)
    assert "user pg-main and the old certificate stay valid" in story.up()

    start(pair, replica)
    pair.eventually("the return of the replica", lambda: pair.is_replicating)
    story.up()
    story.assert_replaced(former)
    assert stack.status().status == 0


def revoke_and_lock_out(story, replica, connect, directory):
    """The acceptance is no way out for a generic client, which has its own."""
    stack, pair = story.stack, story.pair
    for name in story.clients:
        stack.client(name, directory / name)

    def accepts(name):
        files = directory / name
        variables = {"ETCDCTL_CERT": f"{files}/client.crt", "ETCDCTL_KEY": f"{files}/client.key"}
        return connect(stack).run("get", KEY, "--command-timeout=2s", **variables).returncode == 0

    lose(pair, replica)
    stack.edit(etcd_clients={name: each | REVOKED for name, each in story.clients.items()})
    text = failure(stack.up(check=False))
    assert all(map(accepts, story.clients))
    assert stack.status("--no-ssh").status == 1
    stack.edit(**yaml.safe_load(re.search(r"set (etcd_accept_demotion: .*?\])", text)[1]))
    server, name = re.search(r"delete (\S+) from the `hosts` of (\w+)", text).groups()
    hosts = [each for each in pair.addresses if each != server]
    print(story.up(etcd_clients=story.clients | {name: story.clients[name] | {"hosts": hosts}}))
    assert not any(map(accepts, story.clients))
    assert stack.status("--no-ssh").status == 0

    start(pair, replica)
    story.up(etcd_accept_demotion=[])
    pair.eventually("the return of the replica", lambda: pair.is_replicating)


def test_the_fix_and_the_acceptance_end_the_access(pair, project, connect, tmp_path):
    story = Story(start_with_hosts(project, pair), pair, connect, tmp_path)
    tool = {"kind": "generic", "prefix": "/tool/", "hosts": pair.addresses}
    gone = {"kind": "generic", "prefix": "/gone/"}
    story.up(etcd_clients=story.clients | {"tool": tool, "gone": gone})
    (leader, name), before = leader_and_replica(pair), postgres_processes(pair)
    replica = pair.lab.naming.number(name)
    with writing_rows(pair) as rows:
        rename_and_follow_the_fix(story, replica)
        revoke_and_lock_out(story, replica, connect, tmp_path)
    assert {*rows.values()} == {leader}
    assert [role for role, *_ in {*before} & {*postgres_processes(pair)}] == ["primary"]
