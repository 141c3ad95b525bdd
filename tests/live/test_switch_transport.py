"""A running cluster changes its SSH transport in both directions, and no step runs for that."""

import json
import re
import shlex
from pathlib import Path

import pytest

from dev.clients.writer import LIGHT, Writer
from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.driver.stack import Stack
from dev.nodes.inspection import FIRST, logins, processes, shell, traces
from dev.nodes.proxied import OUTER, behind_proxies
from dev.waiting import eventually
from tests.live.conftest import inventory
from tests.live.hosts import NAMES, NODES
from tests.live.person import person
from tests.live.runs import assert_refused, up, words
from tests.live.ssh_agent import agent_with

__all__ = ["person"]


AS_ADMIN = {"sshUser": "admin", "sshPrivateKeyFile": "~/.ssh/lab"}
NOT_CONVERTED = "etcd-cluster switch-transport"
PROGRAM = """
import json, os, pulumi
from etcd_component import EtcdCluster
from etcd_component.resources.components.cluster import by_cluster
from etcd_component.plan.checks import CHECKS, CheckStage

CHECKS[CheckStage.PRECONDITION] = []
args = {"options": {"bcrypt-cost": 4}, "backup": False, **json.loads(os.environ["ARGS"])}
cluster = EtcdCluster("etcd", args)
for name, value in by_cluster({"etcd": cluster.outputs}).items():
    pulumi.export(name, value)
"""


@pytest.fixture
def with_arguments(project):
    main = project.program / "__main__.py"
    text = main.read_text()
    main.write_text(PROGRAM)
    yield
    main.write_text(text)


def declare(stack, transport):
    stack.write(stack.config | {"sshTransport": transport})


def switch(stack, transport):
    declare(stack, transport)
    return " ".join(stack.action("switch-transport").split())


def resources(stack):
    return json.loads(stack.state_file.read_text())["checkpoint"]["latest"].get("resources", [])


def urns(stack):
    return {each["urn"] for each in resources(stack)}


def agent_runs(lab):
    """The journal's line for each run of the agent by a user with sudo."""
    script = "journalctl --sync; journalctl -q -t sudo -o cat | grep 'COMMAND=.*etcd-node' || :"
    return [line for number in NODES for line in shell(lab, number, script).splitlines()]


def has_key(lab, text):
    return lab.private_key.read_text().splitlines()[3] in text


def decrypted(stack):
    return stack.pulumi("stack", "export", "--show-secrets", keep=False).text


def assert_unchanged(outcome):
    assert outcome.changed == {}, outcome.text


def assert_naive_switch_is_refused(stack):
    """Return the last refusal."""
    before = stack.state()
    (member,) = (urn for urn in urns(stack) if urn.endswith(":Command::etcd-1-member"))
    for options in ("--target", member, "--target-dependents"), ():
        refused = up(stack, *options)
        assert_refused(refused, NOT_CONVERTED)
        assert stack.state().changes_since(before) == {}
    return refused


def test_a_cluster_switches_there_and_back_under_a_writing_client(
    three: Stack, lab, connect, person
):
    three.environment |= person
    client, members, earlier = connect(three), processes(lab, 3), agent_runs(lab)
    with Writer(client.access(), LIGHT) as writer:
        declare(three, "openssh")
        assert_naive_switch_is_refused(three)
        said = switch(three, "openssh")
        assert agent_runs(lab) == earlier
        assert "history of the backend still hold any private key" in said
        copy = Path(re.search(r"with its secrets encrypted, in (\S+)", said)[1]).read_text()
        assert "command:remote:Command" in copy
        assert not has_key(lab, copy)
        assert not has_key(lab, state := decrypted(three))
        assert person["HOME"] not in state

        assert_unchanged(three.patient.preview())
        earlier = eventually("the journal shows the preview's agents", lambda: agent_runs(lab))
        declare(three, "builtin")
        assert_refused(up(three), NOT_CONVERTED)
        refused = three.attempt("switch-transport")
        assert refused.status != 0
        assert f"`ssh-add {person['HOME']}/.ssh/lab`" in words(refused)
        with agent_with(lab.private_key) as socket:
            three.environment["SSH_AUTH_SOCK"] = socket
            switch(three, "builtin")
            assert agent_runs(lab) == earlier
            assert not has_key(lab, decrypted(three))
            assert_unchanged(three.up())
        del three.environment["SSH_AUTH_SOCK"]

    assert processes(lab, 3) == members
    assert writer.lost() == []
    client.assert_one_healthy_cluster(*NAMES)


