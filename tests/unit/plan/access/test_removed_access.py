"""The stack remembers the users and roles that it has removed, and tells a restore."""

import json
from dataclasses import replace

from etcd_component.model import Client, Permission, Restore, Role, User
from etcd_component.plan.build import plan_cluster
from etcd_component.preview.changes.restore import describe_replacement
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.removed import UNKNOWN_TIME, RemovedAccess
from etcd_component.state.records.credential_rotation import CredentialRotation, CredentialRotations
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import NOW, cluster, recorded
from tests.unit.helpers.state.exported import record_of, state_after

ROLE = Role("reader", (Permission("read", "prefix", "/app/"),))
CLIENT = Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/"))
DECLARED = {"roles": (ROLE,), "users": (User("old", ("reader",)),), "clients": (CLIENT,)}
ALL = Names(("old", "pg"), ("pg", "reader"))
RESTORE = Restore(1, "latest", backup="latest")


def state_before():
    return state_after(recorded(cluster(**DECLARED)))


def state_after_removal():
    return state_after(recorded(cluster(), before=state_before()))


def removals(state, model, **recorded_values):
    """Plan the update, after changing these fields of the cluster's record."""
    return plan_cluster(replace(record_of(state), **recorded_values), model, 0).access.removals


def test_a_removal_is_recorded_with_its_time():
    assert record_of(state_after_removal()).removed_access == RemovedAccess.at(NOW, ALL)


def test_the_record_lasts_unchanged_until_a_name_is_declared_again():
    removed = record_of(state_after_removal()).removed_access
    assert removed.names == ALL
    later = state_after(recorded(cluster(), before=state_after_removal()))
    assert record_of(later).removed_access == removed
    again = state_after(recorded(cluster(clients=(CLIENT,)), before=later))
    assert record_of(again).removed_access.names == Names(("old",), ("reader",))


def test_a_user_that_pulumi_retains_becomes_unmanaged_and_is_not_recorded():
    state = state_before()
    access = replace(record_of(state).access, retained=frozenset({("user", "old")}))
    assert removals(state, cluster(), access=access).pending.users == ("pg",)


def test_the_restore_gets_the_record_and_no_step_for_each_user():
    recording = recorded(cluster(restore=RESTORE), before=state_after_removal())
    stdin = recording.command("etcd-1-restore-prepare").inputs["stdin"]["value"]
    rules = json.loads(stdin)["access"]
    assert RemovedAccess.from_json(rules["removed"]).names == ALL
    assert rules["former_clients"] == ["pg"]
    assert not [name for name in recording.node_commands if "-user-" in name]


def test_the_preview_names_them_unless_the_backup_is_newer():
    def preview(restore):
        plan = plan_of(state_after_removal(), cluster(restore=restore))
        return describe_replacement(plan, plan.restore, ())

    assert (
        "Removed again: user old, pg and role pg, reader, unless created again by hand or needed"
        " by Patroni."
    ) in preview(RESTORE)
    newer = "etcd-21261220T164109Z-r8123-5c8a01fe"
    assert "Removed again" not in preview(Restore(1, newer, backup=newer))


def test_a_removal_in_the_update_of_the_restore_is_left_to_its_own_step():
    planned = removals(state_before(), cluster(restore=RESTORE))
    assert (planned.in_restore.removed, ALL.among(planned.pending)) == (RemovedAccess(), ALL)


def test_a_held_login_is_not_deleted_and_counts_as_removed_at_its_release():
    state = state_after_removal()
    rotation = CredentialRotation("pg", "patroni", "/pg/", Hold(("pg",), ("pg",)))
    held = replace(record_of(state).access, rotations=CredentialRotations((rotation,)))
    planned = removals(state, cluster(restore=RESTORE), access=held)
    assert planned.in_restore.removed.names == Names(("old",), ("reader",))
    assert planned.pending == Names(("pg",), ("pg",))


def test_a_client_that_an_earlier_release_has_removed_is_known_by_its_revocation():
    def recovered(model):
        return removals(state_after_removal(), model, removed_access=RemovedAccess()).finished

    assert recovered(cluster()) == RemovedAccess.at(UNKNOWN_TIME, Names(("pg", "pg+cert"), ("pg",)))
    assert not recovered(cluster(clients=(CLIENT,)))


def test_pruned_names_are_read_from_the_output_of_their_step():
    pruned = RemovedAccess.at(7, Names(("of a, person", "zoë"), ("by hand",)))
    output = "\n".join([*pruned.as_events(), "removed unmanaged user zoë"])
    state = state_after(recorded(cluster(**DECLARED)), stdout={"etcd-declared": output})
    assert removals(state, cluster(**DECLARED)).finished == pruned
