"""The messages after a delivery: what it has done, and which servers are not up to date.

A delivery writes each client's files on the servers that run it, and reloads its programs. A
rotation replaces a client's credentials, and stays open until its servers use the new ones.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import cache

from etcd_component.advice.clients import PATRONI
from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, join
from etcd_component.model import Client
from etcd_component.plan.delivery import verification
from etcd_component.plan.delivery.coverage import new_servers
from etcd_component.plan.delivery.lasting_access import access_to_end, name_access, ways_to_lock_out
from etcd_component.plan.delivery.types import CredentialRotation, DeliveryPlan
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.delivery.deployer import ClientOnServer
from etcd_component.resources.delivery.procedure import Procedure
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.text.words import inflect, join_words, sentence, some_of

_AGAIN = Remedy("Then run {up} again", up=UP)
_OLD_PASSWORD, _TEMPORARY = "the old password", "the temporary user for the change of password"
_ENDED, _VALID, _UNKNOWN = "no longer work<s|>", "stay<s|> valid for now", "may still work"


def describe_changes(done: Procedure) -> Iterator[str]:
    """Yield a sentence for each client for which something has changed."""
    for client in done.goal.plan.clients:
        written = _addresses(client, done.deployer.written)
        reloaded = _addresses(client, done.deployer.reloaded)
        parts = [f"delivered its files to {some_of(written)}"] if written else []
        if reloaded:
            action = "reloaded Patroni" if client.kind == PATRONI else "restarted its program"
            where = "there" if reloaded == written else f"on {some_of(reloaded)}"
            parts.append(f"{action} {where}")
        ended = (each for each in done.finished if client.name in each.successors)
        parts += filter(None, (_describe_finished_rotation(done, each) for each in ended))
        if parts:
            yield f"Client {client.name}: {'; '.join(parts)}."


def next_steps(done: Procedure, plan: ClusterPlan) -> Iterator[Message]:
    """Yield a note to start Patroni on the servers that have received their first files.

    Patroni's keys decide too, because a visit misses a Patroni in a container, or one that starts
    right after it.
    """
    read_scopes = cache(done.site.read_scopes)
    for client in done.goal.plan.clients:
        reports, new = done.deployer.reports_of(client.name), new_servers(plan, client)
        written = _addresses(client, done.deployer.written)
        idle = [each for each in written if each in new and _is_ready_to_start(reports[each])]
        if client.kind != PATRONI or not idle:
            continue
        keyless = verification.servers_without_key(client, reports, read_scopes())
        scopes = verification.scopes_of(PATRONI, client.permission.key, read_scopes())
        if idle := [each for each in idle if each in keyless]:
            text = f"Client {client.name}: now start Patroni on {some_of(idle)}."
            if idle[1:] and not (scopes and all(each.leading for each in scopes)):
                text += " If PostgreSQL already has data, begin with the primary."
            yield Message(text, code="start-patroni", rank=Rank.NOTE, afterwards=text)


def _is_ready_to_start(report: DeliveryReport) -> bool:
    """Return whether the delivery had no error, and no program runs or has a problem.

    A Patroni that already runs with another DCS must be migrated instead of started.
    """
    return not (report.error or any(each.is_running or each.problem for each in report.programs))


def warnings(done: Procedure, *, fails: bool = False) -> Iterator[Message]:
    """Yield warnings about unfinished work: first the consequences, then causes, then the fix.

    If the update `fails`, only its error says how to go on without a server.
    """
    reading = done.site.read_scopes() if done.deployer.written or done.finished else ScopesReading()
    rotations = done.left.unfinished
    if stuck := [each for each in rotations if not done.obstacles.get(each.client)]:
        errors = " (" + join("; ", dict.fromkeys(done.errors)) + ")" if done.errors else ""
        yield _warning(
            "rotation-unfinished",
            *(_describe_open_rotation(done, each) for each in stuck),
            "The change is not finished on all members" + errors,
            remedy=Remedy("Run {up} again when all members answer", up=UP),
        )
    waiting = [each for each in rotations if each not in stuck]
    shortcuts = [] if fails else _advise_lockouts(done, waiting, reading)
    yield from _warn_of_servers(done, waiting, reading, shortcuts)
    for rotation in done.finished:
        if not rotation.successors and (what := _describe_finished_rotation(done, rotation)):
            yield Message(
                f"client {rotation.client}: {what}. No server got new files, because no client with"
                " `hosts` takes its place. A program that has used it needs new files and a reload"
                " now, and a paused Patroni before its resume.",
                code="no-successor",
                rank=Rank.URGENT,
            )


def describe_failure(
    plan: DeliveryPlan, lasting: Sequence[CredentialRotation], done: Procedure | None
) -> str:
    """Return the error of an update that leaves access valid which was to end.

    `lasting` are the rotations that keep it valid. `done` is None if the update did not deliver.
    """
    found = [each for e in lasting for each in done.obstacles.get(e.client, ())] if done else []
    if done is None:
        fix = Remedy("Fix: run {up} for the whole stack", up=UP)
    elif servers := sorted({each.server for each in found if each.server}):
        fix = Remedy(
            "Fix: bring {servers} back or up to date, as the warning above says, and run {up}"
            " again",
            servers=some_of(servers),
            up=UP,
        )
    else:
        fix = Remedy("Fix: correct what the warning above names, and run {up} again", up=UP)
    named = []
    for rotation in lasting:
        users, certificates = name_access(access_to_end(rotation, plan.users, plan.revoked))
        if done and {*rotation.hold.users} <= {*done.released_users} and certificates:
            users = []
        named.append(f"{join_words([*users, *certificates])} of client {rotation.client}")
    problem = Coded(
        "access-not-ended",
        "access that was to end {works}: {access}. Each update fails until it has ended",
        works=_UNKNOWN if done and not found else "still works",
        access="; ".join(named),
    )
    shortcuts = _advise_lockouts(done, lasting, done.site.read_scopes()) if done and found else []
    return join("\n  ", (each + "." for each in (join(". ", [problem, fix]), *shortcuts)))


def notes(done: Procedure) -> Iterator[str]:
    """Yield the notes in the servers' reports."""
    for place, report in done.deployer.reports.items():
        yield from (f"client {place.client} on {place.address}: " + note for note in report.notes)


