"""Whether members may change their minor version, and whether a version may join."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NoReturn

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import NO_REMEDY, UP, Action, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import first_secure, is_older, minor_of, numbers
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.members import gate
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, minor_change

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.etcd_api.members import Alarm

_WITHOUT_NEW_ONE = Text(
    "delete this instance's {line}, run {pulumi:up} until all members run the same version, then"
    " add it again"
)


@dataclass(frozen=True)
class Survey:
    """The versions and health of all members; `error` says why they are unavailable."""

    members: tuple[ObservedMember, ...] = ()
    error: str = ""
    alarms: tuple[Alarm, ...] = ()
    """The raised alarms, for callers whose health checks do not report them."""

    @property
    def answering(self) -> list[ObservedMember]:
        """The members that report their version."""
        return [member for member in self.members if member.version]

    @property
    def broken_learners(self) -> list[str]:
        """`NAME at ADDRESS` for each learner that does not report its version."""
        return list_silent([member for member in self.members if not member.is_voter])

    @property
    def is_mixed(self) -> bool:
        """Whether a change of the minor version is half done."""
        return len(self.minors) > 1

    @property
    def minors(self) -> list[str]:
        """The minor versions in use, oldest first."""
        return sorted({minor_of(member.version) for member in self.answering}, key=numbers)


@dataclass(frozen=True)
class VersionChange:
    """A change of a member's minor version, planned or in progress."""

    name: str
    """The name of the member."""
    mine: str
    """The version to change from."""
    version: str
    """The version to change to."""
    survey: Survey = Survey()
    """The state of the members when they were last queried."""

    @property
    def begin(self) -> str:
        """The minor version to change from."""
        return minor_of(self.mine)

    @property
    def desired(self) -> str:
        """The minor version to change to."""
        return minor_of(self.version)

    @property
    def is_upgrade(self) -> bool:
        """Whether the new version is later."""
        return is_older(self.begin, self.desired)

    @property
    def has_begun(self) -> bool:
        """Whether any member already runs the new minor version."""
        return self.desired in self.survey.minors

    def refuse(self, reason: str, details: str = "") -> NoReturn:
        """Refuse the change before any member is changed. Raises Refusal."""
        refuse(
            f"{self.name} cannot change from etcd {self.mine} to {self.version}; no member was"
            " changed: " + reason,
            details,
        )


def follows(first: str, second: str) -> bool:
    """Return whether the second minor version directly follows the first."""
    before = numbers(first)
    return before != [] and numbers(second) == [*before[:-1], before[-1] + 1]


def is_change(mine: str, version: str) -> bool:
    """Return whether the change from `mine` to `version` changes the minor version."""
    return bool(minor_of(mine)) and minor_of(mine) != minor_of(version)


def _advise_intermediate_release(releases: str, example: str = "") -> Remedy:
    """Return the remedy to change to an intermediate release first.

    `releases` describes the suitable releases. `example` is one of them, or empty.
    """
    first = Text("set {etcd_version} to {releases} first", releases=releases)
    if not example:
        return by_hand(Action.DECIDE, first)
    return Remedy(
        "{first}, such as {example}, and run {up}; then repeat this edit",
        first=first,
        example=example,
        edit=Edit("etcd_version", example),
        up=UP,
    )


def skip_objection(begin: str, desired: str) -> MachineFinding | None:
    """Return why etcd cannot change between these minor versions directly; None if it can."""
    if follows(begin, desired) or follows(desired, begin):
        return None
    major, minor = numbers(begin)
    between = f"{major}.{minor + (1 if is_older(begin, desired) else -1)}"
    is_supported = {between, desired} <= minors.SUPPORTED.keys()
    return MachineFinding(
        Coded("minor-version-skipped", "etcd changes by one minor version at a time"),
        _advise_intermediate_release(
            f"a {between} release", first_secure(between) if is_supported else ""
        ),
    )


