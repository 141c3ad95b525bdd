"""Data types for the observation of a cluster, and for the report about it.

A node's facts are what the agent (`etcd-node`) reports about it. A remedy is the advice of a
finding. The table of operations (`shared/operations/table.py`) holds the rules on which operation
may run during another one or during a fault.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntEnum, StrEnum
from urllib.parse import urlsplit

from etcd_component.advice.message import with_fix
from etcd_component.advice.remedy import NO_REMEDY, UP, Action, Command, Edit, Manual, Remedy, Step
from etcd_component.advice.text import Text
from etcd_component.etcd_api.members import Alarm
from etcd_component.model import quorum
from etcd_component.plan.delivery.verification import own_programs
from etcd_component.shared.diagnosis.finding_type import FindingType, Urgency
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
from etcd_component.status.database_server import DatabaseServer

COPY_IS_KEPT = "a copy of its data is kept"


class ExitStatus(IntEnum):
    """The exit codes of `etcd-cluster status`."""

    HEALTHY = 0
    FINDINGS = 1
    NO_QUORUM = 2
    UNREADABLE = 3


class RemedyKind(StrEnum):
    """The kind of a remedy, as the key `remedy` of `status --json` reports it."""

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
"""The remedy to run `pulumi up`. It has no text, because the report's closing "Fix" says it."""


@dataclass(frozen=True, slots=True)
class StatusFinding:
    """A health problem, or drift from the stack."""

    type: FindingType
    problem: str
    remedy: Remedy = NO_REMEDY
    """What to do. It is separate from the problem, because `status.triage` may replace it."""
    member: str = ""
    """The name of the affected member; empty if the finding concerns the whole cluster."""
    diff: tuple[str, ...] = ()
    """The lines of a file that differ: `-` marks the stack's, and `+` the node's."""
    note: bool = False
    """Whether the finding is only informational, and not a problem."""
    alternative: Remedy = NO_REMEDY
    """Another way to end the problem, such as undoing a half-done operation.

    For a Patroni scope whose member keys have all expired, it is the deletion of the scope's keys.
    """
    explains: tuple[str, ...] = ()
    """The members that this fault affects, if the finding is the cause of other findings.

    Findings that are only symptoms on these members then refer to this cause instead of giving
    advice.
    """
    trouble: Trouble | None = None
    """The kind of this fault in the table of operations, if the finding is a cause.

    The table may refuse the remedies of other findings while that trouble lasts.
    """
    is_held_back: bool = False
    """Whether an update would refuse the original remedy, so `remedy` says what must come first."""
    host: str = ""
    """The address of a machine whose login has failed, to name it when findings are merged."""
    is_critical: bool = False
    """Whether this finding on PostgreSQL or on a client fails the status without any flag."""

    @property
    def key(self) -> str:
        """The finding's identifier for other programs. Code in this package uses `type`."""
        return self.type.key

    @property
    def is_cause(self) -> bool:
        """Whether this is a fault of a machine or the network that causes other findings."""
        return bool(self.explains or self.trouble) and not self.note

    @property
    def message(self) -> str:
        """The problem, followed by what to do."""
        return with_fix(self.problem, self.remedy.with_alternatives(self.alternative))

    @property
    def steps(self) -> tuple[Step, ...]:
        """The steps of the remedy, without checks, decisions and references to other findings."""
        return self.remedy.definite_steps

    @property
    def own_steps(self) -> tuple[Step, ...]:
        """All steps, including checks and decisions; empty if another finding comes first."""
        steps = self.remedy.steps
        refers = any(isinstance(step, Manual) and step.action is Action.REFER for step in steps)
        return () if refers else steps

    @property
    def kind(self) -> RemedyKind:
        """The kind of remedy: an update alone, an update with a raised counter, or manual."""
        match () if self.remedy.is_partial else self.steps:
            case (only,) if only == UP:
                return RemedyKind.UP
            case (Edit(parameter), then) if then == UP:
                return _COUNTERS.get(parameter, RemedyKind.MANUAL)
        return RemedyKind.MANUAL

    @property
    def line(self) -> str:
        """The message, prefixed with the name of its member."""
        if not self.member:
            return self.message
        return Text("{member}: {message}", member=self.member, message=self.message)

    def __str__(self) -> str:
        return str(self.line)