def _addresses(client: Client, places: Collection[ClientOnServer]) -> list[str]:
    servers = client.delivery.servers if client.delivery else ()
    return [each.address for each in servers if ClientOnServer(client.name, each.address) in places]


def _name_former_credentials(
    done: Procedure, rotation: CredentialRotation
) -> tuple[list[str], list[str]]:
    """Return phrases for the users and the certificates that the end of a rotation invalidates."""
    return name_access(access_to_end(rotation, done.goal.plan.users, done.goal.plan.revoked))


def _replaces_password(done: Procedure, rotation: CredentialRotation) -> bool:
    """Return whether this update has to replace the password of the rotation's user.

    Return False if an earlier update has already set the password, or if the edit was reverted.
    """
    declared = done.goal.passwords.get(rotation.client)
    planned = done.goal.plan.rotations.for_client(rotation.client) or rotation
    return declared not in planned.passwords[:1]


def _name_retired_credentials(done: Procedure, rotation: CredentialRotation) -> list[str]:
    """Return phrases for the credentials that a finished rotation has invalidated.

    The list is empty after a reverted revocation.
    """
    users, certificates = _name_former_credentials(done, rotation)
    if rotation.client in done.goal.passwords:
        users.append(_OLD_PASSWORD if _replaces_password(done, rotation) else _TEMPORARY)
    return [*users, *certificates]


def _describe_finished_rotation(done: Procedure, rotation: CredentialRotation) -> str:
    retired = _name_retired_credentials(done, rotation)
    return sentence(retired, _ENDED) if retired else ""


def _describe_open_rotation(done: Procedure, rotation: CredentialRotation) -> str:
    """Return a sentence that says which credentials of an open rotation still work.

    After a failed request to etcd, the sentence says only that they may still work.
    """
    name, (users, certificates) = rotation.client, _name_former_credentials(done, rotation)
    held = _VALID if done.obstacles.get(name) else _UNKNOWN
    has_released = {*rotation.hold.users} <= {*done.released_users}
    states: dict[str, list[str]] = defaultdict(list)
    if name in done.goal.passwords:
        if done.lacks_password(name):
            states[_VALID if done.knows_password(name) else _UNKNOWN].append(_OLD_PASSWORD)
        else:
            if _replaces_password(done, rotation):
                states["works"].append("the new password")
                states[_ENDED].append(_OLD_PASSWORD)
            else:
                states["works"].append("only its current password")
            states[_UNKNOWN] += [] if has_released else [_TEMPORARY]
    states[_ENDED if has_released else held] += users
    states[held] += certificates
    facts = ", and ".join(sentence(what, state) for state, what in states.items() if what)
    names = join_words(rotation.successors or [name])
    return f"client {names}: {facts or 'no login or certificate ends'}"


