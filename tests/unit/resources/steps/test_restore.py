"""The Commands of a restore: their order, and their absence once it is complete."""

import dataclasses
import re

import pytest

from etcd_component.model import Backup, Client, Cluster, Permission, Restore
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.program.recording import Recording, cluster, record, recorded
from tests.unit.helpers.state.exported import state_after

LATEST = Restore(2, "latest", backup="latest")


def cluster_with_restore(restore: Restore | None, *, lost: tuple[int, ...] = ()) -> Cluster:
    """A cluster with backups; `lost` are the numbers of machines that are gone."""
    model = cluster(3, backup=Backup(), restore=restore)
    instances = tuple(
        dataclasses.replace(instance, lost=instance.seq in lost) for instance in model.instances
    )
    return dataclasses.replace(model, instances=instances)


def state_before() -> LastUpdate:
    return state_after(recorded(cluster_with_restore(None)))


def steps(recording: Recording) -> set[str]:
    """The commands of a restore that have something to do."""
    return {name for name in recording.node_commands if re.search("-restore-", name)}


def test_the_first_voter_restores_the_backup_and_the_others_join_it() -> None:
    recording = recorded(cluster_with_restore(LATEST), before=state_before())
    assert steps(recording) == {
        "etcd-1-restore-prepare",
        "etcd-1-restore-switch",
        *(f"etcd-{seq}-restore-{step}" for seq in (2, 3) for step in ("stop", "reset")),
    }
    for step, needed in {
        # All nodes are prepared before any member stops.
        "etcd-1-restore-prepare": {f"etcd-{seq}-tls" for seq in (1, 2, 3)},
        "etcd-2-restore-stop": {"etcd-1-restore-prepare"},
        "etcd-1-restore-switch": {"etcd-2-restore-stop", "etcd-3-restore-stop"},
        "etcd-3-restore-reset": {"etcd-1-restore-switch"},
        "etcd-2-member": {"etcd-2-restore-reset", "etcd-1-restore-switch"},
    }.items():
        assert needed <= recording.command(step).depends_on, step
    assert recording.command("etcd-1-restore-prepare").is_secret("stdin")


def test_the_switch_learns_the_prefixes_of_the_patroni_clients() -> None:
    clients = tuple(
        Client(kind, kind, Permission("readwrite", "prefix", f"/{kind}/main/"))
        for kind in ("patroni", "generic")
    )
    model = cluster(3, backup=Backup(), restore=LATEST, clients=clients)
    switch = recorded(model, before=state_before()).command("etcd-1-restore-switch")
    assert re.findall(r"--declared-scope (\S+)", switch.script) == ["/patroni/main/"]


def test_a_restore_from_a_survivor_removes_the_lost_members() -> None:
    recording = recorded(
        cluster_with_restore(Restore(1, survivor="etcd-3"), lost=(1, 2)), before=state_before()
    )
    assert steps(recording) == {"etcd-3-restore-prepare", "etcd-3-restore-switch"}
    (removal,) = (name for name in recording.node_commands if "etcd-1" in name and "lost" in name)
    assert "etcd-3-restore-switch" in recording.command(removal).depends_on


@pytest.mark.parametrize("later", [LATEST, None], ids=["etcd_restore kept", "etcd_restore deleted"])
def test_a_completed_restore_is_not_repeated(later: Restore | None) -> None:
    done = state_after(recorded(cluster_with_restore(LATEST), before=state_before()))
    recording = recorded(cluster_with_restore(later), before=done)
    assert steps(recording) == set()
    for name in ("etcd-1-config", "etcd-2-member"):
        assert "--restored 2" in recording.command(name).script
    assert recording.stash("etcd-restored").inputs["input"] == [2, later.source if later else ""]


def test_rm_former_data_deletes_the_former_data_except_on_lost_machines() -> None:
    done = state_after(recorded(cluster_with_restore(LATEST), before=state_before()))
    clean = dataclasses.replace(LATEST, rm_former_data=True)
    recording = recorded(cluster_with_restore(clean, lost=(2,)), before=done)
    assert steps(recording) == {"etcd-1-restore-clean", "etcd-3-restore-clean"}
    assert "--number 2" in recording.command("etcd-1-restore-clean").script