@dataclass(frozen=True, slots=True)
class Observation:
    """Everything that was collected about a cluster."""

    cluster: DesiredCluster
    members: Mapping[str, ObservedMember]
    """The status of each member, by client URL."""
    status: ClusterStatus
    facts: Mapping[str, Facts | str]
    """The facts of each instance, or the reason why there are none. Empty without SSH."""
    time: float
    """The Unix time of the observation."""
    former: Mapping[FormerMember, ObservedMember] = field(default_factory=dict)
    """The members that missed a restore, and still answer."""
    refusals: Mapping[str, str] = field(default_factory=dict)
    """The message with which a node refused a step of the last update, by instance."""
    servers: ServerReports = field(default_factory=dict)
    """The reports from the servers of clients with `hosts`. Empty without SSH or in a preview."""
    ssh_ports: Mapping[str, int] = field(default_factory=dict)
    """The effective SSH port of each instance whose inspection has failed."""

    @property
    def inspected(self) -> dict[str, Facts]:
        """The facts of the nodes that were inspected, by instance."""
        return {name: facts for name, facts in self.facts.items() if isinstance(facts, Facts)}

    @property
    def clock_leads(self) -> list[float]:
        """The seconds by which each node's clock is ahead of this machine's."""
        clocks = (facts.readings.clock for facts in self.inspected.values())
        return [clock.read - clock.asked for clock in clocks if clock.read and clock.asked]

    @property
    def agreed_time(self) -> float:
        """The Unix time of the observation according to the majority of the machines' clocks.

        It equals `time`, unless most clocks are far from this machine's.
        """
        return times.agreed_time(self.time, self.clock_leads)


