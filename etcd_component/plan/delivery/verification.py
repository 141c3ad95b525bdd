"""The rule for whether a client's servers are verified to use a new login, certificate or CA.

The *servers* of a client are its `hosts`. A server is *verified* if its programs were seen to use
the new credential, the *successor*. A server that was not observed is never verified. An *obstacle*
is one reason why a server is not verified. An update, the checks before it and the status all apply
this rule.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum, Flag, auto

from etcd_component.advice.clients import KUBERNETES, PATRONI, VIP_MANAGER
from etcd_component.advice.database_servers import AFTER_LEADER, PatroniCommands
from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.model import Client
from etcd_component.plan.delivery.types import CredentialRotation, CredentialRotations, DeliveryPlan
from etcd_component.plan.patroni import judge
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol import delivery
from etcd_component.shared.protocol.delivery import ClientProgram, DeliveryReport, FoundSettings
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.diagnosis.failures import Failure, Kind
from etcd_component.text.words import join_words

Reports = Mapping[str, DeliveryReport]
"""The reports of one client's servers, by address."""


class Successor(Flag):
    """The new credentials that must be in use before the former ones stop working."""

    LOGIN = auto()
    CERTIFICATE = auto()
    TRUST = auto()


class Reason(Enum):
    """Why a server is not verified."""

    NO_ANSWER = auto()
    UNLISTED = auto()
    """A live member that none of the client's servers was seen to run."""
    UNKNOWN_SERVERS = auto()
    """Patroni's keys or the Outputs in `hosts` are unknown, so there may be further servers."""
    OUTDATED = auto()
    """A server or program that lacks the successor, which the next update delivers."""
    UNDELIVERABLE = auto()
    OVERRIDDEN = auto()
    NEEDS_RESTART = auto()
    LOGIN_FAILS = auto()
    NOT_RELOADED = auto()


@dataclass(frozen=True, slots=True)
class ServerObstacle:
    """One server, or one program on it, that is not verified."""

    server: str
    """The server's address, or the name of an unlisted member. Empty if no server is known."""
    reason: Reason
    text: str
    """A clause that names the server."""
    remedy: Remedy
    """What to do before the next update; empty if that update is enough."""
    prefixes: tuple[str, ...] = ()
    """The prefixes of the scopes that may depend on the server."""

    def __str__(self) -> str:
        return join("; ", filter(None, (self.text, self.remedy)))


_PARTS = {
    delivery.USER: Successor.LOGIN,
    delivery.PASSWORD: Successor.LOGIN,
    delivery.CERTIFICATE: Successor.CERTIFICATE,
    delivery.TRUST: Successor.TRUST,
}
_PROGRAMS = {PATRONI: "Patroni", VIP_MANAGER: "vip-manager"}


def obstacles(
    client: Client,
    reports: Reports,
    reading: ScopesReading,
    accepted: Collection[str],
    successor: Successor,
    *,
    others: Iterable[DeliveryReport] = (),
) -> list[ServerObstacle]:
    """Return the obstacles that keep the former credentials valid; none if they may end.

    `accepted` is `etcd_accept_demotion`. `others` are the reports of the cluster's other clients,
    whose servers may run members of the same scopes.
    """
    found = all_obstacles(client, reports, reading, successor, others=others)
    return [each for each in found if not is_waived(each, accepted)]


def all_obstacles(
    client: Client,
    reports: Reports,
    reading: ScopesReading,
    successor: Successor,
    *,
    others: Iterable[DeliveryReport] = (),
) -> list[ServerObstacle]:
    """Return all obstacles, also those of scopes whose demotion is accepted."""
    listed = [each.address for each in client.delivery.servers] if client.delivery else []
    unasked = DeliveryReport(client.name, "it was not asked", has_answered=False)
    reports = dict.fromkeys(listed, unasked) | {**reports}
    scopes = scopes_of(client.kind, client.permission.key, reading)
    keyless = servers_without_key(client, reports, reading)
    found = [
        replace(each, prefixes=each.prefixes or _served_by(address, client, scopes))
        for address, report in reports.items()
        for each in _server_obstacles(client, address, report, successor, keyless)
    ]
    if client.delivery and not client.delivery.is_complete:
        text = f"some `hosts` of {client.name} are unknown"
        found.append(_obstacle("", Reason.UNKNOWN_SERVERS, text, "let their resources succeed"))
    every = _all_prefixes(client, reports, scopes)
    if client.kind == PATRONI:
        found += _key_obstacles(client.permission.key, reading, every)
        found += _member_obstacles(client, reports, scopes, [*others])
    return [replace(each, prefixes=each.prefixes or every) for each in found]