@pytest.mark.slow
def test_behind_a_bastion_the_claim_runs_again_after_each_switch(nodes, project, person, tmp_path):
    with behind_proxies(nodes, tmp_path / "proxied", accepts_lab_key=True):
        bastion = nodes.naming.address(OUTER)
        login = AS_ADMIN | {"sshBastion": f"admin@{bastion}"}
        (tmp_path / ".ssh/config").unlink()
        stack = project.stack(login | inventory(nodes, 1))
        stack.environment |= person
        stack.up()
        members = processes(nodes, 1)

        for transport, removes in ("openssh", True), ("builtin", False):
            switch(stack, transport)
            assert_unchanged(stack.preview())
            before = stack.state()
            stack.edit(etcd_rm_pkg=removes)
            stack.up()
            assert "outputs" in stack.state().changes_since(before)["etcd-1-node"]
            assert_unchanged(stack.preview())
        assert processes(nodes, 1) == members

        switch(stack, "openssh")
        stack.destroy()
        assert shell(nodes, FIRST, "ls -d /data/* /etc/etcd 2>/dev/null", check=False) == ""
        assert set(logins(nodes, FIRST)) == {("admin", bastion)}


@pytest.mark.slow
def test_release_0_6_refuses_its_state_until_that_is_converted_back(nodes, project, person):
    config = AS_ADMIN | inventory(nodes, 1)
    stack = project.stack(config)
    stack.environment |= person | REAL_EXPORT
    old = with_release(stack, "0.6")
    old.up()
    members = processes(nodes, 1)
    switch(stack, "openssh")
    before = stack.state()

    # With the setting, that release would not even get as far as the state.
    stack.write(config)
    for refused in up(old), old.attempt("destroy", "--yes"):
        assert refused.status != 0
        assert "it has format 0.9" in words(refused), refused.text
    # The stack's own resource records where the program has registered it.
    assert stack.state().changes_since(before).keys() <= {f"etcd-{stack.name}"}

    stack.action("switch-transport")
    assert_unchanged(old.preview())
    switch(stack, "openssh")
    stack.up()
    assert_unchanged(stack.preview())
    assert processes(nodes, 1) == members


@pytest.mark.slow
def test_the_monitor_an_archive_and_a_clients_server_switch_too(
    nodes_with_monitor, project, person
):
    lab = nodes_with_monitor
    variables = {
        "etcd_install": "upload",
        "etcd_archive_file": str(
            lab.home / "archive/v{version}/etcd-v{version}-linux-{arch}.tar.gz"
        ),
        "etcd_backup": True,
        "etcd_clients": {"app": {"kind": "generic", "prefix": "/app/", "hosts": [lab.address(1)]}},
    }
    stack = project.stack(AS_ADMIN | inventory(lab, 1, **variables))
    stack.environment |= person
    stack.up()
    assert any(urn.endswith("-software") for urn in urns(stack))

    for transport in "openssh", "builtin":
        switch(stack, transport)
        assert has_key(lab, decrypted(stack)) is (transport == "builtin")
        assert_unchanged(stack.up())
        stack.action("status")
    switch(stack, "openssh")
    stack.edit(etcd_safeguard=False)
    assert_unchanged(stack.up())
    stack.destroy()
    assert urns(stack) == set()


@pytest.mark.slow
def test_the_state_is_converted_while_a_machine_is_down(three, lab, connect, person):
    three.environment |= person
    lab.kill(FIRST + 2)
    said = switch(three, "openssh")
    assert f"untested: etcd-3 on {lab.address(2)}" in said, said
    assert not has_key(lab, decrypted(three))
    assert_unchanged(three.preview())

    lab.start(FIRST + 2)
    three.edit(etcd_rm_pkg=True)
    three.up()
    connect(three).assert_one_healthy_cluster(*NAMES)


@pytest.mark.slow
@pytest.mark.usefixtures("with_arguments")
def test_a_program_without_a_review_follows_the_advice_of_its_refusal(
    nodes, project, person, tmp_path
):
    def declare_argument(transport):
        ssh = {"transport": transport, "user": "admin", "private_key_file": "~/.ssh/lab"}
        arguments = {"nodes": [{"seq": 1, "address": nodes.address(0)}], "ssh": ssh}
        stack.environment["ARGS"] = json.dumps(arguments)

    (tmp_path / ".ssh/config").write_text(f"UserKnownHostsFile {nodes.known_hosts}\n")
    stack = project.stack({})
    stack.environment |= person
    declare_argument("builtin")
    stack.up()
    members = processes(nodes, 1)

    for transport in "openssh", "builtin":
        declare_argument(transport)
        refused = assert_naive_switch_is_refused(stack)
        flags = re.search(f"`{NOT_CONVERTED} {stack.name} (.*?)`", words(refused))[1]
        stack.action("switch-transport", *shlex.split(flags))
        assert_unchanged(stack.up())
    assert processes(nodes, 1) == members


@pytest.mark.slow
def test_saved_plans_hold_with_openssh_and_an_update_logs_in_once(nodes, project, person):
    stack = project.stack({"sshTransport": "openssh"} | AS_ADMIN | inventory(nodes, 2))
    stack.environment |= person
    for edit in {"etcd_snapshot_count": 5000}, {"etcd_snapshot_count": 6000, "etcd_rm_pkg": True}:
        stack.edit(**edit)
        stack.save_plan()
        before = len(logins(nodes, FIRST))
        assert stack.up().changed
        assert len(logins(nodes, FIRST)) - before <= 1

    switch(stack, "builtin")
    stack.destroy()
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == []
