"""Which changes of the minor version are allowed, and which versions may join a cluster."""

from __future__ import annotations

import pytest

from etcd_component.etcd_api.versions import first_secure, is_older, minor_of
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.finding import format_sentences
from etcd_component.shared.members.version import (
    Survey,
    VersionChange,
    data_fault,
    follows,
    is_change,
    join_objection,
    list_silent,
    objection,
    skip_objection,
    survey_fault,
)
from etcd_component.shared.observation.member import ObservedMember
from tests.unit.helpers.codes import Code
from tests.unit.shared.members.views import surveyed, voter


def survey(*members: ObservedMember) -> Survey:
    return Survey(members)


def change(current: str, version: str, *members: ObservedMember) -> VersionChange:
    return VersionChange("etcd-1", current, version, survey(*members))


# ---- version numbers


@pytest.mark.parametrize(
    ("version", "minor"),
    [
        ("3.6.16", "3.6"),
        ("3.10.0", "3.10"),
        ("3.7.0-rc.1", "3.7"),
        ("none", ""),
        ("", ""),
        ("3", ""),
        ("3.6", ""),
    ],
)
def test_minor_version_is_parsed(version: str, minor: str) -> None:
    assert minor_of(version) == minor


def test_versions_are_compared_numerically() -> None:
    assert is_older("3.6.9", "3.6.16")
    assert not is_older("3.6.16", "3.6.9")
    assert not is_older("3.6.16", "3.6.16")
    assert is_older("3.9", "3.10")
    assert not is_older("3.10", "3.9")


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("3.6", "3.7", True),
        ("3.9", "3.10", True),
        ("3.7", "3.6", False),
        ("3.6", "3.6", False),
        ("3.6", "3.8", False),
        ("3.6", "4.7", False),
        ("", "3.7", False),
        ("3.6", "", False),
    ],
)
def test_next_minor_version_is_recognized(first: str, second: str, expected: bool) -> None:
    assert follows(first, second) is expected


def test_version_change_requires_a_different_minor_version() -> None:
    assert is_change("3.6.16", "3.7.3")
    assert is_change("3.7.3", "3.6.16")
    assert not is_change("3.6.15", "3.6.16")
    # The current version is unknown.
    assert not is_change("none", "3.7.3")


@pytest.mark.parametrize(
    ("begin", "desired", "step"),
    [
        ("3.6", "3.7", ""),
        ("3.7", "3.6", ""),
        ("3.6", "3.8", "3.7"),
        ("3.6", "4.0", "3.7"),
        ("3.6", "3.4", "3.5"),
        ("3.10", "3.8", "3.9"),
    ],
)
def test_skipping_a_minor_version_is_refused(begin: str, desired: str, step: str) -> None:
    output = format_sentences(skip_objection(begin, desired))
    words = (
        f"etcd changes by one minor version at a time. Set etcd_version to a {step} release first"
    )
    assert output == (Code("minor-version-skipped").worded(words) if step else "")


def test_change_knows_its_direction_and_whether_it_started() -> None:
    upgrade, downgrade = (
        change("3.6.16", "3.7.3", surveyed(1)),
        change("3.7.3", "3.6.16", surveyed(1)),
    )
    assert (upgrade.begin, upgrade.desired, upgrade.is_upgrade, upgrade.has_begun) == (
        "3.6",
        "3.7",
        True,
        False,
    )
    assert (downgrade.begin, downgrade.desired, downgrade.is_upgrade, downgrade.has_begun) == (
        "3.7",
        "3.6",
        False,
        True,
    )
    with pytest.raises(Refusal) as refused:
        upgrade.refuse("because")
    assert str(refused.value) == (
        "etcd-1 cannot change from etcd 3.6.16 to 3.7.3; no member was changed: because"
    )


# ---- the survey


@pytest.mark.parametrize(
    ("members", "expected"),
    [
        ((surveyed(1), surveyed(2)), ""),
        ((), Code("no-member-version").worded("no member reports its version")),
        (
            (surveyed(1), surveyed(2, "")),
            Code("voter-version-unknown").worded("etcd-2 does not answer at https://10.0.0.2:2380"),
        ),
        # A learner need not answer, but one member must.
        ((surveyed(1), surveyed(2, "", voter=False)), ""),
        ((surveyed(2, "", voter=False),), Code("no-member-version")),
        (
            (surveyed(1), surveyed(2, healthy=False, reason="RAFT NO LEADER")),
            Code("voter-unhealthy").worded("etcd-2 is unhealthy: RAFT NO LEADER"),
        ),
        ((surveyed(1), surveyed(2, healthy=False, reason="RAFT NO LEADER", voter=False)), ""),
        # Once the change is half done, the gate rules on a voter that is away.
        ((surveyed(1), surveyed(2, ""), surveyed(3, "3.7.3")), ""),
        (
            (surveyed(1), surveyed(2, healthy=False, reason="ALARM CORRUPT", voter=False)),
            Code("alarm-raised", kind="CORRUPT"),
        ),
        ((surveyed(1, healthy=False),), Code("voter-unhealthy", name="etcd-1", reason="")),
    ],
)
def test_survey_requires_all_voters_to_answer_and_be_healthy(
    members: tuple[ObservedMember, ...], expected: Code | str
) -> None:
    assert survey_fault(survey(*members)) == expected