@dataclass(frozen=True, slots=True)
class Row:
    """An observed member, together with its declaration and its node's facts."""

    observed: ObservedMember
    declared: DesiredMember | None
    facts: Facts | None
    lag: int | None
    """The number of Raft entries by which the member is behind the leader."""
    is_unlisted: bool
    """Whether the member list was read and lacks this member: it was removed or never joined."""
    is_ailing: bool = False
    """Whether the nodes' checks show a fault that affects the member, such as a partition."""
    ssh_failure: Failure | None = None
    """The known cause of a failed SSH inspection, such as a denied login.

    None if the inspection has worked or was not tried, or if the machine may simply be down.
    """
    reached_by: tuple[str, ...] = ()
    """The instances whose nodes can connect to the member."""
    ssh_port: int = DEFAULT_PORT
    """The SSH port that a failed inspection of its node has used; otherwise the default port."""

    @property
    def name(self) -> str:
        """The name of the member."""
        return self.observed.name

    @property
    def host(self) -> str:
        """The address or name at which the member serves clients."""
        return urlsplit(f"//{self.observed.address}").hostname or ""

    @property
    def ssh_host(self) -> str:
        """The SSH host of the member's node; empty if it has no login."""
        return self.declared.login.host if self.declared and self.declared.login else ""

    def repair_finding(
        self, type_: FindingType, message: str, diff: tuple[str, ...] = ()
    ) -> StatusFinding:
        """Return a finding about this member that `etcd_repair` fixes."""
        return StatusFinding(
            type_, message, Remedy("", repair=self.next_repair, up=UP), self.name, diff
        )

    @property
    def next_repair(self) -> Edit:
        """The edit that repairs this member."""
        used = self.declared.files.repair if self.declared and self.declared.files else 0
        return Edit("etcd_repair", used + 1, self.name)

    @property
    def next_rejoin(self) -> Edit:
        """The edit that makes this member rejoin."""
        # Use the higher of the node's and the stack's counters, because a wiped node has lost its
        # own.
        used = max(
            self.facts.rejoin if self.facts else 0,
            self.declared.files.rejoin if self.declared and self.declared.files else 0,
        )
        return Edit("etcd_rejoin", used + 1, self.name)

    def rejoin_finding(
        self, type_: FindingType, problem: str, effect: str, kept: str = COPY_IS_KEPT
    ) -> StatusFinding:
        """Return a finding about this member that `etcd_rejoin` fixes.

        `effect` completes the sentence "raise etcd_rejoin to ...". `kept` says what happens to the
        member's data, and is left out if the node reports that it has none.
        """
        if self.facts is None or self.facts.data != "none":
            effect = f"{effect}; {kept}"
        remedy = Remedy(
            "raise {etcd_rejoin} to {effect}", effect=effect, rejoin=self.next_rejoin, up=UP
        )
        return StatusFinding(type_, problem, remedy, self.name)

    @property
    def highest_quota(self) -> int:
        """The quota that the member runs with, or the declared one if that is higher, in bytes."""
        return max(self.observed.quota, self.declared.quota if self.declared else 0)

    @property
    def may_be_gone(self) -> bool:
        """Whether neither the member nor its node has answered this machine."""
        seen = self.observed
        return bool(seen.error) and not (self.facts or self.ssh_failure or seen.reached)

    @property
    def start_machine(self) -> Manual:
        """The step that brings this member back if it does not answer."""
        return Manual(Action.START_MACHINE, f"start the machine of {self.name}", self.name)

    @property
    def unit(self) -> str:
        """The name of the member's systemd unit, without `.service`."""
        return Paths(self.name.rpartition("-")[0]).unit.removesuffix(".service")

    @property
    def unknown_cause(self) -> Remedy:
        """The advice on where to look for the cause of a failure that nothing explains."""
        words = f"look for the cause in `journalctl -u {self.unit} -n 50` and `etcd-node status`"
        return Remedy(
            "the cause is unknown: see `journalctl -u {unit}` on its node",
            unit=self.unit,
            look=Manual(Action.LOOK, words + ", as root", self.name),
        )

    @property
    def may_start(self) -> bool:
        """Whether the node has the data of a current member, so that starting etcd does no harm."""
        facts = self.facts
        if facts is None or self.is_unlisted or facts.is_fenced or facts.is_stopped_for_restore:
            return False
        return (facts.stage, facts.data) == ("joined", "whole")

    @property
    def start_command(self) -> str:
        """The command that starts etcd if it was merely stopped; otherwise empty."""
        is_stopped = self.facts and self.facts.unit == "inactive" and not self.facts.crash
        return f"systemctl start {self.unit}" if is_stopped and self.may_start else ""

    @property
    def is_up(self) -> bool:
        """Whether the member is healthy, or runs and only cannot be queried from here."""
        if not self.observed.error:
            return self.observed.healthy
        if self.is_ailing or self.observed.is_silent:
            return False
        if self.facts:
            return self.facts.unit == "active"
        if self.observed.was_queried:
            return self.observed.reached or bool(self.reached_by)
        # This is an unmanaged member that was not queried, because root could not log in. Nothing
        # shows that it is down, so count it as up unless it has never started.
        return not self.observed.never_started

    @property
    def is_waiting(self) -> bool:
        """Whether etcd runs with its data, but has not become ready since its start."""
        facts = self.facts
        if facts is None or (facts.unit, facts.stage) != ("activating", "joined"):
            return False
        # An error that the machine caused, such as a port in use, stays in the journal after a
        # later start has succeeded. So ignore such an error if etcd lists its members.
        return not facts.crash or (bool(facts.members) and facts.crash_kind == "machine")

    @property
    def awaits_higher_quota(self) -> bool:
        """Whether the member has yet to restart with the stack's higher quota."""
        files = self.declared.files if self.declared else None
        return files is not None and 0 < self.observed.quota < quota_in(files.settings)

    @property
    def is_bare(self) -> bool:
        """Whether the inspected node has no configuration, and no file that names its stack."""
        return bool(self.facts and self.facts.stage == NO_CONFIGURATION and not self.facts.owner)

    @property
    def is_changing(self) -> bool:
        """Whether an unfinished update makes the member join, rejoin, move or leave."""
        return self.declared is not None and self.declared.is_changing

    @property
    def has_lost_agent(self) -> bool:
        """Whether the member was adopted, and its node has lost the agent and its files."""
        has_agent = self.facts is not None and bool(self.facts.program)
        is_adopted = self.declared is not None and self.declared.is_adopted
        return is_adopted and self.is_bare and not has_agent

    @property
    def is_handed_back(self) -> bool:
        """Whether the member was returned to the tool that managed it before its adoption.

        The sign is that it answers, although its node has lost the agent. A member that is down
        does not count, because its node may have been wiped instead.
        """
        return self.has_lost_agent and not self.observed.error

    @property
    def under_way(self) -> frozenset[Operation]:
        """The operations that the member's node shows as half done."""
        if self.is_handed_back:
            return frozenset({Operation.HAND_BACK})
        return frozenset(map(Operation, self.facts.under_way if self.facts else ()))


