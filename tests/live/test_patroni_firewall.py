"""A real Patroni keeps its primary when a firewall hides the members that stay."""

import re
import subprocess

import pytest
import yaml

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.driver.stack import CHECKOUT
from dev.nodes.inspection import FIRST, process
from tests.live.examples import ExampleStack, example
from tests.live.patroni_pair import (
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    start_with_hosts,
)
from tests.live.runbooks import in_project
from tests.live.runs import words
from tests.live.steps.patroni_firewall import KEPT, close_ports, declare

__all__ = ["pair"]

pytestmark = pytest.mark.slow


CUT_OFF = "could cut Patroni off from etcd, because"


def test_no_option_takes_that_member_away_except_an_accepted_demotion(pair, nodes, project):
    stack = start_with_hosts(project, pair)
    primary, _ = leader_and_replica(pair)
    old, up = process(nodes, FIRST, "etcd"), ("up", "--yes", "--skip-preview")

    with close_ports(pair, primary, 2, 3, 4):
        with same_primary(pair):
            replaced = stack.pulumi(*up, "--replace", "**etcd-1-member", check=False)
            assert f"the replacement of etcd-1 {CUT_OFF} the primary" in words(replaced)

            declare(stack, pair, 2, 3, 4)
            assert "the update will fail before it removes etcd-1," in words(stack.preview())
            printed = in_project(stack, "etcd-cluster up --yes -- --continue-on-error", status=1)
            print(printed)
            assert KEPT in " ".join(printed.split())
            assert not re.search("at the end|etcd-1 left", printed)
            assert f"the removal of etcd-1 {CUT_OFF}" in words(stack.pulumi(*up, check=False))
            assert process(nodes, FIRST, "etcd") == old

        declare(stack, pair, 2, 3, 4, etcd_accept_demotion=["main"])
        assert "etcd-1 leaves at the end" in words(stack.up())


def test_a_primarys_only_voter_restarts_in_the_failsafe_mode(pair, nodes, project):
    stack = start_with_hosts(project, pair)
    (primary, _), old = leader_and_replica(pair), process(nodes, FIRST, "etcd")

    with same_primary(pair), close_ports(pair, primary, 2, 3):
        declare(stack, pair, 1, 2, 3, etcd_snapshot_count=20000)
        refused = words(stack.up(check=False))
        assert f"the restart of etcd-1 {CUT_OFF} the primary" in refused
        assert "`patronictl edit-config -s failsafe_mode=true`" in refused
        refused = " ".join(in_project(stack, "etcd-cluster defrag", status=1).split())
        assert "etcd-1 is not defragmented, because the primary of main on" in refused
        assert process(nodes, FIRST, "etcd") == old

        pair.patronictl("edit-config", "-s", "failsafe_mode=true", "--force")
        for _ in range(2):
            pair.wait_for_contact()
        stack.up()
        assert process(nodes, FIRST, "etcd") != old
        in_project(stack, "etcd-cluster defrag")


def test_a_replica_may_miss_a_restart_but_keeps_its_last_voter(pair, nodes, project):
    stack = start_with_hosts(project, pair)
    (_, replica), old = leader_and_replica(pair), process(nodes, FIRST, "etcd")

    with same_primary(pair), close_ports(pair, replica, 2, 3) as firewall:
        declare(stack, pair, 1, 2, 3, etcd_snapshot_count=20000)
        stack.up()
        assert process(nodes, FIRST, "etcd") != old

        declare(stack, pair, 2, 3, etcd_snapshot_count=20000)
        assert f"the removal of etcd-1 {CUT_OFF} the replica" in words(stack.up(check=False))
        firewall.close()
        assert "etcd-1 leaves at the end" in words(stack.up())


@pytest.mark.timeout(1200)
def test_a_restart_waits_until_patroni_knows_the_member_that_it_reaches(pair, nodes, project):
    stack = start_with_hosts(project, pair)
    primary, _ = leader_and_replica(pair)
    declare(stack, pair, 1, 2, 3, 4)
    stack.up()

    with close_ports(pair, primary, 2, 3), same_primary(pair):
        declare(stack, pair, 1, 2, 3, 4, etcd_snapshot_count=20000)
        assert "the restart of etcd-1 waits" in words(stack.preview())
        stack.save_plan()
        done = words(stack.up(seconds=700))
        assert re.search(r"the restart of etcd-1 waits \d+ s, .* may not know etcd-4 yet", done)


def test_a_yaml_program_keeps_that_member_too(pair, nodes, project, tmp_path):
    subprocess.run([CHECKOUT / "dev" / "engine" / "get", "yaml"], check=True)
    stack = ExampleStack(example("examples/yaml", project, tmp_path), "firewall")
    file = stack.project.program / "Pulumi.yaml"

    def declare_nodes(*members):
        program = yaml.safe_load(file.read_text())
        program["resources"]["etcd"]["properties"] = {
            "nodes": [{"seq": seq, "address": nodes.address(seq - 1)} for seq in members],
            "clients": {"pg-main": client_with_hosts(pair)},
        }
        file.write_text(yaml.safe_dump(program | {"config": {}}))

    declare_nodes(1, 2, 3)
    subprocess.run(["pulumi", "install"], cwd=file.parent, env=project.environment, check=True)
    stack.pulumi("stack", "init", stack.name)
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    stack.up()
    pair.start_patroni()
    (primary, _), old = leader_and_replica(pair), process(nodes, FIRST, "etcd")

    with same_primary(pair), close_ports(pair, primary, 2, 3, 4) as firewall:
        declare_nodes(2, 3, 4)
        # Once etcd-4 has joined, the refusal comes before the first step.
        for options, refusal in ((("--continue-on-error",), KEPT), ((), CUT_OFF)):
            failed = stack.pulumi("up", "--yes", "--skip-preview", *options, check=False)
            print(failed.text)
            assert failed.status
            assert refusal in words(failed)
            assert "at the end" not in words(failed)
            assert process(nodes, FIRST, "etcd") == old
        firewall.close()
        assert "etcd-1 leaves at the end" in words(stack.up())
