"""Data types for the observation of a cluster, and for the report about it."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntEnum, StrEnum

from etcd_component.advice.remedy import NO_REMEDY, UP, Action, Edit, Manual, Remedy, Step
from etcd_component.advice.text import Text
from etcd_component.etcd_api.members import Alarm
from etcd_component.model import quorum
from etcd_component.plan.delivery.verification import own_programs
from etcd_component.shared.diagnosis.finding_type import FindingType, Trait, Urgency
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.configuration import quota_in
from etcd_component.shared.members.sides import Side
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation, Situation, Trouble
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.shared.protocol import delivery
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, BackupFacts, Facts, FormerMember
from etcd_component.shared.values import times
from etcd_component.ssh import DEFAULT_PORT
from etcd_component.ssh.diagnosis.failures import Failure
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.collect.servers import ServerReports

COPY_IS_KEPT = "a copy of its data is kept"


class ExitStatus(IntEnum):
    """`etcd-cluster status` exits with one of these codes."""

    HEALTHY = 0
    FINDINGS = 1
    NO_QUORUM = 2
    UNREADABLE = 3


class RemedyKind(StrEnum):
    """The key `remedy` of `status --json` sums up the steps of a remedy as one of these."""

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
"""A remedy without words, because the closing line of the report names it."""


@dataclass(frozen=True, slots=True)
class Finding:
    """A finding reports a health problem, or drift from the stack."""

    type: FindingType
    problem: str
    remedy: Remedy = NO_REMEDY
    """The remedy, kept apart from the problem because a situation may not admit it."""
    member: str = ""
    """The name is empty if the finding concerns the whole cluster."""
    diff: tuple[str, ...] = ()
    """The lines of a file that differ: `-` marks the stack's, and `+` the node's."""
    note: bool = False
    """The finding only informs, and is no problem."""
    alternative: Remedy = NO_REMEDY
    """The remedy that ends a half-done operation in the other direction."""
    separator: str = "; "
    """The message has this between the problem and the remedy."""
    explains: tuple[str, ...] = ()
    """A cause affects these members. Their symptoms get no remedy of their own."""
    trouble: Trouble | None = None
    """A cause counts as this trouble in the table, which rules on all other remedies."""
    is_held_back: bool = False
    """The table has replaced the remedy with one that must come first."""
    host: str = ""
    """The address of a machine whose login has failed, to name it when findings are merged."""

    @property
    def key(self) -> str:
        """Programs know the finding by this name. Our own code reads `type` instead."""
        return self.type.key

    @property
    def is_cause(self) -> bool:
        """Tell whether this is a fault of a machine or the network that causes other findings."""
        return bool(self.explains or self.trouble) and not self.note

    @property
    def message(self) -> str:
        """Return the problem, and what to do."""
        words = self.remedy.otherwise(self.alternative)
        return self.problem + self.separator + words if words else self.problem

    @property
    def steps(self) -> tuple[Step, ...]:
        """Return the steps of the fix; empty if it needs a decision or another finding's fix."""
        return self.remedy.definite_steps

    @property
    def own_steps(self) -> tuple[Step, ...]:
        """Return all steps, also to look or decide; empty if another finding comes first."""
        steps = self.remedy.steps
        refers = any(isinstance(step, Manual) and step.action is Action.REFER for step in steps)
        return () if refers else steps

    @property
    def kind(self) -> RemedyKind:
        """Classify the remedy by whether an update suffices, alone or with a raised counter."""
        match () if self.remedy.is_partial else self.steps:
            case (only,) if only == UP:
                return RemedyKind.UP
            case (Edit(parameter), then) if then == UP:
                return _COUNTERS.get(parameter, RemedyKind.MANUAL)
        return RemedyKind.MANUAL

    @property
    def line(self) -> str:
        """Return the message after the name of its member."""
        if not self.member:
            return self.message
        return Text("{member}: {message}", member=self.member, message=self.message)

    def __str__(self) -> str:
        return str(self.line)


@dataclass(frozen=True, slots=True)
class Observation:
    """An observation holds all that was collected about a cluster."""

    cluster: DesiredCluster
    members: Mapping[str, ObservedMember]
    """The key is a member's client URL."""
    status: ClusterStatus
    facts: Mapping[str, Facts | str]
    """Each instance has its facts, or the reason why it has none. The map is empty without SSH."""
    time: float
    """The observation was made at this time, in seconds since 1970."""
    former: Mapping[FormerMember, ObservedMember] = field(default_factory=dict)
    """The members that missed a restore, and still answer."""
    refusals: Mapping[str, str] = field(default_factory=dict)
    """The node of each instance here has refused a step of the last update with this message."""
    servers: ServerReports = field(default_factory=dict)
    """What the clients with `hosts` have. It is empty without SSH, and in a preview."""
    ssh_ports: Mapping[str, int] = field(default_factory=dict)
    """This person's SSH port for each instance whose inspection has failed."""

    @property
    def inspected(self) -> dict[str, Facts]:
        """Return the facts of the nodes that were inspected, by instance."""
        return {name: facts for name, facts in self.facts.items() if isinstance(facts, Facts)}

    @property
    def clock_leads(self) -> list[float]:
        """Return the seconds by which the clock of each node is ahead of this machine's."""
        clocks = (facts.readings.clock for facts in self.inspected.values())
        return [clock.read - clock.asked for clock in clocks if clock.read and clock.asked]

    @property
    def agreed_time(self) -> float:
        """Return `time`, or that of the nodes if they outvote this machine's clock."""
        return times.agreed_time(self.time, self.clock_leads)


@dataclass(frozen=True, slots=True)
class Row:
    """A row joins an observed member with its declaration and with its node's report."""

    observed: ObservedMember
    declared: DesiredMember | None
    facts: Facts | None
    lag: int | None
    """The member is this many Raft entries behind the leader."""
    is_unlisted: bool
    """The member list was read and lacks this member, which was removed or never joined."""
    is_ailing: bool = False
    """The probes show a fault that affects the member, such as a cut in the network."""
    ssh_failure: Failure | None = None
    """The failure that prevented the node's inspection; None if the machine may be down."""
    reached_by: tuple[str, ...] = ()
    """The nodes of these instances can connect to the member."""
    ssh_port: int = DEFAULT_PORT
    """The port on which the inspection of its node has failed."""

    @property
    def name(self) -> str:
        """Return the name of the member."""
        return self.observed.name

    @property
    def ssh_host(self) -> str:
        """Return the address of the login on its node; empty if it has none."""
        return self.declared.login.host if self.declared and self.declared.login else ""

    def repairable(self, type_: FindingType, message: str, diff: tuple[str, ...] = ()) -> Finding:
        """Return a finding about this member that `etcd_repair` fixes."""
        return Finding(type_, message, Remedy("", repair=self.next_repair, up=UP), self.name, diff)

    @property
    def next_repair(self) -> Edit:
        """Return the edit that repairs this member."""
        used = self.declared.files.repair if self.declared and self.declared.files else 0
        return Edit("etcd_repair", used + 1, self.name)

    @property
    def next_rejoin(self) -> Edit:
        """Return the edit that lets this member rejoin."""
        # A node that was wiped no longer knows the last number; the stack does.
        used = max(
            self.facts.rejoin if self.facts else 0,
            self.declared.files.rejoin if self.declared and self.declared.files else 0,
        )
        return Edit("etcd_rejoin", used + 1, self.name)

    def rejoinable(
        self, type_: FindingType, problem: str, effect: str, kept: str = COPY_IS_KEPT
    ) -> Finding:
        """Return a finding about this member that `etcd_rejoin` fixes; `effect` follows "to".

        `kept` says what happens to its data, and is left out if the node reports that it has none.
        """
        if self.facts is None or self.facts.data != "none":
            effect = f"{effect}; {kept}"
        remedy = Remedy(
            "raise {etcd_rejoin} to {effect}", effect=effect, rejoin=self.next_rejoin, up=UP
        )
        return Finding(type_, problem, remedy, self.name)

    @property
    def start_machine(self) -> Manual:
        """Return the step that brings this member back if it does not answer."""
        return Manual(Action.START_MACHINE, f"start the machine of {self.name}", self.name)

    @property
    def unit(self) -> str:
        """Return the name of its systemd unit, as it is typed."""
        return Paths(self.name.rpartition("-")[0]).unit.removesuffix(".service")

    @property
    def unknown_cause(self) -> Remedy:
        """Say where to look if nothing shows why the member fails."""
        words = f"look for the cause in `journalctl -u {self.unit} -n 50` and `etcd-node status`"
        return Remedy(
            "the cause is unknown: see `journalctl -u {unit}` on its node",
            unit=self.unit,
            look=Manual(Action.LOOK, words + ", as root", self.name),
        )

    @property
    def may_start(self) -> bool:
        """Tell whether the node has the data of a current member, so that a start does no harm."""
        facts = self.facts
        if facts is None or self.is_unlisted or facts.is_fenced or facts.is_stopped_for_restore:
            return False
        return (facts.stage, facts.data) == ("joined", "whole")

    @property
    def start_command(self) -> str:
        """Return the command that starts etcd if it was merely stopped; otherwise empty."""
        is_stopped = self.facts and self.facts.unit == "inactive" and not self.facts.crash
        return f"systemctl start {self.unit}" if is_stopped and self.may_start else ""

    @property
    def is_up(self) -> bool:
        """Tell whether the member is healthy, or runs and only cannot be queried from here."""
        if not self.observed.error:
            return self.observed.healthy
        if self.is_ailing or self.observed.is_silent:
            return False
        if self.facts:
            return self.facts.unit == "active"
        if self.observed.was_queried:
            return self.observed.reached or bool(self.reached_by)
        # Without a login, an unmanaged member is not queried, so nothing shows that it is down.
        return not self.observed.never_started

    @property
    def is_waiting(self) -> bool:
        """Tell whether its etcd runs with its data, but has not become ready since its start."""
        facts = self.facts
        if facts is None or (facts.unit, facts.stage) != ("activating", "joined"):
            return False
        # An error of the machine stays in the journal after a later start has overcome it.
        return not facts.crash or (bool(facts.members) and facts.crash_kind == "machine")

    @property
    def awaits_higher_quota(self) -> bool:
        """Tell whether the member has yet to restart with the stack's higher quota."""
        files = self.declared.files if self.declared else None
        return files is not None and 0 < self.observed.quota < quota_in(files.settings)

    @property
    def is_bare(self) -> bool:
        """Tell whether its node was inspected, and has neither its claim nor its configuration."""
        return bool(self.facts and self.facts.stage == NO_CONFIGURATION and not self.facts.owner)

    @property
    def is_changing(self) -> bool:
        """Tell whether an unfinished update lets the member join, rejoin, move or leave."""
        return self.declared is not None and self.declared.is_changing

    @property
    def has_lost_agent(self) -> bool:
        """Tell whether the member was adopted, and its node has lost the agent and its files."""
        has_agent = self.facts is not None and bool(self.facts.program)
        is_adopted = self.declared is not None and self.declared.is_adopted
        return is_adopted and self.is_bare and not has_agent

    @property
    def is_handed_back(self) -> bool:
        """Tell whether the member serves without the agent.

        One that is down may have been wiped.
        """
        return self.has_lost_agent and not self.observed.error

    @property
    def under_way(self) -> frozenset[Operation]:
        """Return the operations that its node shows as half done."""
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
class ScopeRow:
    """A row joins a scope of Patroni with its declared clients and its findings."""

    scope: Scope
    clients: tuple[str, ...]
    has_primary: bool | None = None
    """Whether it has a working leader; None if the keys cannot tell whether a primary runs."""
    findings: tuple[Finding, ...] = ()


@dataclass(frozen=True, slots=True)
class PostgresReport:
    """The report on the scopes in a cluster, the most urgent rows and findings first."""

    reading: ScopesReading
    rows: tuple[ScopeRow, ...]
    findings: tuple[Finding, ...]

    @property
    def has_problems(self) -> bool:
        """Tell whether any finding is more than a note."""
        return any(not each.note for each in self.findings)

    @property
    def first(self) -> Finding | None:
        """Return the problem to fix first; None if there is none, or etcd's Fix cures it."""
        return next((each for each in self.findings[:1] if each.own_steps and not each.note), None)

    @property
    def fix(self) -> tuple[Step, ...]:
        """Return what to do now, in order."""
        return self.first.own_steps if self.first else ()