def test_only_the_first_voter_backs_up_to_all_targets_before_a_change() -> None:
    recording = recorded(cluster_with_restore(None, lost=(1,)), before=state_before())
    names = (name for name in recording.node_commands if name.endswith("-backup-first"))
    (first,) = (name for name in names if "--local" not in recording.command(name).script)
    assert first == "etcd-2-backup-first"
    for later in ("binary", "tls"):
        assert first in recording.command(f"etcd-2-{later}").depends_on
    assert "-backup" not in str(recorded(cluster(3)).node_commands.keys())


def test_an_interrupted_restore_continues_on_the_node_that_has_the_backup() -> None:
    before = state_before()
    restore = Restore(2, backup="latest", seed="etcd-2")
    first_run = recorded(cluster_with_restore(restore), before=before)
    assert {"etcd-2-restore-prepare", "etcd-1-restore-stop"} <= steps(first_run)
    # The second run may find a newer backup on another node.
    state = state_after(first_run)
    outputs = {key: value for key, value in state.outputs.items() if key[1] != "etcd-restored"}
    interrupted = dataclasses.replace(state, outputs=outputs)
    second_run = recorded(
        cluster_with_restore(Restore(2, backup="latest", seed="etcd-1")), before=interrupted
    )
    assert "etcd-2-restore-prepare" in steps(second_run)


def test_a_survivor_that_is_lost_later_is_removed_by_another_member() -> None:
    survivor = Restore(1, survivor="etcd-3")
    done = state_after(recorded(cluster_with_restore(survivor), before=state_before()))
    recording = recorded(cluster_with_restore(survivor, lost=(3,)), before=done)
    (removal,) = (name for name in recording.node_commands if name.endswith("-lost"))
    address = recording.command(removal).inputs["connection"]["value"]["host"]
    assert address == "10.10.10.10"


def test_without_a_state_nothing_is_restored() -> None:
    assert steps(recorded(cluster_with_restore(LATEST))) == set()


def test_each_attempt_takes_a_backup_before_a_member_stops():
    first = recorded(cluster_with_restore(LATEST), before=state_before())
    second = record(cluster_with_restore(LATEST), before=state_after(first, without="-restored"))
    for name in (f"etcd-{seq}-backup-replaced" for seq in (1, 2, 3)):
        assert first.command(name).is_secret("stdin")
        assert first.command(name).inputs["stdin"] != second.command(name).inputs["stdin"]
        for later in ("etcd-2-restore-stop", "etcd-1-restore-switch"):
            assert name in first.command(later).depends_on
    skipping = cluster_with_restore(dataclasses.replace(LATEST, skip_backup=True))
    assert "etcd-1-backup-replaced" not in recorded(skipping, before=state_before()).node_commands


def test_a_lost_member_is_not_removed_again_through_a_node_that_has_not_joined():
    done = state_after(recorded(cluster_with_restore(None, lost=(3,)), before=state_before()))
    recording = recorded(cluster_with_restore(None, lost=(1, 3)), before=done)
    assert recording.command("etcd-3-lost").ignore_changes == ("*",)
    assert recording.command("etcd-1-lost").ignore_changes == ("create",)


def test_a_refused_destroy_deletes_nothing_after_a_restore():
    model = cluster(backup=Backup(), restore=LATEST, safeguard=True, auth_token="jwt")
    done = state_after(recorded(model, before=state_after(recorded(cluster()))))
    resources = recorded(model, before=done, waits=False).resources
    needed = {key for resource in resources.values() for key in resource.needs}
    deleted = {key[0] for key, each in resources.items() if not (key in needed or each.protect)}
    # It stays as the parent of protected resources.
    assert deleted == {"etcd-component:index:Cluster"}
    assert not resources["tls:index/privateKey:PrivateKey", "etcd-token"].protect
