"""The removals of an update, and the refusals before it begins."""

import dataclasses
import json
import os
import sys
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from etcd_component.cli.main import main
from etcd_component.model import Cluster, resource_types
from etcd_component.plan.members.removals import refuse_unsafe
from etcd_component.preview.removals import announce_safeguards, describe_leaving
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.records.stack import StackRecord
from tests.unit.cli import stacks
from tests.unit.helpers.model.models import THREE, cluster_at, etcd, with_instance
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state import half_done
from tests.unit.helpers.state.exported import export, stack_of, state_after
from tests.unit.helpers.state.states import after_update_to

FIVE = THREE | {4: 13, 5: 14}


@pytest.fixture(scope="module")
def three() -> LastUpdate:
    return after_update_to(etcd(THREE))


@pytest.fixture(scope="module")
def five() -> LastUpdate:
    return after_update_to(etcd(FIVE))


class Removals(NamedTuple):
    refusals: tuple = ()
    leaving: tuple = ()
    safeguards: tuple = ()


def removals(previous: LastUpdate, clusters: list[Cluster]) -> Removals:
    return Removals(
        tuple(refuse_unsafe(stack_plan_of(previous, *clusters))),
        tuple(describe_leaving(stack_of(previous), stack_plan_of(previous, *clusters).clusters)),
        tuple(announce_safeguards(stack_plan_of(previous, *clusters).clusters)),
    )


def refusal_text(result: Removals) -> str:
    assert result.refusals
    return "\n".join(str(refusal) for refusal in result.refusals)


def test_an_update_without_removals_reports_none(three: LastUpdate) -> None:
    assert removals(three, [etcd(THREE)]) == Removals()
    assert removals(three, [etcd(FIVE)]) == Removals()
    assert removals(LastUpdate(), [etcd(THREE)]) == Removals()


# --- removals


def test_removed_members_are_reported_with_their_data(five: LastUpdate) -> None:
    result = removals(five, [etcd(THREE)])
    assert result.refusals == ()
    assert result.leaving == (
        (
            "etcd-4 (10.10.10.13) and etcd-5 (10.10.10.14) leave cluster etcd; their data in"
            " /data/etcd is deleted (etcd_rm_data)"
        ),
    )


def test_a_single_removed_member_is_reported_in_the_singular(three: LastUpdate) -> None:
    assert removals(three, [etcd({1: 10, 2: 11})]).leaving == (
        (
            "etcd-3 (10.10.10.12) leaves cluster etcd; its data in /data/etcd is deleted"
            " (etcd_rm_data)"
        ),
    )


def test_etcd_rm_data_of_the_last_update_applies_to_removed_members() -> None:
    kept = after_update_to(etcd({1: 10, 2: 11}, rm_data=False))
    result = removals(kept, [etcd({1: 10}, rm_data=True)])
    assert result.leaving == (
        (
            "etcd-2 (10.10.10.11) leaves cluster etcd; its data in /data/etcd is kept"
            " (etcd_rm_data: false)"
        ),
    )


def test_a_deleted_group_is_reported_as_a_destroyed_cluster(three: LastUpdate) -> None:
    both = after_update_to(etcd({1: 10}), cluster_at("prod", {1: 20}))
    assert removals(both, [etcd({1: 10})]).leaving == (
        (
            "cluster prod is destroyed: prod-1 (10.10.10.20) stops; its data in /data/etcd is"
            " deleted (etcd_rm_data);"
            " a final snapshot stays in /var/backups/etcd/final on each node, until you delete it"
        ),
    )
    assert tuple(describe_leaving(stack_of(three))) == (
        (
            "cluster etcd is destroyed: etcd-1 (10.10.10.10), etcd-2 (10.10.10.11) and etcd-3"
            " (10.10.10.12) stop; their data in /data/etcd is deleted (etcd_rm_data);"
            " a final snapshot stays in /var/backups/etcd/final on each node, until you delete it"
        ),
    )
    assert tuple(describe_leaving(StackRecord())) == ()


