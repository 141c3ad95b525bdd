"""What the engine can delete, by every option, with the registered resources."""

import pulumi
import pytest

from etcd_component.model import Backup, Client, Monitor, Permission, Restore, resource_types
from etcd_component.preview import removals
from etcd_component.state import last_update
from etcd_component.state.steps import REMOTE_COMMAND
from tests.unit.helpers.program.recording import FAILED, Recording, cluster, node, record, recorded
from tests.unit.helpers.state.exported import export, stack_of, state_after

CLIENTS = (Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/")),)
URN = f"urn:pulumi:test::etcd::{resource_types.CLUSTER}::etcd"


def protected(recording):
    return {key for key, resource in recording.resources.items() if resource.protect}


def test_safeguard_protects_data_and_identity_and_the_nodes_know_it():
    recording = recorded(cluster(safeguard=True))
    names = {"etcd-1-node", "etcd-1-member", "etcd-ca", "etcd-owner", "etcd-root-password"}
    assert {name for _, name in protected(recording)} >= names
    assert "--safeguard" in recording.command("etcd-1-guard").inputs["create"]


@pytest.mark.parametrize("rm_data", [False, True])
def test_safeguard_protects_a_monitor_whose_removal_deletes_metrics(rm_data):
    monitor = Monitor(node("10.10.10.20"), rm_data=rm_data)
    recording = recorded(cluster(safeguard=True), monitor=monitor)
    assert recording.command("monitor-10.10.10.20-node").protect is rm_data


@pytest.mark.parametrize("inherited", [False, True])
def test_protect_is_the_safeguard_and_blocks_no_renewal(inherited):
    def opts():
        own = pulumi.ResourceOptions(protect=True)
        return pulumi.ResourceOptions(parent=parent(own)) if inherited else own

    recording = record(cluster(clients=CLIENTS), opts=opts)

    expected = protected(recorded(cluster(clients=CLIENTS, safeguard=True)))
    components = {(resource_types.CLUSTER, "etcd"), ("my:index:Site", "site")}
    assert protected(recording) - components == expected
    assert "--safeguard" in recording.command("etcd-1-guard").inputs["create"]


def test_lifting_the_safeguard_runs_one_command_that_nothing_waits_for():
    on, off = recorded(cluster(safeguard=True)), recorded(cluster())
    changed = [
        name for name, each in on.commands.items() if each.inputs != off.command(name).inputs
    ]
    assert changed == ["etcd-1-guard"]
    assert not [each for each in off.resources.values() if "etcd-1-guard" in each.depends_on]


def test_password_of_a_change_that_was_taken_back_is_unprotected():
    before = state_after(
        recorded(cluster(safeguard=True, root_password_generation=2)), without="root-password"
    )
    recording = record(cluster(safeguard=True), before=before)
    assert not recording.stash("etcd-root-password-2").protect


def test_replaced_stash_gets_its_recorded_value():
    model = cluster(root_password=None, clients=CLIENTS)
    first = record(model)
    before = last_update.parse(export(first, revealed=True))
    second = record(model, before=before, owner="f" * 16)
    for name in ("etcd-owner", "etcd-bootstrap", "etcd-root-password", "etcd-password-pg-1"):
        assert second.stash(name).inputs == first.stash(name).inputs


@pytest.mark.parametrize("instance", ["etcd-1", "etcd-2"])
@pytest.mark.parametrize("restore", [None, Restore(1, backup="etcd-20260101T000000Z-r2-01234567")])
def test_dependents_of_an_instance_hold_nothing_that_is_not_its_own(instance, restore):
    model = cluster(3, clients=CLIENTS, backup=Backup(), restore=restore)
    before = state_after(recorded(cluster(3)))
    monitor = Monitor(node("10.10.10.20"))
    resources = recorded(model, monitor=monitor, before=before, waits=False).resources
    own = {key for key, each in resources.items() if each.parent == instance}
    deleted = set(own)
    while more := {key for key, each in resources.items() if each.needs & deleted} - deleted:
        deleted |= more

    names = {name for _, name in deleted}
    for key in deleted - own:
        resource = resources[key]
        is_marker = resource.name in {"etcd-ready", "etcd-safeguard"}
        assert is_marker or resource.type == REMOTE_COMMAND, key
        assert "delete" not in resource.inputs or resource.deleted_with in names, key


def test_record_depends_on_a_failed_step_so_that_the_engine_skips_it():
    new = last_update.LastUpdate()
    recording = record(cluster(3), state={"etcd-2-node": FAILED}, before=new, waits=False)
    assert recording.stash("etcd-bootstrap").depends_on == {"etcd-2-node", "etcd-owner"}


@pytest.mark.parametrize("known", [True, False])
def test_program_fails_if_a_member_may_leave_after_a_failed_step(known):
    before = state_after(recorded(cluster(3))) if known else None
    with pytest.raises(pulumi.RunError, match="no member leaves"):
        record(cluster(2), state={"etcd-2-member": FAILED}, before=before)


def parent(opts=None):
    return pulumi.ComponentResource("my:index:Site", "site", None, opts)


@pytest.mark.parametrize("aliases", [None, [pulumi.Alias(name="other")]])
def test_new_parent_is_refused_before_the_cluster_is_registered(aliases):
    recording = Recording()
    with pytest.raises(pulumi.RunError, match=rf'add aliases=\["{URN}"\]'):
        record(
            cluster(),
            before=state_after(recorded(cluster())),
            recording=recording,
            opts=lambda: pulumi.ResourceOptions(parent=parent(), aliases=aliases),
        )
    assert [name for _, name in recording.resources] == ["site"]


@pytest.mark.parametrize("alias", [URN, pulumi.Alias(parent=pulumi.ROOT_STACK_RESOURCE)])
def test_new_parent_is_accepted_with_an_alias(alias):
    recording = record(
        cluster(),
        before=state_after(recorded(cluster())),
        opts=lambda: pulumi.ResourceOptions(parent=parent(), aliases=[alias]),
    )
    assert recording.resources[resource_types.CLUSTER, "etcd"].parent == "site"


@pytest.mark.parametrize("keeps", [True, False])
def test_destroy_announces_its_final_snapshot(keeps):
    recording = recorded(cluster(final_snapshot=keeps))
    (sentence,) = removals.describe_leaving(stack_of(state_after(recording)))
    assert ("stays in /var/backups/etcd/final" in sentence) is keeps
    assert ("no final snapshot" in sentence) is not keeps
    assert any("/var/backups/etcd/final" in name for _, name in recording.resources) is keeps
    assert ("--no-final-snapshot" in recording.command("etcd-1-node").inputs["delete"]) is not keeps
