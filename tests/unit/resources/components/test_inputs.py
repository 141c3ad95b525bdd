"""A cluster from arguments waits for its Inputs, and speaks of itself alone."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.model.resource_types import INSTANCE
from etcd_component.state.last_update import Resource
from etcd_component.state.steps import REMOTE_COMMAND, StepKind
from tests.unit.helpers.program import recording
from tests.unit.helpers.state.exported import state_after
from tests.unit.resources.programs import ADDRESS, nodes, record, said, unknown

__all__ = ["said"]


def test_member_depends_on_its_own_machine_and_a_consumer_on_the_running_cluster():
    def program():
        machines = [pulumi.Stash(f"vm-{at}", input=f"10.10.10.1{at}") for at in range(3)]
        cluster = EtcdCluster("etcd", nodes(*(each.output for each in machines)))
        pulumi.Stash("by-value", input=cluster.endpoints)
        pulumi.Stash("by-option", input=1, opts=pulumi.ResourceOptions(depends_on=[cluster]))
        pulumi.Stash("key", input=cluster.client.key)
        pulumi.Stash("password", input=cluster.outputs["root_password"])

    result = record(program)
    assert {"vm-0", "vm-1", "vm-2"} & result.command("etcd-2-node").depends_on == {"vm-1"}
    assert result.stash("by-value").inputs["input"][1] == "10.10.10.11:2379"
    assert all("etcd-ready" in result.stash(name).depends_on for name in ("by-value", "by-option"))
    assert "etcd-3-rollout" in result.stash("etcd-ready").depends_on
    assert all(result.stash(name).is_secret("input") for name in ("key", "password"))


def test_constructor_does_not_wait_and_copies_its_arguments():
    def program():
        address, resolve = pulumi.deferred_output()
        args = nodes(address)
        EtcdCluster("etcd", args)
        args["nodes"].clear()
        resolve(pulumi.Output.from_input(ADDRESS))

    assert ADDRESS in record(program).command("etcd-1-config").inputs["stdin"]


def test_unknown_address_previews_the_same_resources(said):
    first = record(lambda: EtcdCluster("etcd", nodes(ADDRESS)))
    second = record(lambda: EtcdCluster("etcd", nodes(unknown())), state_after(first), preview=True)
    assert second.resources.keys() >= first.resources.keys()
    assert any("Not known before the update" in text for text in said)


def test_placeholder_reaches_no_consumer():
    def program():
        pulumi.Stash("consumer", input=EtcdCluster("etcd", nodes(unknown())).endpoints)

    assert record(program, preview=True).stash("consumer").inputs["input"] == recording.UNKNOWN


def test_unknown_value_fails_an_update():
    with pytest.raises(pulumi.RunError, match=r"cluster etcd: nodes\[0\].address is not known"):
        record(lambda: EtcdCluster("etcd", nodes(unknown())))


def two(**more):
    EtcdCluster("one", nodes(ADDRESS, **more))
    EtcdCluster("two", nodes("10.10.10.11", **more))


def test_neither_of_two_clusters_reports_the_other_as_destroyed(said):
    before = state_after(record(lambda: two(safeguard=True)))
    record(lambda: two(safeguard=True), before, preview=True)
    assert not [text for text in said if "destroyed" in text or "missing" in text]
    assert {"Cluster one", "Cluster two"} <= {text.partition(":")[0] for text in said}


def test_cluster_that_the_program_no_longer_has_is_reported(said):
    record(lambda: EtcdCluster("one", nodes(ADDRESS)), state_after(record(two)), preview=True)
    assert sum("cluster two is destroyed" in text for text in said) == 1


def test_protected_cluster_that_the_program_no_longer_has_is_not_reported_as_destroyed(said):
    before = state_after(record(lambda: two(safeguard=True)))
    record(lambda: EtcdCluster("one", nodes(ADDRESS, safeguard=True)), before, preview=True)
    assert sum("but protected by `safeguard`" in text for text in said) == 1
    assert not [text for text in said if "destroyed" in text]


@pytest.mark.parametrize("preview", [True, False])
def test_refused_removal_is_not_announced(said, preview):
    both = nodes(ADDRESS, "10.10.10.11", safeguard=True)
    before = state_after(record(lambda: EtcdCluster("etcd", both)))
    with pytest.raises(pulumi.RunError, match="but protected by `safeguard`"):
        record(lambda: EtcdCluster("etcd", nodes(ADDRESS)), before, preview=preview)
    assert not [text for text in said if "leaves" in text]


def test_renamed_cluster_is_refused():
    before = state_after(record(two))
    with pytest.raises(pulumi.RunError, match='name the resource "one" again') as refusal:
        record(lambda: EtcdCluster("new", nodes(ADDRESS)), before)
    assert "delete one first with `pulumi up`" in str(refusal.value)


def test_two_clusters_of_one_name_are_refused():
    with pytest.raises(pulumi.RunError, match="two clusters named one"):
        record(lambda: (two(), two()))


def test_monitor_waits_for_its_machine_and_its_clusters():
    def program():
        host = pulumi.Stash("vm", input="10.10.10.20").output
        args = MonitorArgs({"host": host}, [EtcdCluster("etcd", nodes(ADDRESS))])
        pulumi.Stash("url", input=Monitor("monitor", args).outputs["monitor_url"])

    result = record(program)
    (claim,) = (each for name, each in result.commands.items() if name.endswith("20-node"))
    assert {"vm", "etcd-1-rollout"} <= claim.depends_on
    assert result.stash("url").inputs["input"].startswith("http")


@pytest.mark.parametrize("name", ["one-1-node", "two-1-node", "one-ca", "two-owner"])
def test_refused_replacement_is_reported_under_its_own_cluster(monkeypatch, name):
    before = state_after(record(two))
    if name.endswith("node"):  # The recording has no parents in its URNs.
        urn = f"urn:pulumi:test::etcd::{INSTANCE}${REMOTE_COMMAND}::{name}"
        before = replace(
            before,
            resources=(
                *before.resources,
                Resource(urn, REMOTE_COMMAND, tainted=False, step_kind=StepKind.COMMAND),
            ),
        )
    monkeypatch.setenv("PULUMI_OPTION_REPLACE", f"**::{name}")
    with pytest.raises(pulumi.RunError, match=f"(?s)^cluster {name[:3]}: .*--replace {name}"):
        record(two, before)