def uncovered_scopes(
    rotation: CredentialRotation,
    successors: Sequence[Client],
    reading: ScopesReading,
    accepted: Collection[str],
) -> list[ServerObstacle]:
    """Return an obstacle for each live scope of a retired client that no successor covers."""
    keys = tuple(each.permission.key for each in successors)
    if rotation.kind != PATRONI or rotation.keys.startswith(keys):
        return []
    found = [*_key_obstacles(rotation.keys, reading)]
    for scope in scopes_of(PATRONI, rotation.keys, reading):
        if (scope.servers or scope.is_paused) and not scope.prefix.startswith(keys):
            members = join_words(map(member_title, scope.servers)) or "its paused servers"
            text = f"scope {scope.name} may still use {rotation.client} on {members}"
            fix = f"declare a client with `hosts` for {scope.prefix}"
            found.append(_obstacle("", Reason.UNLISTED, text, fix, scope.prefix))
    return [each for each in found if not is_waived(each, accepted)]


def needed_by(plan: DeliveryPlan, *rotations: CredentialRotation) -> Successor:
    """Return the kinds of new credential that servers must use before these rotations end."""
    hold, needed = CredentialRotations(rotations).hold, Successor(0)
    if hold.users:
        needed |= Successor.LOGIN
    if plan.revoked.intersection(hold.serials):
        needed |= Successor.CERTIFICATE
    return needed


def with_recorded_servers(client: Client) -> Client:
    """Return the client with its list of servers marked as complete.

    If `hosts` has unresolved Outputs, the servers in the state then replace the unknown ones. A
    server that the state lacks is still noticed, because it has a member key in Patroni's scope.
    """
    return replace(client, delivery=client.delivery and replace(client.delivery, is_complete=True))


def is_waived(obstacle: ServerObstacle, accepted: Collection[str]) -> bool:
    """Return whether a demotion is accepted for each scope that may depend on the server.

    A pause does not count: it only defers the demotion, and does not protect vip-manager.
    """
    prefixes = obstacle.prefixes
    return bool(prefixes) and all(judge.may_harm(each, accepted) for each in prefixes)


def scopes_of(kind: str, keys: str, reading: ScopesReading) -> list[Scope]:
    """Return the scopes that a client with this prefix or key may run or follow."""
    if kind == VIP_MANAGER:
        return [each for each in reading.scopes if keys.startswith(each.prefix)]
    return [each for each in reading.scopes if kind == PATRONI and each.prefix.startswith(keys)]


def own_programs(reports: Iterable[DeliveryReport]) -> list[ClientProgram]:
    """Return the programs that use this cluster, and neither another etcd nor other keys."""
    return [each for report in reports for each in report.programs if not each.is_foreign]


def failed_visit_obstacle(address: str, error: str, *, may_delete: bool = False) -> ServerObstacle:
    """Return the obstacle for a server that could not be inspected.

    The obstacle names the cause if that is known, such as a wrong host key or a failing sudo.
    Otherwise it says that the server does not answer. Only with `may_delete` does it offer to
    delete the server from `hosts`, because no update checks a Patroni outside them.
    """
    if isinstance(error, Failure) and error.kind is not Kind.UNCLEAR:
        return _obstacle(
            address, Reason.NO_ANSWER, join(": ", [address, error.problem]), error.remedy
        )
    fix = "bring it back" + (", or delete it from `hosts` if it is gone" if may_delete else "")
    text = Text("{address} does not answer ({error})", address=address, error=error)
    return _obstacle(address, Reason.NO_ANSWER, text, fix)


def merged_lines(lines: Iterable[tuple[str, str]]) -> list[str]:
    """Merge equal lines about several servers into one. `lines` are pairs of address and text."""
    shared = merge_failures(MachineFailure(address, address, line) for address, line in lines)
    return [each.words + each.likewise for each in shared]


def member_title(member: Server) -> str:
    """Return the name of a member of Patroni, with its addresses."""
    return f"{member.name} ({join_words(member.hosts)})" if member.hosts else member.name


def _served_by(address: str, client: Client, scopes: Sequence[Scope]) -> tuple[str, ...]:
    if client.kind != PATRONI:
        return ()
    return tuple(s.prefix for s in scopes if any(address in each.hosts for each in s.servers))


def servers_without_key(client: Client, reports: Reports, reading: ScopesReading) -> set[str]:
    """Return the client's servers on which no Patroni that has a member key can run."""
    if client.kind != PATRONI:
        return {*reports}
    if not reading.is_current:
        return set()
    programs, taken = own_programs(reports.values()), set[str]()
    for scope in scopes_of(PATRONI, client.permission.key, reading):
        for member in scope.servers:
            if not any(_accounts_for(each, scope, member) for each in programs):
                # A member that advertises another name than in `hosts` may run on any server.
                taken |= reports.keys() & member.hosts or reports.keys()
    return reports.keys() - taken