@pytest.mark.parametrize("first", ["3.6.16", "3.7.3"])
def test_a_voter_that_is_down_can_be_cured_once_the_change_has_begun(first: str) -> None:
    half = survey(surveyed(1, first), surveyed(2, ""), surveyed(3, "3.7.3"))
    assert survey_fault(half, "3.7.3") == ""
    assert format_sentences(objection(VersionChange("etcd-2", "3.6.16", "3.7.3", half))) == ""


def test_no_change_begins_while_a_voter_is_down() -> None:
    before = survey(surveyed(1), surveyed(2, ""), surveyed(3))
    assert survey_fault(before, "3.7.3") == Code("voter-version-unknown", name="etcd-2")


def test_survey_without_members_is_a_fault() -> None:
    assert survey_fault(Survey(error="no member answers")) == "no member answers"
    assert survey_fault(Survey()) == Code("no-member-version")


def test_survey_lists_minor_versions_and_broken_learners() -> None:
    assert survey(
        surveyed(1, "3.10.0"), surveyed(2, "3.9.9"), surveyed(3, "3.9.1"), surveyed(4, "")
    ).minors == [
        "3.9",
        "3.10",
    ]
    assert survey(surveyed(1), surveyed(2, "", voter=False), surveyed(3, "")).broken_learners == [
        "etcd-2 at https://10.0.0.2:2380"
    ]


# ---- when a change is refused


def test_upgrade_of_healthy_voters_is_allowed() -> None:
    assert (
        format_sentences(
            objection(change("3.6.16", "3.7.3", surveyed(1), surveyed(2), surveyed(3)))
        )
        == ""
    )


def test_downgrade_is_allowed_from_any_patch_release() -> None:
    assert (
        format_sentences(
            objection(change("3.7.3", "3.6.1", surveyed(1, "3.7.0"), surveyed(2, "3.7.3")))
        )
        == ""
    )


def test_upgrade_is_refused_if_no_member_reports_its_version() -> None:
    assert format_sentences(objection(change("3.6.16", "3.7.3"))) == Code(
        "versions-not-reported"
    ).worded("the members do not report their versions")


@pytest.mark.parametrize(
    ("current", "version", "runs"),
    [
        ("3.6.16", "3.5.35", ("3.6.16", "3.7.3")),
        ("3.7.3", "3.8.0", ("3.6.16", "3.7.3")),
        ("3.6.16", "3.7.3", ("3.6.16", "3.5.35")),
    ],
)
def test_incomplete_version_change_must_be_finished_first(
    current: str, version: str, runs: tuple[str, str]
) -> None:
    minors = " and ".join(sorted(minor_of(run) for run in runs))
    output = format_sentences(
        objection(change(current, version, surveyed(1, runs[0]), surveyed(2, runs[1])))
    )
    assert output == Code("version-change-incomplete").worded(
        f"the members run etcd {minors}, so an earlier version change is incomplete. Set"
        f" etcd_version to a release of one of these first, such as {current}, and run `pulumi up`;"
        " then repeat this edit"
    )


def test_incomplete_version_change_may_continue_or_be_reverted() -> None:
    mixed = surveyed(1, "3.7.3"), surveyed(2, "3.6.16")
    assert format_sentences(objection(change("3.6.16", "3.7.3", *mixed))) == ""
    assert format_sentences(objection(change("3.7.3", "3.6.16", *mixed))) == ""


@pytest.mark.parametrize(("desired", "floor"), [("3.6", "3.5.32"), ("3.7", "3.6.11")])
def test_upgrade_requires_a_minimum_patch_release(desired: str, floor: str) -> None:
    version = f"{desired}.0"
    minor, _, patch = floor.rpartition(".")
    below = f"{minor}.{int(patch) - 1}"
    assert (
        format_sentences(objection(change(floor, version, surveyed(1, floor), surveyed(2, floor))))
        == ""
    )
    assert format_sentences(
        objection(change(floor, version, surveyed(1, floor), surveyed(2, below)))
    ) == Code("below-upgrade-floor").worded(
        f"etcd-2 runs etcd {below}, but an upgrade to {desired} requires {floor} or later. Set"
        f" etcd_version to such a {minor} release first, such as {first_secure(minor)}, and run"
        " `pulumi up`; then repeat this edit"
    )