def test_different_data_directories_are_reported_with_their_nodes() -> None:
    model = etcd({1: 10, 2: 11})
    first, second = model.instances
    elsewhere = dataclasses.replace(first, data_dir="/srv/etcd")
    (result,) = describe_leaving(
        stack_of(after_update_to(dataclasses.replace(model, instances=(elsewhere, second))))
    )
    assert "their data in /srv/etcd on 10.10.10.10 and /data/etcd on 10.10.10.11 is del" in result


def test_a_lost_member_is_removed_from_the_state_only() -> None:
    model = etcd(THREE)
    *others, last = model.instances
    lost = dataclasses.replace(model, instances=(*others, dataclasses.replace(last, lost=True)))
    assert removals(after_update_to(lost), [etcd({1: 10, 2: 11, 4: 13})]).leaving == (
        (
            "etcd-3 (10.10.10.12) of cluster etcd, marked etcd_lost, is removed from the state"
            " only; nothing changes on its node"
        ),
    )


def test_an_instance_that_was_never_installed_is_not_reported() -> None:
    unreached = state_after(
        recorded(etcd(THREE)),
        without=lambda resource: (
            resource.name.startswith("etcd-3-") and not resource.name.endswith("-origin")
        ),
    )
    assert removals(unreached, [etcd({1: 10, 2: 11})]) == Removals()


# --- refusals: changed numbers


@pytest.mark.parametrize(
    ("members", "expected"),
    [
        ({1: 10, 2: 11, 4: 12}, {"10.10.10.12": ("etcd-3", "etcd-4")}),
        (
            {4: 10, 5: 11, 6: 12},
            {
                "10.10.10.10": ("etcd-1", "etcd-4"),
                "10.10.10.11": ("etcd-2", "etcd-5"),
                "10.10.10.12": ("etcd-3", "etcd-6"),
            },
        ),
        (
            {1: 10, 2: 12, 3: 11},
            {"10.10.10.11": ("etcd-2", "etcd-3"), "10.10.10.12": ("etcd-3", "etcd-2")},
        ),
        (
            {2: 10, 3: 11, 4: 12},
            {
                "10.10.10.10": ("etcd-1", "etcd-2"),
                "10.10.10.11": ("etcd-2", "etcd-3"),
                "10.10.10.12": ("etcd-3", "etcd-4"),
            },
        ),
        # The old number moves to another machine, or other members leave and join too.
        ({1: 10, 2: 11, 4: 12, 3: 13}, {"10.10.10.12": ("etcd-3", "etcd-4")}),
        ({1: 10, 4: 12, 5: 13}, {"10.10.10.12": ("etcd-3", "etcd-4")}),
    ],
    ids=["one", "all", "two swapped", "shifted", "moved and replaced", "amid others"],
)
def test_a_changed_number_of_a_member_is_refused(
    three: LastUpdate, members: dict[int, int], expected: dict[str, tuple[str, str]]
) -> None:
    result = removals(three, [etcd(members)])
    assert {refusal.place for refusal in result.refusals} == set(expected)
    for refusal in result.refusals:
        old, new = expected[refusal.place]
        assert f"this machine is {old}, a member of cluster etcd, and not {new}" in refusal.text
        assert f"restore etcd_seq: {old.removeprefix('etcd-')};" in refusal.remedy


def test_the_number_of_an_instance_that_never_joined_can_be_changed() -> None:
    first_run = state_after(recorded(etcd(THREE)), without="-3-member")
    result = removals(first_run, [etcd({1: 10, 2: 11, 4: 12})])
    assert result.refusals == ()


def test_a_refused_change_of_a_number_can_be_undone() -> None:
    def was_not_registered(resource: Any) -> bool:
        return resource.name.startswith("etcd-2-") and not resource.name.endswith("-origin")

    stale = state_after(recorded(etcd({1: 10, 2: 10})), without=was_not_registered)
    assert "etcd-2" in stack_of(stale).instances
    assert removals(stale, [etcd({1: 10})]) == Removals()


def test_the_machine_of_a_lost_member_can_get_a_new_number() -> None:
    model = etcd(THREE)
    *others, last = model.instances
    lost = dataclasses.replace(model, instances=(*others, dataclasses.replace(last, lost=True)))
    assert removals(after_update_to(lost), [etcd({1: 10, 2: 11, 4: 12})]).refusals == ()