@dataclass(frozen=True, slots=True)
class ClusterView:
    """The observed cluster, as each function that produces findings receives it."""

    observation: Observation
    rows: tuple[Row, ...]
    sides: tuple[Side, ...] = ()
    """The two or more sides of a split brain; empty for an intact cluster."""
    situation: Situation = Situation()  # noqa: RUF009 - it is frozen
    findings: tuple[StatusFinding, ...] = ()
    """The findings of the earlier stages that no filter has hidden."""

    @property
    def cluster(self) -> DesiredCluster:
        """The cluster as the stack declares it."""
        return self.observation.cluster

    @property
    def serving_voter(self) -> str:
        """The name of a voter that can read through a quorum; empty if there is none."""
        voters = (row for row in self.rows if row.observed.is_voter)
        return next((row.name for row in voters if row.observed.healthy), "")

    @property
    def has_quorum(self) -> bool:
        """Whether any voter can read through a quorum."""
        return bool(self.serving_voter)

    @property
    def is_being_destroyed(self) -> bool:
        """Whether a destroy has begun."""
        return Operation.DESTROY in self.situation.under_way


@dataclass(frozen=True, slots=True)
class ScopeRow:
    """A Patroni scope, together with its declared clients and its findings."""

    scope: Scope
    clients: tuple[str, ...]
    has_primary: bool | None = None
    """Whether it has a working leader; None if the keys cannot tell whether a primary runs."""
    findings: tuple[StatusFinding, ...] = ()
    servers: tuple[DatabaseServer, ...] = ()
    """The facts about its servers; empty while its keys may be outdated."""


@dataclass(frozen=True, slots=True)
class PostgresReport:
    """The report on the scopes in a cluster, the most urgent rows and findings first."""

    reading: ScopesReading
    rows: tuple[ScopeRow, ...]
    findings: tuple[StatusFinding, ...]
    first: StatusFinding | None = None
    """The finding to act on first; None if there is none, or if the fix for etcd solves it."""

    @property
    def has_problems(self) -> bool:
        """Whether any finding is more than a note."""
        return any(not each.note for each in self.findings)

    @property
    def fix(self) -> tuple[Step, ...]:
        """The steps to take now, in order."""
        return self.first.own_steps if self.first else ()

    @property
    def alternative(self) -> tuple[Step, ...]:
        """The commands that are left if the fix is impossible. They may lose commits."""
        steps = self.first.alternative.steps if self.first else ()
        return tuple(each for each in steps if isinstance(each, Command) and each.server)


@dataclass(frozen=True, slots=True)
class ServerRow:
    """The files and programs of one client on one of the servers in its `hosts`."""

    client: str
    address: str
    report: delivery.DeliveryReport
    is_healthy: bool = False
    """Whether the server has no findings for this client, or only notes."""
    unreachable: tuple[str, ...] | None = None
    """The serving voters or the proxies that it cannot reach, as `host:port`; None if unknown."""

    @property
    def programs(self) -> list[delivery.ClientProgram]:
        """The programs on the server that use this cluster with the client's keys."""
        return own_programs([self.report])

    @property
    def settings(self) -> list[delivery.FoundSettings]:
        """The settings that each program reads; without a program, those in the client's files."""
        return [each.settings for each in self.programs] or [self.report.settings]

    @property
    def differs(self) -> list[str]:
        """The parts of the settings that differ from the stack."""
        return [*dict.fromkeys(part for each in self.settings for part in each.differs)]

    @property
    def end(self) -> int:
        """The Unix time at which the first certificate in the settings expires; 0 if unknown."""
        return min(filter(None, (each.end for each in self.settings)), default=0)


