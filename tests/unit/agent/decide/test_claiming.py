"""Which stack and instance a machine belongs to, and which commands may change it."""

from __future__ import annotations

import pytest

from etcd_component.advice.remedy import UP, Action, Command, Edit, EditKind, steps
from etcd_component.agent.decide.claiming import (
    Held,
    MachineUse,
    authorization,
    data_conflicts,
    decide_use,
    foreign_data_finding,
    port_conflicts,
)
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.operations.verdict import LeaveAlone, Proceed, RefuseVerdict, Verdict
from tests.unit.agent.claims import HERE, MINE, OTHER
from tests.unit.helpers.codes import Code

LOST = Held("etcd", "etcd-1")
"""The claim is missing, but the configuration exists."""
NOTHING = Held("etcd")

DESCRIBED = [
    (NOTHING, MINE, "holds no instance of cluster etcd"),
    (LOST, MINE, "holds etcd-1 of cluster etcd, which no stack has claimed"),
    (HERE, OTHER, "holds etcd-1 of another stack's cluster etcd"),
    (HERE, MINE, "holds etcd-1 of cluster etcd"),
    (HERE, "", "holds etcd-1 of cluster etcd"),
]


@pytest.mark.parametrize(("installed", "owner", "description"), DESCRIBED)
def test_installed_instance_and_its_stack_are_described(
    installed: Held, owner: str, description: str
) -> None:
    assert installed.describe(owner) == description


def verdict(installed: Held, instance: str, owner: str, **more: bool) -> Verdict:
    return authorization(installed, instance, owner, **{"removes": False, **more})


PROCEEDS = [
    (HERE, "etcd-1", MINE),
    # The command is for a user of the cluster, not for an instance.
    (HERE, "", MINE),
    # Commands typed by people have no owner.
    (HERE, "etcd-1", ""),
    (HERE, "", ""),
    (NOTHING, "", ""),
    (LOST, "etcd-1", ""),
]


@pytest.mark.parametrize(("installed", "instance", "owner"), PROCEEDS)
@pytest.mark.parametrize("removes", [True, False])
def test_command_for_the_installed_instance_proceeds(
    installed: Held, instance: str, owner: str, *, removes: bool
) -> None:
    assert verdict(installed, instance, owner, removes=removes) == Proceed()


STATUS, REPAIR = [Command("etcd-cluster status")], [Edit("etcd_repair", EditKind.RAISE), UP]
REFUSED = [
    (HERE, "etcd-9", MINE, [Action.DECIDE]),
    (HERE, "etcd-9", "", [Action.DECIDE]),
    (HERE, "etcd-1", OTHER, [Action.OTHER]),
    (HERE, "", OTHER, [Action.OTHER]),
    (LOST, "etcd-1", MINE, REPAIR),
    (LOST, "", MINE, REPAIR),
    (NOTHING, "etcd-1", MINE, STATUS),
    (NOTHING, "etcd-1", "", STATUS),
]


@pytest.mark.parametrize(("installed", "instance", "owner", "fix"), REFUSED)
def test_change_of_another_instance_is_refused_with_a_fix(
    installed: Held, instance: str, owner: str, fix: list[object]
) -> None:
    result = verdict(installed, instance, owner)
    assert isinstance(result, RefuseVerdict)
    wanted = instance or "one of this stack"
    assert result == Code("wrong-instance", described=installed.describe(owner), instance=wanted)
    assert [getattr(step, "action", step) for step in steps(result.reason)] == fix