def test_a_member_can_be_replaced_by_a_new_address_and_number(three: LastUpdate) -> None:
    result = removals(three, [etcd({1: 10, 2: 11, 4: 13})])
    assert result.refusals == ()
    assert "etcd-3 (10.10.10.12) leaves" in result.leaving[0]


# --- refusals: renamed clusters


@pytest.mark.parametrize("ports", [{}, {"client_port": 3379, "peer_port": 3380}])
def test_a_renamed_cluster_is_refused_whatever_its_ports(
    three: LastUpdate, ports: dict[str, int]
) -> None:
    renamed = cluster_at("prod", THREE)
    instances = tuple(dataclasses.replace(instance, **ports) for instance in renamed.instances)  # type: ignore[arg-type]
    result = removals(three, [dataclasses.replace(renamed, instances=instances)])
    message = refusal_text(result)
    assert len(result.refusals) == 1
    assert (
        "cluster etcd: missing from the inventory, which has a new cluster prod on its" in message
    )
    assert "10.10.10.10, 10.10.10.11 and 10.10.10.12" in message
    assert "a cluster cannot be renamed: restore etcd_cluster: etcd" in message
    # An inventory without a cluster is refused, so `pulumi up` cannot delete the last one.
    assert "delete etcd first with `pulumi destroy` before this edit, then add prod" in message


def test_a_renamed_cluster_beside_another_can_be_deleted_by_an_update() -> None:
    both = after_update_to(etcd({1: 10}), cluster_at("prod", {1: 20}))
    message = refusal_text(
        removals(both, [cluster_at("renamed", {1: 10}), cluster_at("prod", {1: 20})])
    )
    assert "delete etcd first with `pulumi up`, then add renamed" in message


def test_two_renamed_clusters_are_not_sent_to_a_destroy_of_both() -> None:
    both = after_update_to(etcd({1: 10}), cluster_at("prod", {1: 20}))
    result = removals(both, [cluster_at("first", {1: 10}), cluster_at("second", {1: 20})])
    assert len(result.refusals) == 2
    assert "pulumi destroy" not in refusal_text(result)


def test_one_shared_machine_identifies_a_renamed_cluster(three: LastUpdate) -> None:
    assert "cannot be renamed" in refusal_text(
        removals(three, [cluster_at("prod", {7: 12, 8: 13, 9: 14})])
    )


def test_a_new_cluster_on_other_machines_can_replace_a_cluster(
    three: LastUpdate,
) -> None:
    result = removals(three, [cluster_at("prod", {1: 20, 2: 21, 3: 22})])
    assert result.refusals == ()
    assert "cluster etcd is destroyed" in result.leaving[0]


def test_a_cluster_without_members_yet_can_be_renamed() -> None:
    first_run = state_after(recorded(etcd(THREE)), without="-member")
    assert removals(first_run, [cluster_at("prod", THREE)]).refusals == ()


def test_moving_a_machine_to_another_cluster_in_one_update_is_refused() -> None:
    both = after_update_to(etcd({1: 10, 2: 11}), cluster_at("prod", {1: 20}))
    larger = cluster_at("prod", {1: 20, 2: 11})
    message = refusal_text(removals(both, [etcd({1: 10}), larger]))
    assert "10.10.10.11: according to the state, this machine is etcd-2, a member" in message
    assert "cannot become prod-2 of cluster prod in one update" in message
    assert "the state, this machine is etcd-2" in refusal_text(removals(both, [larger]))


def test_two_clusters_may_share_machines() -> None:
    first, second = etcd({1: 10}), cluster_at("prod", {1: 10})
    assert removals(after_update_to(first), [first, second]) == Removals()
    result = removals(after_update_to(first, second), [second])
    assert result.refusals == ()
    assert "cluster etcd is destroyed" in result.leaving[0]


# --- the safeguard