def _warn_of_servers(
    done: Procedure,
    waiting: list[CredentialRotation],
    reading: ScopesReading,
    shortcuts: Sequence[str],
) -> Iterator[Message]:
    """Yield one warning about the servers that are not up to date or that block a rotation.

    The warning covers all clients, because one server may have several clients.
    """
    heads = [_describe_open_rotation(done, each) for each in waiting]
    obstacles = [each for rotation in waiting for each in done.obstacles[rotation.client]]
    causes = [(each.server, str(each)) for each in obstacles]
    named = {name for each in waiting for name in each.successors}
    behind: dict[str, list[str]] = defaultdict(list)
    for client in done.goal.plan.clients:
        faults = [*_find_faults(done, client, reading)]
        for address, line, fault in faults:
            if not any(at == address and fault in _values(said) for at, said in causes):
                causes.append((address, line))
        ended = (each for each in done.finished if client.name in each.successors)
        lost = " or ".join(what for each in ended for what in _name_retired_credentials(done, each))
        if faults and (lost or client.name not in named):
            behind[lost].append(client.name)
    for lost, names in behind.items():
        heads.insert(
            0 if lost else len(heads), _describe_outdated_servers(names, lost)
        )  # A lockout comes first.
    if heads:
        lines = verification.merged_lines(causes)
        remedy = join(". ", [_AGAIN, *shortcuts])
        warning = _warning("servers-behind", *heads, *lines, remedy=remedy)
        has_lockout = any(lost for lost in behind)
        yield replace(warning, rank=Rank.URGENT) if has_lockout else warning


def _advise_lockouts(
    done: Procedure, rotations: Sequence[CredentialRotation], reading: ScopesReading
) -> list[str]:
    obstacles = {each: done.obstacles.get(each.client, ()) for each in rotations}
    ways = ways_to_lock_out(obstacles, reading, done.goal.accept_demotion)
    return [Text("If you cannot wait, {way}", way=each) for each in ways]


def _describe_outdated_servers(clients: list[str], lost: str) -> str:
    head = f"{inflect('client<|s>', clients)} {join_words(clients)}: not every server is up to date"
    if lost:
        return f"{head}, and one that still has {lost} is locked out"
    return f"{head}; each keeps the files that it has"


def _find_faults(
    done: Procedure, client: Client, reading: ScopesReading
) -> Iterator[tuple[str, str, str]]:
    """Yield each fault as the server's address, the line to show, and the error in that line."""
    reports = done.deployer.reports_of(client.name)
    if not reports and done.lacks_password(client.name):
        return  # No server was visited, because it is unknown which password etcd accepts.
    lenient = {address: _without_proofs(each) for address, each in reports.items()}
    others = done.deployer.reports.values()
    for each in verification.all_obstacles(
        client, lenient, reading, ~verification.Successor(0), others=others
    ):
        yield each.server, str(each), each.text
    for address, report in reports.items():
        if report.has_answered:
            for fault in filter(None, (report.error, *(e.problem for e in report.programs))):
                yield address, join(": ", [address, fault]), fault
    for address in _addresses(client, done.deployer.spared):
        line = Text(
            "the primary on {address} was not reloaded, because that failed on a replica",
            address=address,
        )
        yield address, line, line


def _values(line: object) -> Iterator[object]:
    """Yield a line and the values that it was made from, such as the error of a server."""
    yield line
    if isinstance(line, Text):
        for value in line.values.values():
            yield from _values(value)


def _without_proofs(report: DeliveryReport) -> DeliveryReport:
    """Return a copy of the report that assumes success wherever no failure was seen.

    A credential rotation needs proof that a login works and is loaded. In the copy, a login counts
    as working unless it has failed, and as loaded unless a reload is due.
    """
    programs = (
        replace(
            each,
            has_loaded_login=not each.reload_is_due,
            settings=replace(each.settings, login_works=not each.settings.login_error),
        )
        for each in report.programs
    )
    return replace(report, programs=tuple(programs))


def _warning(code: str, *clauses: str, remedy: str) -> Message:
    headline, *details = (each + "." for each in clauses)
    return Message(headline, remedy + ".", details=tuple(details), code=code)