@pytest.mark.parametrize(
    ("installed", "instance", "owner", "problem", "fix"),
    [
        (HERE, "etcd-9", MINE, "holds etcd-1 of cluster etcd, not etcd-9", "restore etcd_seq"),
        (HERE, "etcd-1", OTHER, "not etcd-1", "use the stack that"),
        (LOST, "etcd-1", MINE, "not etcd-1", "etcd_repair on the host of etcd-1"),
        (LOST, "", MINE, "not one of this stack", "raise etcd_repair on its host"),
        (NOTHING, "etcd-1", MINE, "not etcd-1", "`etcd-cluster status`"),
    ],
)
def test_words_of_that_refusal_with_each_fix(
    installed: Held, instance: str, owner: str, problem: str, fix: str
) -> None:
    reason = verdict(installed, instance, owner).reason
    assert fix in reason.partition(f"{problem}; no changes were made. Fix: ")[2]


@pytest.mark.parametrize(
    ("installed", "instance", "owner", "reason"),
    [
        (
            HERE,
            "etcd-9",
            MINE,
            Code("instance-not-here").worded(
                "etcd-9 is not on this machine, which holds etcd-1 of cluster etcd. Nothing was"
                " removed"
            ),
        ),
        (HERE, "etcd-1", OTHER, Code("instance-not-here", described=HERE.describe(OTHER))),
        (HERE, "", OTHER, Code("instance-not-here", instance="etcd")),
        (LOST, "etcd-1", MINE, Code("instance-not-here", described=LOST.describe(MINE))),
        (NOTHING, "etcd-1", MINE, Code("instance-not-here", described=NOTHING.describe(MINE))),
    ],
)
def test_removal_of_another_instance_changes_nothing(
    installed: Held, instance: str, owner: str, reason: Code
) -> None:
    result = verdict(installed, instance, owner, removes=True)
    assert isinstance(result, LeaveAlone)
    assert result == reason


def test_manual_removal_of_another_instance_is_refused() -> None:
    result = verdict(HERE, "etcd-9", "", removes=True)
    assert isinstance(result, RefuseVerdict)
    assert result == Code("wrong-instance")


def test_interrupted_uninstall_finishes_only_on_a_machine_without_instance() -> None:
    assert verdict(NOTHING, "etcd-1", MINE, removes=True, may_finish=True) == Proceed()
    for installed in (HERE, LOST):
        result = verdict(installed, "etcd-9", MINE, removes=True, may_finish=True)
        assert isinstance(result, LeaveAlone)


# ---- claiming


@pytest.mark.parametrize(
    "occupant",
    [MachineUse.NEVER_JOINED, MachineUse.REMOVED, MachineUse.TAKES_PART, MachineUse.UNKNOWN],
)
def test_empty_machine_is_free_and_the_same_instance_is_recognized(occupant: MachineUse) -> None:
    for owner in (MINE, ""):
        assert decide_use(NOTHING, "etcd-1", owner, occupant) == MachineUse.FREE
        assert decide_use(HERE, "etcd-1", owner, occupant) == MachineUse.OURS
        assert decide_use(LOST, "etcd-1", owner, occupant) == MachineUse.OURS


@pytest.mark.parametrize("name", ["etcd-1", "etcd-2"])
@pytest.mark.parametrize(
    "occupant",
    [MachineUse.NEVER_JOINED, MachineUse.REMOVED, MachineUse.TAKES_PART, MachineUse.UNKNOWN],
)
def test_machine_of_another_stack_is_occupied(name: str, occupant: MachineUse) -> None:
    result = decide_use(HERE, name, OTHER, occupant)
    assert isinstance(result, MachineFinding)
    assert result == Code("state-is-lost", name="etcd-1").worded(
        "etcd-1 belongs to another stack (or the state of this one was lost)"
    )
    assert "uninstall --cluster etcd --name etcd-1 --remove-data --yes`" in result.fix


@pytest.mark.parametrize("installed", [HERE, LOST])
def test_machine_of_an_unused_or_removed_instance_is_free(installed: Held) -> None:
    assert decide_use(installed, "etcd-2", MINE, MachineUse.NEVER_JOINED) == MachineUse.NEVER_JOINED
    assert decide_use(installed, "etcd-2", MINE, MachineUse.REMOVED) == MachineUse.REMOVED