def test_the_safeguard_is_reported_when_it_is_turned_on() -> None:
    guarded = etcd(THREE, safeguard=True)
    (sentence,) = removals(LastUpdate(), [guarded]).safeguards
    assert sentence == (
        "cluster etcd: etcd_safeguard is on; neither a live member nor the cluster can be removed"
        " after this update"
    )
    assert removals(after_update_to(guarded), [guarded]).safeguards == ()
    assert removals(after_update_to(guarded), [etcd(THREE)]).safeguards == ()


@pytest.mark.parametrize("safeguard", [True, False])
def test_the_safeguard_of_the_last_update_blocks_removals(
    safeguard: bool,
) -> None:
    guarded = after_update_to(etcd(THREE, safeguard=True))
    result = removals(guarded, [etcd({1: 10, 2: 11}, safeguard=safeguard)])
    message = refusal_text(result)
    assert (
        "cluster etcd: etcd-3 is missing from the inventory, but protected by etcd_safeguard"
        in message
    )
    assert "first set etcd_safeguard: false and run `pulumi up`" in message
    without_etcd = removals(guarded, [cluster_at("prod", {1: 20, 2: 21, 3: 22})])
    assert (
        "cluster etcd: the cluster is missing from the inventory, but protected by etcd_safeguard"
        in refusal_text(without_etcd)
    )


def test_a_renamed_protected_cluster_is_refused_once() -> None:
    result = removals(after_update_to(etcd(THREE, safeguard=True)), [cluster_at("prod", THREE)])
    assert len(result.refusals) == 1
    assert "cannot be renamed" in refusal_text(result)


def test_a_lost_machine_is_not_protected() -> None:
    model = etcd({1: 10, 2: 11}, safeguard=True)
    first, second = model.instances
    lost = dataclasses.replace(model, instances=(first, dataclasses.replace(second, lost=True)))
    result = removals(after_update_to(lost), [etcd({1: 10, 3: 12}, safeguard=True)])
    assert result.refusals == ()


def test_the_safeguard_does_not_name_a_lost_member_that_is_still_protected():
    """An update that is interrupted records etcd_lost before it lifts the member's protection."""
    state = export(recorded(etcd(THREE, safeguard=True)))
    for resource in state["deployment"]["resources"]:
        if resource["urn"].endswith(f"{resource_types.INSTANCE}::etcd-3"):
            resource["retainOnDelete"] = True
    message = refusal_text(removals(parse(state), [etcd({1: 10}, safeguard=True)]))
    assert "etcd-2 is missing from the inventory, but protected" in message
    assert "etcd-3" not in message


def test_a_lost_member_stays_declared_while_pulumi_would_refuse_to_delete_it():
    model = etcd(THREE, safeguard=True)
    before, lost = half_done.exported(model), with_instance(model, 3, lost=True)
    state = parse(half_done.begun(before, half_done.exported(lost, before)))
    (refusal,) = removals(state, [etcd({1: 10, 2: 11}, safeguard=True)]).refusals
    assert str(refusal) == (
        "cluster etcd: etcd-3 is missing from the inventory, but etcd_safeguard protects it until"
        " the update with etcd_lost: true has finished; undo this edit, run `pulumi up`, and then"
        " repeat it"
    )
    assert removals(state, [lost]).refusals == ()


# --- without a state


# --- the command `removal`


def test_the_removals_of_a_destroy_are_printed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr(sys, "argv", ["etcd_component", "removal", "prod"])
    program = tmp_path / "pulumi"
    (tmp_path / "export").write_text(json.dumps(stacks.state_of(recorded(etcd({1: 10})))))
    program.write_text(
        f"#!/bin/sh\ncase $* in *show-secrets*) exit 1;; esac\ncat {tmp_path}/export\n"
    )
    program.chmod(0o755)
    assert main() == 0
    assert capsys.readouterr().out == (
        "cluster etcd is destroyed: etcd-1 (10.10.10.10) stops; its data in /data/etcd is deleted"
        " (etcd_rm_data); a final snapshot stays in /var/backups/etcd/final on each node, until you"
        " delete it\n"
    )
    program.write_text("#!/bin/sh\necho 'error: no stack' >&2\nexit 255\n")
    assert main() == 1
    assert "removal: cannot read the state of the stack prod: no stack" in (capsys.readouterr().err)