@dataclass(frozen=True, slots=True)
class ClientsReport:
    """What is known about the files of a cluster's clients, the most urgent findings first."""

    rows: tuple[ServerRow, ...]
    findings: tuple[StatusFinding, ...]
    """The findings. Their `member` is the name of a client."""

    @property
    def needs_attention(self) -> bool:
        """Whether there is a problem, or a note on files that are about to fail."""
        return any(not each.note or each.type.urgency <= Urgency.OUTAGE for each in self.findings)


@dataclass(frozen=True, slots=True)
class Report:
    """The health and the drift of a cluster."""

    cluster: DesiredCluster
    rows: tuple[Row, ...]
    voters: int
    healthy_voters: int
    has_quorum: bool
    """Whether at least one voter can read through a quorum."""
    cluster_version: str
    leader: str
    alarms: tuple[str, ...]
    findings: tuple[StatusFinding, ...]
    backups: tuple[BackupFacts, ...] = ()
    """The newest backup of each target, as far as the inspected nodes know."""
    raised: tuple[Alarm, ...] = ()
    """The alarms that etcd has raised. `alarms` has them as text."""
    situation: Situation = Situation()  # noqa: RUF009 - it is frozen
    """The operations that are in progress, and the cluster's troubles."""
    unreliable: frozenset[str] = frozenset()
    """The smallest set of healthy voters that accounts for all broken links between voters.

    These voters may be healthy only because of established connections, so they do not count for
    the fault tolerance.
    """
    stack: str = ""
    """The stack to name in advised commands; empty for the selected stack."""
    sides: tuple[Side, ...] = ()
    """The two or more sides of a split brain; empty for an intact cluster."""
    postgres: PostgresReport | None = None
    """The report on PostgreSQL; None without Patroni, and in a preview.

    It never affects `findings` or `exit`.
    """
    clients: ClientsReport | None = None
    """The report on clients; None if no client has `hosts` and there are no findings on clients.

    It is None in a preview too, and never affects `findings` or `exit`.
    """

    @property
    def quorum(self) -> int:
        """The number of voters that must agree."""
        return quorum(self.voters or 1)

    @property
    def is_being_destroyed(self) -> bool:
        """Whether a destroy has begun."""
        return Operation.DESTROY in self.situation.under_way

    @property
    def next_restore(self) -> int:
        """A number that no restore has used. The nodes may know of one that the state lacks."""
        on_nodes = (row.facts.restored for row in self.rows if row.facts)
        return max(self.cluster.restored, self.cluster.restoring, *on_nodes) + 1

    @property
    def fault_tolerance(self) -> int:
        """The number of further voters that may fail before writes stop."""
        reliable = self.healthy_voters - len(self.unreliable)
        return max(reliable - self.quorum, 0) if self.has_quorum and not self.sides else 0

    @property
    def exit(self) -> ExitStatus:
        """The exit status for etcd alone."""
        if not self.has_quorum:
            return ExitStatus.NO_QUORUM
        if any(not finding.note for finding in self.findings):
            return ExitStatus.FINDINGS
        return ExitStatus.HEALTHY

    @property
    def may_lack_primary(self) -> bool:
        """Whether a scope has no primary or an uncertain one, as when its keys cannot be read."""
        if self.postgres is None:
            return False
        reading = self.postgres.reading
        if self.cluster.patroni_clients and not reading.is_current:
            return True
        return not all(row.has_primary for row in self.postgres.rows)

    @property
    def critical_findings(self) -> list[StatusFinding]:
        """The findings on clients and on PostgreSQL that fail the status without any flag."""
        of_clients = self.clients.findings if self.clients else ()
        of_postgres = self.postgres.findings if self.postgres else ()
        return [each for each in (*of_clients, *of_postgres) if each.is_critical]

    def exit_status(
        self, *, fail_on_postgres: bool = False, fail_on_clients: bool = False
    ) -> ExitStatus:
        """Return the command's exit status for this cluster.

        A missing or uncertain primary and the critical findings always count. The arguments add the
        lesser problems of PostgreSQL or of the clients.
        """
        fails = self.may_lack_primary or bool(self.critical_findings)
        fails |= fail_on_postgres and self.postgres is not None and self.postgres.has_problems
        fails |= fail_on_clients and self.clients is not None and self.clients.needs_attention
        return max(self.exit, ExitStatus.FINDINGS) if fails else self.exit