@pytest.mark.parametrize(
    ("owner", "occupant", "uninstalls"),
    [
        (MINE, MachineUse.TAKES_PART, False),
        (MINE, MachineUse.UNKNOWN, True),
        ("", MachineUse.NEVER_JOINED, True),
        ("", MachineUse.REMOVED, True),
        ("", MachineUse.TAKES_PART, False),
    ],
)
def test_machine_of_a_possible_member_is_occupied(
    owner: str, occupant: MachineUse, *, uninstalls: bool
) -> None:
    result = decide_use(HERE, "etcd-2", owner, occupant)
    assert isinstance(result, MachineFinding)
    assert result == Code("machine-occupied").worded(
        "this machine holds etcd-1 of cluster etcd, not etcd-2"
    )
    assert result.fix.startswith("restore etcd_seq on its host; to replace etcd-1, ")
    # An active member must leave the cluster first, so no uninstall is suggested.
    assert ("uninstall" in result.fix) == uninstalls


# ---- other clusters and foreign data

NEIGHBOUR = "other-1 of cluster other"


@pytest.mark.parametrize(
    ("ports", "real", "problems"),
    [
        ((2579, 2580), "/srv/etcd", []),
        ((2579, 2580), "/data/etcd2", []),
        (
            (2379, 2580),
            "/srv/etcd",
            [
                Code("port-claimed").worded(
                    "the port 2379 is claimed by other-1 of cluster other on this machine"
                )
            ],
        ),
        (
            (2480, 2379),
            "/srv/etcd",
            [Code("port-claimed", port=2379), Code("port-claimed", port=2480)],
        ),
        (
            (2579, 2580),
            "/data/etcd",
            [
                Code("data-directory-shared").worded(
                    "the data directory of other-1 of cluster other is /data/etcd, which cannot be"
                    " shared with /given"
                )
            ],
        ),
        ((2579, 2580), "/data/etcd/sub", [Code("data-directory-shared")]),
        ((2579, 2580), "/data", [Code("data-directory-shared")]),
    ],
)
def test_ports_and_data_directory_of_another_cluster_are_conflicts(
    ports: tuple[int, int], real: str, problems: list[Code]
) -> None:
    result = port_conflicts(NEIGHBOUR, (2379, 2480), ports)
    result += data_conflicts(NEIGHBOUR, "/data/etcd", "/given", real)
    assert result == problems


def test_claim_without_a_data_directory_conflicts_with_none() -> None:
    assert [*data_conflicts(NEIGHBOUR, "", "/data", "/data")] == []


DATA_OWNER = {"cluster": "etcd", "name": "etcd-3", "owner": MINE}
WHOSE = "etcd-3 of cluster etcd"


def data_of(whose: str) -> Code:
    return Code("data-of-another-instance", directory="/r", whose=whose)


@pytest.mark.parametrize(
    ("record", "has_member", "owner", "problem"),
    [
        (
            {},
            True,
            MINE,
            Code("data-directory-not-empty").worded(
                "/r is not empty and does not belong to this instance"
            ),
        ),
        (DATA_OWNER, False, MINE, Code("data-directory-not-empty", directory="/r")),
        (DATA_OWNER, True, MINE, data_of(WHOSE).worded(f"/r holds the data of {WHOSE}")),
        (DATA_OWNER, True, "", data_of(WHOSE)),
        (DATA_OWNER, True, OTHER, data_of(f"{WHOSE} of another stack (or one that was destroyed)")),
        (
            {**DATA_OWNER, "left": "2026-01-01"},
            True,
            MINE,
            data_of(f"{WHOSE}, which has left the cluster"),
        ),
    ],
)
def test_foreign_data_are_reported_with_their_instance(
    record: dict[str, str], problem: Code, owner: str, *, has_member: bool
) -> None:
    result = foreign_data_finding(record, has_member=has_member, real="/r", owner=owner)
    assert result == problem