def test_only_a_broken_learner_blocks_a_version_change_until_it_has_started() -> None:
    learner, broken = surveyed(2, voter=False), surveyed(2, "", voter=False)
    assert objection(change("3.6.16", "3.7.3", surveyed(1), learner)) is None
    assert format_sentences(objection(change("3.6.16", "3.7.3", surveyed(1), broken))) == Code(
        "version-change-learner-unreachable"
    ).worded(
        "a learner does not answer: etcd-2 at https://10.0.0.2:2380. Delete its line"
        " from the inventory first"
    )
    for other in (learner, broken):
        started = change("3.6.16", "3.7.3", surveyed(1), other, surveyed(3, "3.7.3"))
        assert format_sentences(objection(started)) == ""


# ---- data format before a downgrade


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        (surveyed(2, "3.7.3", cluster="3.6.0", storage="3.6.0"), ""),
        # etcd 3.5 reports no storage version, and 3.6 reports none for the format of 3.5.
        (surveyed(2, "3.7.3", cluster="3.6.0"), ""),
        (
            surveyed(2, "3.7.3", cluster="3.7.0", storage="3.6.0"),
            Code("cluster-version-not-lowered").worded("etcd-2 reports cluster version 3.7.0"),
        ),
        (
            surveyed(2, "3.7.3", cluster="3.6.0", storage="3.7.0"),
            Code("storage-version-not-lowered").worded(
                "etcd-2 has data in the format of etcd 3.7.0"
            ),
        ),
        (
            surveyed(2, "3.7.3", cluster="3.6.0", storage="3.60.0"),
            Code("storage-version-not-lowered", name="etcd-2", storage_version="3.60.0"),
        ),
        (
            surveyed(2, ""),
            Code("voter-version-unknown", name="etcd-2", address="https://10.0.0.2:2380"),
        ),
    ],
)
def test_downgrade_requires_older_data_format_on_all_members(
    second: ObservedMember, expected: Code | str
) -> None:
    first = surveyed(1, "3.7.3", cluster="3.6.0", storage="3.6.0")
    assert data_fault(survey(first, second), "3.6") == expected


def test_data_format_without_members_is_a_fault() -> None:
    assert data_fault(Survey(), "3.6") == Code("no-member-version")


# ---- joining


def test_member_joins_voters_of_the_same_minor_version() -> None:
    assert join_objection("etcd-4", "3.6.16", [voter(1, "3.6.11"), voter(2, "")]) == ""
    assert list_silent([voter(1, "3.6.11"), voter(2, "")]) == ["etcd-2 at https://10.0.0.2:2380"]


def test_join_with_another_minor_version_is_refused() -> None:
    output = join_objection("etcd-4", "3.7.3", [voter(1, "3.6.16"), voter(2, "3.6.16")])
    assert output.startswith(
        "etcd-4 would join with etcd 3.7.3, but the cluster runs 3.6.16; it was not added."
    )
    assert output == Code("join-during-upgrade").saying("set etcd_version to 3.6.16")


@pytest.mark.parametrize(
    ("version", "runs", "listed"),
    [
        ("3.7.3", ("3.6.16", "3.7.3"), "etcd-2 3.7.3, etcd-1 3.6.16"),
        ("3.6.16", ("3.6.16", "3.7.3"), "etcd-1 3.6.16, etcd-2 3.7.3"),
        ("3.5.35", ("3.6.16", "3.7.3"), "etcd-1 3.6.16, etcd-2 3.7.3"),
    ],
)
def test_join_is_refused_during_a_version_change(
    version: str, runs: tuple[str, str], listed: str
) -> None:
    output = join_objection("etcd-4", version, [voter(1, runs[0]), voter(2, runs[1])])
    assert output.startswith(
        f"etcd-4 would join with etcd {version}, but the members run different minor versions:"
        f" {listed}; it was not added."
    )


@pytest.mark.parametrize("voters", [[], [voter(1, ""), voter(2, "")]])
def test_join_is_refused_if_no_voter_reports_its_version(voters: list[ObservedMember]) -> None:
    output = join_objection("etcd-4", "3.6.16", voters)
    listed = "etcd-1 at https://10.0.0.1:2380 etcd-2 at https://10.0.0.2:2380"
    assert output == Code("join-versions-unknown").worded(
        "etcd-4 was not added, because no voter reports its version:"
        f" {listed if voters else 'there is none'}. Start the voters and run `pulumi up` again"
    )