@dataclass(frozen=True, slots=True)
class ServerRow:
    """What one client has on one of its `hosts`."""

    client: str
    address: str
    report: delivery.DeliveryReport
    is_healthy: bool = False
    """Whether all findings on it are notes."""
    unreachable: tuple[str, ...] | None = None
    """The serving voters or the proxies that it cannot reach, as `host:port`; None if unknown."""

    @property
    def programs(self) -> list[delivery.ClientProgram]:
        """Those that use this cluster with the client's keys."""
        return own_programs([self.report])

    @property
    def settings(self) -> list[delivery.FoundSettings]:
        """What those programs read; without any, what the delivered files say."""
        return [each.settings for each in self.programs] or [self.report.settings]

    @property
    def differs(self) -> list[str]:
        """The parts of those settings that are not the stack's."""
        return [*dict.fromkeys(part for each in self.settings for part in each.differs)]

    @property
    def end(self) -> int:
        """When the first of their certificates expires, in seconds since 1970; 0 if unknown."""
        return min(filter(None, (each.end for each in self.settings)), default=0)


@dataclass(frozen=True, slots=True)
class ClientsReport:
    """What is known about the files of a cluster's clients, the most urgent findings first."""

    rows: tuple[ServerRow, ...]
    findings: tuple[Finding, ...]
    """The `member` of each is the name of its client."""

    @property
    def needs_attention(self) -> bool:
        """Whether there is a problem, or a note on files that are about to fail."""
        return any(not each.note or each.type.urgency <= Urgency.OUTAGE for each in self.findings)


@dataclass(frozen=True, slots=True)
class Report:
    """A report describes the health and the drift of a cluster."""

    cluster: DesiredCluster
    rows: tuple[Row, ...]
    voters: int
    healthy_voters: int
    has_quorum: bool
    """At least one voter reads through a quorum."""
    cluster_version: str
    leader: str
    alarms: tuple[str, ...]
    findings: tuple[Finding, ...]
    backups: tuple[BackupFacts, ...] = ()
    """Each target has its newest backup here, if it has any and a node was inspected."""
    raised: tuple[Alarm, ...] = ()
    """etcd has raised these alarms, which `alarms` puts into words."""
    situation: Situation = Situation()  # noqa: RUF009 - it is frozen
    """The situation says which operations are under way, and which troubles the cluster has."""
    unreliable: frozenset[str] = frozenset()
    """The healthy voters that depend on established connections, because new ones fail."""
    stack: str = ""
    """Advised commands name this stack. It is empty for the selected one."""
    sides: tuple[Side, ...] = ()
    """A split brain has two or more sides, and an intact cluster has none."""
    postgres: PostgresReport | None = None
    """None without Patroni, and in a preview. This report never changes `findings` or `exit`."""
    clients: ClientsReport | None = None
    """The same holds for this. It is None unless a client has `hosts` or former files."""

    @property
    def quorum(self) -> int:
        """Return how many voters must agree."""
        return quorum(self.voters or 1)

    @property
    def fault_tolerance(self) -> int:
        """Return how many more voters may fail before writes stop."""
        reliable = self.healthy_voters - len(self.unreliable)
        return max(reliable - self.quorum, 0) if self.has_quorum and not self.sides else 0

    @property
    def exit(self) -> ExitStatus:
        """Return the exit status for this cluster."""
        if not self.has_quorum:
            return ExitStatus.NO_QUORUM
        if any(not finding.note for finding in self.findings):
            return ExitStatus.FINDINGS
        return ExitStatus.HEALTHY

    @property
    def has_client_problems(self) -> bool:
        """Tell whether a client needs attention, or etcd rejects a Patroni."""
        found = self.postgres.findings if self.postgres else ()
        is_locked_out = any(Trait.LOCKOUT in each.type.traits and not each.note for each in found)
        return is_locked_out or (self.clients is not None and self.clients.needs_attention)

    def exit_status(
        self, *, fail_on_postgres: bool = False, fail_on_clients: bool = False
    ) -> ExitStatus:
        """Return `exit`, in which problems of PostgreSQL or clients may count like etcd's."""
        fails = fail_on_postgres and self.postgres is not None and self.postgres.has_problems
        fails |= fail_on_clients and self.has_client_problems
        return max(self.exit, ExitStatus.FINDINGS) if fails else self.exit
