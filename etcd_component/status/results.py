"""What was observed of a cluster, and the report about it: data types only."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntEnum, StrEnum

from etcd_component.advice.remedy import NO_REMEDY, UP, Action, Edit, Manual, Remedy, Step
from etcd_component.advice.text import Text
from etcd_component.etcd_api.members import Alarm
from etcd_component.model import quorum
from etcd_component.shared.diagnosis.finding_type import FindingType
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.configuration import quota_in
from etcd_component.shared.members.sides import Side
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation, Situation, Trouble
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, BackupFacts, Facts, FormerMember
from etcd_component.ssh.failures import Failure
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.collect.members import ClusterStatus


class ExitStatus(IntEnum):
    """The exit status of the action `status`."""

    HEALTHY = 0
    FINDINGS = 1
    NO_QUORUM = 2
    UNREADABLE = 3


class RemedyKind(StrEnum):
    """What the steps of a remedy amount to: the key `remedy` of `status --json`."""

    REPAIR = "repair"
    """Raise `etcd_repair` on the host and run `pulumi up`."""
    REJOIN = "rejoin"
    """Raise `etcd_rejoin` on the host and run `pulumi up`."""
    UP = "up"
    """Run `pulumi up`."""
    MANUAL = "manual"
    """Do what the message says."""


_COUNTERS = {"etcd_repair": RemedyKind.REPAIR, "etcd_rejoin": RemedyKind.REJOIN}
RUN_UPDATE = Remedy("", up=UP)
"""It has no words, because the closing line of the report names it."""


@dataclass(frozen=True, slots=True)
class Finding:
    """A health problem, or drift from the stack."""

    type: FindingType
    problem: str
    remedy: Remedy = NO_REMEDY
    """It is apart from the problem, because a situation may not admit it."""
    member: str = ""
    """Empty for a finding about the cluster."""
    diff: tuple[str, ...] = ()
    """Lines of a file: `-` as in the stack, `+` as on the node."""
    note: bool = False
    """Whether it is information only, and no problem."""
    alternative: Remedy = NO_REMEDY
    """This remedy ends a half-done operation in the other direction."""
    separator: str = "; "
    """What stands between the problem and the words of the remedy."""
    explains: tuple[str, ...] = ()
    """Of a cause: the members that it ails. Their symptoms get no remedy of their own."""
    trouble: Trouble | None = None
    """Of a cause: what it means for the table, which rules on all other remedies."""
    is_held_back: bool = False
    """Whether the table has replaced its remedy by one that clears the way for it."""

    @property
    def key(self) -> str:
        """Programs know the finding by this name. Our own code reads `type` instead."""
        return self.type.key

    @property
    def is_cause(self) -> bool:
        """Whether it is a fault of a machine or the network, from which other findings follow."""
        return bool(self.explains or self.trouble) and not self.note

    @property
    def message(self) -> str:
        """The problem, and what to do."""
        words = self.remedy.otherwise(self.alternative)
        return self.problem + self.separator + words if words else self.problem

    @property
    def steps(self) -> tuple[Step, ...]:
        """What fixes it, in order; empty if that needs a decision, or another finding says it."""
        return self.remedy.definite_steps

    @property
    def own_steps(self) -> tuple[Step, ...]:
        """With where to look and what to decide; empty if another finding comes first."""
        steps = self.remedy.steps
        refers = any(isinstance(step, Manual) and step.action is Action.REFER for step in steps)
        return () if refers else steps

    @property
    def kind(self) -> RemedyKind:
        """Whether an update fixes it, alone or with a raised counter."""
        match () if self.remedy.is_partial else self.steps:
            case (only,) if only == UP:
                return RemedyKind.UP
            case (Edit(parameter), then) if then == UP:
                return _COUNTERS.get(parameter, RemedyKind.MANUAL)
        return RemedyKind.MANUAL

    @property
    def line(self) -> str:
        """The message after the name of its member."""
        if not self.member:
            return self.message
        return Text("{member}: {message}", member=self.member, message=self.message)

    def __str__(self) -> str:
        return str(self.line)


@dataclass(frozen=True, slots=True)
class Observation:
    """All that was observed of a cluster."""

    cluster: DesiredCluster
    members: Mapping[str, ObservedMember]
    """By client URL."""
    status: ClusterStatus
    facts: Mapping[str, Facts | str]
    """By instance; a text is the reason why a node was not inspected. Empty without SSH."""
    time: float
    """Seconds since 1970."""
    former: Mapping[FormerMember, ObservedMember] = field(default_factory=dict)
    """The members that a restore left behind, and that answer."""
    refusals: Mapping[str, str] = field(default_factory=dict)
    """By instance, the message with which its node has refused a step of the last update."""

    @property
    def inspected(self) -> dict[str, Facts]:
        """The facts of the nodes that were inspected, by instance."""
        return {name: facts for name, facts in self.facts.items() if isinstance(facts, Facts)}


@dataclass(frozen=True, slots=True)
class Row:
    """An observed member beside what the stack declares for it and what its node reports."""

    observed: ObservedMember
    declared: DesiredMember | None
    facts: Facts | None
    lag: int | None
    """Raft entries behind the leader."""
    is_unlisted: bool
    """Whether the member list was read and lacks it: it was removed, or never joined."""
    is_ailing: bool = False
    """Whether the probes show a cause that ails it, such as a cut in the network."""
    ssh_failure: Failure | None = None
    """Why its node was not inspected, unless the reason may be that its machine is down."""

    @property
    def name(self) -> str:
        """The name of the member."""
        return self.observed.name

    def repairable(self, type_: FindingType, message: str, diff: tuple[str, ...] = ()) -> Finding:
        """A finding about this member that `etcd_repair` fixes."""
        return Finding(type_, message, Remedy("", repair=self.next_repair, up=UP), self.name, diff)

    @property
    def next_repair(self) -> Edit:
        """The edit that repairs this member."""
        used = self.declared.files.repair if self.declared and self.declared.files else 0
        return Edit("etcd_repair", used + 1, self.name)

    @property
    def next_rejoin(self) -> Edit:
        """The edit that lets this member rejoin."""
        # A node that was wiped no longer knows the last number; the stack does.
        used = max(
            self.facts.rejoin if self.facts else 0,
            self.declared.files.rejoin if self.declared and self.declared.files else 0,
        )
        return Edit("etcd_rejoin", used + 1, self.name)

    def rejoinable(self, type_: FindingType, problem: str, effect: str) -> Finding:
        """A finding about this member that `etcd_rejoin` fixes; `effect` follows "to"."""
        remedy = Remedy(
            "raise {etcd_rejoin} to {effect}", effect=effect, rejoin=self.next_rejoin, up=UP
        )
        return Finding(type_, problem, remedy, self.name)

    @property
    def start_machine(self) -> Manual:
        """The step that brings this member back if it does not answer."""
        return Manual(Action.START_MACHINE, f"start the machine of {self.name}", self.name)

    @property
    def unit(self) -> str:
        """The name of its systemd unit, as it is typed."""
        return Paths(self.name.rpartition("-")[0]).unit.removesuffix(".service")

    @property
    def unknown_cause(self) -> Remedy:
        """Where to look if nothing shows why it fails."""
        words = f"look for the cause in `journalctl -u {self.unit} -n 50` and `etcd-node status`"
        return Remedy(
            "the cause is unknown: see `journalctl -u {unit}` on its node",
            unit=self.unit,
            look=Manual(Action.LOOK, words + ", as root", self.name),
        )

    @property
    def may_start(self) -> bool:
        """Whether its node has the data of a current member, so that a start does no harm."""
        facts = self.facts
        if facts is None or self.is_unlisted or facts.is_fenced or facts.is_stopped_for_restore:
            return False
        return (facts.stage, facts.data) == ("joined", "whole")

    @property
    def start_command(self) -> str:
        """The command that starts its etcd if that was merely stopped; otherwise empty."""
        is_stopped = self.facts and self.facts.unit == "inactive" and not self.facts.crash
        return f"systemctl start {self.unit}" if is_stopped and self.may_start else ""

    @property
    def is_up(self) -> bool:
        """Whether it is healthy, or is running and only cannot be queried from here."""
        if not self.observed.error:
            return self.observed.healthy
        if self.is_ailing or self.observed.is_silent:
            return False
        if self.facts:
            return self.facts.unit == "active"
        if self.observed.was_queried:
            return self.observed.reached
        # Without a login, an unmanaged member is not queried, so nothing shows that it is down.
        return not self.observed.never_started

    @property
    def is_waiting(self) -> bool:
        """Whether its etcd runs with its data, but has not become ready since its start."""
        facts = self.facts
        if facts is None or (facts.unit, facts.stage) != ("activating", "joined"):
            return False
        # An error of the machine stays in the journal after a later start has overcome it.
        return not facts.crash or (bool(facts.members) and facts.crash_kind == "machine")

    @property
    def awaits_higher_quota(self) -> bool:
        """Whether it has yet to restart with the higher quota that the stack has for it."""
        files = self.declared.files if self.declared else None
        return files is not None and 0 < self.observed.quota < quota_in(files.settings)

    @property
    def is_bare(self) -> bool:
        """Whether its node was inspected, and has neither its claim nor its configuration."""
        return bool(self.facts and self.facts.stage == NO_CONFIGURATION and not self.facts.owner)

    @property
    def is_changing(self) -> bool:
        """Whether an unfinished update lets it join, rejoin, move or leave."""
        return self.declared is not None and self.declared.is_changing

    @property
    def has_lost_agent(self) -> bool:
        """Whether it was adopted, and its node has neither the agent nor its files any more."""
        has_agent = self.facts is not None and bool(self.facts.program)
        is_adopted = self.declared is not None and self.declared.is_adopted
        return is_adopted and self.is_bare and not has_agent

    @property
    def is_handed_back(self) -> bool:
        """Whether it serves without the agent. One that is down may be on a wiped machine."""
        return self.has_lost_agent and not self.observed.error

    @property
    def under_way(self) -> frozenset[Operation]:
        """The operations that its node shows as half done."""
        if self.is_handed_back:
            return frozenset({Operation.HAND_BACK})
        return frozenset(map(Operation, self.facts.under_way if self.facts else ()))


@dataclass(frozen=True, slots=True)
class ClusterView:
    """Each function that finds things gets this view of an observed cluster."""

    observation: Observation
    rows: tuple[Row, ...]
    sides: tuple[Side, ...] = ()
    """A split brain has two or more sides, and an intact cluster has none."""
    situation: Situation = Situation()  # noqa: RUF009 - it is frozen
    findings: tuple[Finding, ...] = ()
    """The earlier stages have found these, and no filter has hidden them."""

    @property
    def cluster(self) -> DesiredCluster:
        """Return what the stack declares."""
        return self.observation.cluster

    @property
    def serving_voter(self) -> str:
        """Return the name of a voter that reads through a quorum, or an empty text."""
        voters = (row for row in self.rows if row.observed.is_voter)
        return next((row.name for row in voters if row.observed.healthy), "")

    @property
    def has_quorum(self) -> bool:
        """Return whether any voter reads through a quorum."""
        return bool(self.serving_voter)

    @property
    def is_being_destroyed(self) -> bool:
        """Return whether a destroy has begun."""
        return Operation.DESTROY in self.situation.under_way


@dataclass(frozen=True, slots=True)
class Report:
    """The health of a cluster, and its drift."""

    cluster: DesiredCluster
    rows: tuple[Row, ...]
    voters: int
    healthy_voters: int
    has_quorum: bool
    """Whether a voter reads through a quorum."""
    cluster_version: str
    leader: str
    alarms: tuple[str, ...]
    findings: tuple[Finding, ...]
    backups: tuple[BackupFacts, ...] = ()
    """The newest backup in each target; empty without backups, and if no node was inspected."""
    raised: tuple[Alarm, ...] = ()
    """The alarms that `alarms` describes."""
    situation: Situation = Situation()  # noqa: RUF009 - it is frozen
    """What is under way, and what ails the cluster."""
    unreliable: frozenset[str] = frozenset()
    """Healthy voters that depend on established connections, because new ones fail."""
    stack: str = ""
    """The stack for commands to name; empty if it is the selected one."""
    sides: tuple[Side, ...] = ()
    """Those of a split brain; empty for one cluster."""

    @property
    def quorum(self) -> int:
        """How many voters must agree."""
        return quorum(self.voters or 1)

    @property
    def fault_tolerance(self) -> int:
        """How many more voters may fail before writes stop."""
        reliable = self.healthy_voters - len(self.unreliable)
        return max(reliable - self.quorum, 0) if self.has_quorum and not self.sides else 0

    @property
    def exit(self) -> ExitStatus:
        """The exit status for this cluster."""
        if not self.has_quorum:
            return ExitStatus.NO_QUORUM
        if any(not finding.note for finding in self.findings):
            return ExitStatus.FINDINGS
        return ExitStatus.HEALTHY