def survey_fault(survey: Survey, version: str = "") -> str:
    """Return why the members cannot change their version (to `version`, if given), or "".

    A change begins only if all voters answer. Once the change is half done, a voter that does not
    answer is no fault here, and the health check before each restart (`gate`) decides instead. That
    is safe, because the cluster keeps its version until that voter has changed too.
    """
    if survey.error:
        return survey.error
    is_half_done = survey.is_mixed or minor_of(version) in survey.minors
    for member in survey.members:
        if not member.version and member.is_voter and not is_half_done:
            return Coded(
                "voter-version-unknown",
                "{name} does not answer at {address}",
                name=member.name,
                address=member.address,
            )
    if fault := gate.alarm_fault(survey.alarms):
        return fault
    for member in survey.answering:
        if member.healthy:
            continue
        if "ALARM" in member.reason:
            return gate.describe_alarm(member.reason.replace("ALARM ", ""))
        if member.is_voter:
            return Coded(
                "voter-unhealthy",
                "{name} is unhealthy: {reason}",
                name=member.name,
                reason=member.reason,
            )
    return "" if survey.answering else Coded("no-member-version", "no member reports its version")


def objection(change: VersionChange) -> MachineFinding | None:
    """Return why healthy members must not make this change, or None if they may.

    The members must run the old or the new minor version, so an incomplete change can be finished
    or reverted, but no other change can start.
    """
    survey, desired = change.survey, change.desired
    if not survey.minors:
        return MachineFinding(
            Coded("versions-not-reported", "the members do not report their versions"), NO_REMEDY
        )
    if not set(survey.minors) <= {change.begin, desired}:
        running = " and ".join(survey.minors)
        releases = sorted((member.version for member in survey.answering), key=numbers)
        nearest = releases[-1 if change.is_upgrade else 0]
        return MachineFinding(
            Coded(
                "version-change-incomplete",
                "the members run etcd {running}, so an earlier version change is incomplete",
                running=running,
            ),
            _advise_intermediate_release("a release of one of these", nearest),
        )
    # Let a broken learner block only the start of a change. A change that has begun must remain
    # possible to finish or revert.
    if survey.broken_learners and not change.has_begun:
        broken = " ".join(survey.broken_learners)
        return MachineFinding(
            Coded(
                "version-change-learner-unreachable",
                "a learner does not answer: {broken}",
                broken=broken,
            ),
            by_hand(Action.OTHER, Text("delete its {line} from the {inventory} first")),
        )
    target = minors.SUPPORTED.get(desired)
    floor = target.upgrade_floor if target and change.is_upgrade else None
    for member in survey.answering:
        if floor and is_older(member.version, floor):
            return MachineFinding(
                Coded(
                    "below-upgrade-floor",
                    "{name} runs etcd {version}, but an upgrade to {desired} requires {floor} or"
                    " later",
                    name=member.name,
                    version=member.version,
                    desired=desired,
                    floor=floor,
                ),
                _advise_intermediate_release(
                    f"such a {change.begin} release",
                    max(floor, first_secure(minor_of(floor)), key=numbers),
                ),
            )
    return None


def data_fault(survey: Survey, desired: str) -> str:
    """Return why the members cannot run an older minor version yet, or "" if all data is ready."""
    fault = survey_fault(survey)
    if fault:
        return fault
    for member in survey.answering:
        if minor_of(member.cluster_version) != desired:
            return Coded(
                "cluster-version-not-lowered",
                "{name} reports cluster version {cluster_version}",
                name=member.name,
                cluster_version=member.cluster_version,
            )
        # Accept a missing storage version: 3.5 reports none, and 3.6 reports none for data in the
        # format of 3.5.
        if member.storage_version and not member.storage_version.startswith(f"{desired}."):
            return Coded(
                "storage-version-not-lowered",
                "{name} has data in the format of etcd {storage_version}",
                name=member.name,
                storage_version=member.storage_version,
            )
    return ""