def _all_prefixes(client: Client, reports: Reports, scopes: Sequence[Scope]) -> tuple[str, ...]:
    keys = client.permission.key
    if client.kind != PATRONI:
        return (keys.removesuffix("leader"),) if client.kind == VIP_MANAGER else ()
    known = {each.prefix for each in scopes}
    known |= {each.prefix for each in own_programs(reports.values()) if each.prefix}
    return tuple(sorted(known)) or (keys,)


def _obstacle(
    server: str, reason: Reason, text: str, fix: str = "", prefix: str = ""
) -> ServerObstacle:
    remedy = by_hand(Action.OTHER, fix) if fix else Remedy("")
    return ServerObstacle(server, reason, text, remedy, (prefix,) if prefix else ())


# ---- the servers


def _server_obstacles(
    client: Client,
    address: str,
    report: DeliveryReport,
    successor: Successor,
    keyless: Collection[str],
) -> Iterator[ServerObstacle]:
    if not report.has_answered:
        yield failed_visit_obstacle(address, report.error, may_delete=address in keyless)
    elif programs := own_programs([report]):
        for program in programs:
            if found := _judge_program(client, address, program, report.error, successor):
                prefix = program.prefix if client.kind == PATRONI else ""
                yield _obstacle(address, *found, prefix)
    elif report.error:
        yield _obstacle(address, Reason.UNDELIVERABLE, join(": ", [address, report.error]))
    # If no Patroni was found on this server, `_member_obstacles` notices a running one by its
    # member key. Other programs have no such key, so judge them by the files on the server.
    elif client.kind != PATRONI or report.settings.certificate:
        if lacks := _describe_missing(report.settings, successor):
            yield _obstacle(address, Reason.OUTDATED, join(" ", [address, lacks]))
        elif client.kind != PATRONI and (error := report.settings.login_error):
            yield _obstacle(address, *_failed_login(address, error))


def _judge_program(
    client: Client, address: str, program: ClientProgram, error: str, successor: Successor
) -> tuple[Reason, str, str] | None:
    """Return why a program is not verified, as reason, text and fix; None if it is verified."""
    name = _PROGRAMS.get(client.kind, program.unit or client.name)
    who = join(" on ", [name if program.is_running else f"the stopped {name}", address])
    settings, lacks = program.settings, _describe_missing(program.settings, successor)
    has_other_paths = client.kind == PATRONI and program.is_running and program.needs_restart
    if lacks and (problem := program.problem or error):
        reason = Reason.OVERRIDDEN if program.overrides else Reason.UNDELIVERABLE
        return reason, who + f" {lacks}: " + problem, ""
    if program.is_running and program.needs_restart and program.problem:
        # The program would not start with its present settings, so report that problem before
        # asking for a restart.
        return Reason.UNDELIVERABLE, who + " needs a restart, but first: " + program.problem, ""
    if has_other_paths:
        text = who + " was started with other paths of its certificates"
        return Reason.NEEDS_RESTART, text, _advise_restart(client, program)
    if lacks:
        return Reason.OUTDATED, who + f" {lacks}", ""
    if settings.login_error or (program.is_running and not settings.login_works):
        return _failed_login(who, settings.login_error or program.problem or error)
    return _judge_process(client, who, program, error, successor) if program.is_running else None


def _judge_process(
    client: Client, who: str, program: ClientProgram, error: str, successor: Successor
) -> tuple[Reason, str, str] | None:
    """Return reason, text and fix if a running program may not have loaded its new files.

    Patroni reads its certificates and CAs for each connection, so only its login needs a reload. A
    Kubernetes API server rereads only its certificates, and needs a restart for anything else.
    """
    cause = Text(" ({error})", error=error) if error else ""
    if client.kind == PATRONI:
        if Successor.LOGIN in successor and not program.has_loaded_login:
            return Reason.NOT_RELOADED, who + " was not seen to reload its new login" + cause, ""
        return None
    rereads = client.kind == KUBERNETES and successor == Successor.CERTIFICATE
    if not program.needs_restart or rereads:
        return None
    is_automatic = client.delivery and client.delivery.restart
    fix = f"turn `restart` on for {client.name}, or {_advise_restart(client, program)}"
    text = who + " has not restarted with its new files" + cause
    return Reason.NEEDS_RESTART, text, "" if is_automatic else fix


def _describe_missing(settings: FoundSettings, successor: Successor) -> str:
    parts = [part for part, of in _PARTS.items() if of in successor and part in settings.differs]
    if parts:
        return f"lacks the new {join_words(parts)}"
    return "" if settings.certificate else "has no certificate that could be read"


def _failed_login(who: str, error: str) -> tuple[Reason, str, str]:
    if not error:
        return Reason.LOGIN_FAILS, Text("no login was tried for {who}", who=who), ""
    fix = "make sure that it can read its files and reach the members"
    text = Text("a login with the settings of {who} fails ({error})", who=who, error=error)
    return Reason.LOGIN_FAILS, text, fix


def advise_patroni_restart(program: ClientProgram, owner: str = "") -> str:
    """Return the steps that try Patroni's files as their owner, and then restart it in a pause."""
    user = owner or "postgres"
    return PatroniCommands(program.config, program.unit, user, program.variables).checked_restart


def _advise_restart(client: Client, program: ClientProgram) -> str:
    if client.kind == PATRONI:
        return advise_patroni_restart(program, client.delivery.owner if client.delivery else "")
    restart = f"run `systemctl restart {program.unit}` there" if program.unit else "restart it"
    return f"{restart}, but {AFTER_LEADER}" if client.kind == VIP_MANAGER else restart


# ---- Patroni's keys


def _key_obstacles(
    keys: str, reading: ScopesReading, known: Sequence[str] = ()
) -> Iterator[ServerObstacle]:
    """Yield an obstacle if Patroni's keys may not show all servers below the prefix `keys`.

    The obstacle applies to the whole prefix, which may have more scopes than `known`.
    """
    if not reading.is_current:
        fix: str = Text("correct what {etcd-cluster:status} reports")
    elif _may_hide_scopes(keys, reading):
        fix = "give each scope a client with its exact prefix"
    else:
        return
    text = f"Patroni's keys do not show which servers run ({reading.doubt})"
    obstacle = _obstacle("", Reason.UNKNOWN_SERVERS, text, fix)
    yield replace(obstacle, prefixes=tuple(sorted({keys, *known})))


def _may_hide_scopes(keys: str, reading: ScopesReading) -> bool:
    """Return whether the search for scopes skipped a part of the prefix `keys`.

    The search reads each declared prefix separately, so only a skipped part within it can hide a
    scope.
    """
    return not reading.scope(keys) and any(each.startswith(keys) for each in reading.skipped)


def _member_obstacles(
    client: Client, reports: Reports, scopes: Sequence[Scope], others: Sequence[DeliveryReport]
) -> Iterator[ServerObstacle]:
    """Yield an obstacle for each live member whose Patroni was not found on any server.

    Members are matched by name, because they may advertise other addresses than `hosts` has.
    """
    silent = {address for address, each in reports.items() if not each.has_answered}
    programs = own_programs(reports.values())
    programs += (
        each
        for each in own_programs(report for report in others if report.client != client.name)
        if each.has_loaded_login and each.settings.user and not _has_foreign_identity(each)
    )
    for scope in scopes:
        for member in scope.servers:
            is_found = any(_accounts_for(each, scope, member) for each in programs)
            if not is_found and silent.isdisjoint(member.hosts):
                yield _unlisted_obstacle(client, reports, scope, member)


def _has_foreign_identity(program: ClientProgram) -> bool:
    return not {delivery.USER, delivery.CERTIFICATE}.isdisjoint(program.settings.differs)


def _accounts_for(program: ClientProgram, scope: Scope, member: Server) -> bool:
    """Return whether the program is the Patroni behind a member key.

    A key outlives its Patroni for `ttl`, so a stopped program can match. But a stopped program does
    not match a key that is still renewed, because another process must be renewing that key.
    """
    has_ended = scope.is_silent(member) or member.state == "stopped"
    is_same = (program.prefix, program.name) == (scope.prefix, member.name)
    return is_same and (program.is_running or has_ended)


def _unlisted_obstacle(
    client: Client, reports: Reports, scope: Scope, member: Server
) -> ServerObstacle:
    text = f"{member_title(member)} is a live member of scope {scope.name}"
    fix = "add its server there"
    if address := next((each for each in member.hosts if each in reports), ""):
        problems = [each.problem for each in reports[address].programs if each.problem]
        text += join(": ", [", but its Patroni was not found there", *problems])
        fix = f"check `unit` and `config` of {client.name}, or wait {scope.ttl} s if it has stopped"
    elif all(each.has_answered for each in reports.values()):
        text += f" that the `hosts` of {client.name} lack"
    else:
        text += f", and runs on none of the `hosts` of {client.name} that answered"
        fix += " if it is missing"
    return _obstacle(address or member.name, Reason.UNLISTED, text, fix, scope.prefix)