def join_objection(
    name: str, version: str, voters: Sequence[ObservedMember], *, rejoins: bool = False
) -> str:
    """Return why a member with this version cannot join these voters, or "" if it can.

    A joining member receives the entries of the others, so etcd requires the same minor version.
    All voters are queried: during an incomplete version change, the member could match some of them
    but not the leader, and would never start.
    """
    known = [voter for voter in voters if voter.version]
    if not known:
        return Coded(
            "join-versions-unknown",
            "{name} was not added, because no voter reports its version: {voters}. Start the"
            " voters and run {pulumi:up} again",
            name=name,
            voters=" ".join(list_silent(voters)) or "there is none",
        )
    apart = [voter for voter in known if minor_of(voter.version) != minor_of(version)]
    if not apart:
        return ""
    change = minor_change(apart[-1].version, version)
    if rejoins:
        decision = table.decide_on_one_member(change, Operation.REJOIN)
    else:
        decision = table.decide_during(change, Operation.GROW)
    if not decision.is_refused:
        return ""
    return decision.append_rule(
        _other_minor(decision.rule, name, version, known, apart, rejoins=rejoins)
    )


def _other_minor(
    rule: str,
    name: str,
    version: str,
    known: Sequence[ObservedMember],
    apart: Sequence[ObservedMember],
    *,
    rejoins: bool,
) -> str:
    """Return the message of a refused join. `apart` are the voters with another minor version."""
    if len({minor_of(voter.version) for voter in known}) > 1:
        listed = ", ".join(
            f"{voter.name} {voter.version}" for voter in sorted(known, key=apart.__contains__)
        )
        return Coded(
            rule,
            "{name} would join with etcd {version}, but the members run different minor versions:"
            " {listed}; it was not added. Finish the version change first: {fix}",
            name=name,
            version=version,
            listed=listed,
            fix=advise_finishing_without(name) if rejoins else _WITHOUT_NEW_ONE,
        )
    there = apart[-1].version
    if rejoins:
        return Coded(
            rule,
            "{name} would join with etcd {version}, but the cluster runs {there}; it was not"
            " added. {fix}",
            name=name,
            version=version,
            there=there,
            fix=Remedy("Set {back} until it has rejoined", back=Edit("etcd_version", there)),
        )
    return Coded(
        rule,
        "{name} would join with etcd {version}, but the cluster runs {there}; it was not added."
        " Change the version and add members in separate updates: set {etcd_version} to {there},"
        " or delete this instance's {line} until the others run {version}",
        name=name,
        version=version,
        there=there,
    )


def restore_objection(name: str, mine: str, version: str) -> str:
    """Return why a member cannot restore a cluster that others then join, or "" if it can.

    The member starts the restored data with its installed version `mine`, but the others would join
    with `version`.
    """
    if not is_change(mine, version):
        return ""
    decision = table.decide_on_one_member(minor_change(mine, version), Operation.RESTORE)
    message = Coded(
        decision.rule,
        "{name} would restore with etcd {mine}, and the others could not join it with {version}."
        " {fix}",
        name=name,
        mine=mine,
        version=version,
        fix=Remedy(
            "Set {back} for the restore, or change the version first, without {etcd_restore}",
            back=Edit("etcd_version", mine),
        ),
    )
    return decision.append_rule(message) if decision.is_refused else ""


def advise_finishing_without(name: str) -> Text:
    """Return the remedy that finishes a half-done change without a member that lost its data.

    Such a member cannot restart, so it is marked as lost and added again.
    """
    return Remedy(
        "set {lost} on the {host} of {name} and run {up}; then add its machine again, with a new"
        " {etcd_seq}",
        lost=Edit("etcd_lost", True, name),
        name=name,
        up=UP,
    )


def list_silent(members: Sequence[ObservedMember]) -> list[str]:
    """Return `NAME at ADDRESS` for each member that does not report its version."""
    return [f"{member.name} at {member.address}" for member in members if not member.version]
