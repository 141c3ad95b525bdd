"""What an update says of its delivery: what it has done, and which servers are behind."""

import re
from collections.abc import Collection, Iterator
from dataclasses import replace

from etcd_component.advice.clients import PATRONI
from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, join
from etcd_component.model import Client
from etcd_component.model.words import join_words, some_of
from etcd_component.plan.delivery import verification
from etcd_component.plan.delivery.types import CredentialRotation
from etcd_component.resources.delivery.deployer import ClientOnServer
from etcd_component.resources.delivery.procedure import Procedure
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import DeliveryReport

_AGAIN = Remedy("Then run {up} again", up=UP)


def achievements(done: Procedure) -> Iterator[str]:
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
        parts += (f"retired {what}" for each in ended if (what := _retired(done, each)))
        if parts:
            yield f"Client {client.name}: {'; '.join(parts)}."


def warnings(done: Procedure) -> Iterator[str]:
    """Yield a paragraph for each open rotation, and for each client with a server behind."""
    said: list[str] = []
    for rotation in done.left.unfinished:
        causes = [str(each) for each in done.obstacles.get(rotation.client, ())]
        said += causes
        yield _open_rotation(done, rotation, causes)
    reading = done.site.read_scopes() if done.deployer.written or done.finished else ScopesReading()
    for client in done.goal.plan.clients:
        lines: list[str] = []
        for line, gist in _faults(done, client, reading):
            if not any(re.search(gist, each) for each in (*said, *lines)):
                lines.append(line)
        if lines:
            yield _paragraph(_behind(done, client), [*lines, _AGAIN])
    for rotation in done.finished:
        if not rotation.successors and (what := _retired(done, rotation)):
            yield (
                f"client {rotation.client}: retired {what}, and delivered nothing, because no"
                " client with `hosts` succeeds it. A program that has used it needs new files"
                " and a reload now, and a paused Patroni before its resume."
            )


def notes(done: Procedure) -> Iterator[str]:
    """Yield what else the servers have remarked."""
    for place, report in done.deployer.reports.items():
        yield from (f"client {place.client} on {place.address}: {note}" for note in report.notes)


def _addresses(client: Client, places: Collection[ClientOnServer]) -> list[str]:
    servers = client.delivery.servers if client.delivery else ()
    return [each.address for each in servers if ClientOnServer(client.name, each.address) in places]


def _retired(done: Procedure, rotation: CredentialRotation) -> str:
    """Name what the end of a rotation takes away; empty after a reverted revocation."""
    declared = {each.user for each in done.goal.bundles.values()} | done.goal.passwords.keys()
    parts = [f"user {user}" for user in rotation.hold.users if user not in declared]
    if rotation.client in done.goal.passwords:
        is_replaced = {*rotation.passwords[:1]} != {done.goal.passwords[rotation.client]}
        has_old = is_replaced if rotation in done.finished else done.lacks_password(rotation.client)
        parts.append("the old password" if has_old else "any interim user")
    if count := len(done.goal.plan.revoked.intersection(rotation.hold.serials)):
        parts.append("the old certificate" + "s" * (count > 1))
    return join_words(parts)


def _open_rotation(done: Procedure, rotation: CredentialRotation, causes: list[str]) -> str:
    name = join_words(rotation.successors or [rotation.client])
    what = _retired(done, rotation) or "what it holds"
    if not causes:
        head = f"client {name}: the members have not all retired {what}"
        fix = Remedy("Run {up} again when all members answer", up=UP)
        return _paragraph(head, [*dict.fromkeys(done.errors), fix])
    fix = _AGAIN
    if rotation.kind == PATRONI:
        fix += Text(". To lock those servers out instead, list the scope in {etcd_accept_demotion}")
    verb = "stay" if " and " in what or what.endswith("certificates") else "stays"
    return _paragraph(f"client {name}: {what} {verb} valid for now", [*causes, fix])


def _behind(done: Procedure, client: Client) -> str:
    head = f"client {client.name}: not every server is up to date"
    ended = (_retired(done, each) for each in done.finished if client.name in each.successors)
    if what := join_words(filter(None, ended)):
        return f"{head}, and one that still has {what} is locked out"
    return f"{head}; each keeps the files that it has"


def _faults(done: Procedure, client: Client, reading: ScopesReading) -> Iterator[tuple[str, str]]:
    """Yield a line for each fault, with the pattern of another line that has said the same."""
    reports = done.deployer.reports_of(client.name)
    if not reports and done.lacks_password(client.name):
        return  # No server was asked, because etcd has not said which password it has.
    lenient = {address: _without_proofs(each) for address, each in reports.items()}
    others = done.deployer.reports.values()
    for each in verification.unverified(
        client, lenient, reading, ~verification.Successor(0), others=others
    ):
        yield str(each), re.escape(each.text)
    for address, report in reports.items():
        for fault in filter(None, (report.error, *(each.problem for each in report.programs))):
            yield f"{address}: " + fault, rf"\b{re.escape(address)}[:), ].*{re.escape(fault)}"
    for address in _addresses(client, done.deployer.spared):
        line = f"the primary on {address} was not reloaded, because that failed on a replica"
        yield line, re.escape(line)


def _without_proofs(report: DeliveryReport) -> DeliveryReport:
    """Count as done what only a rotation has to prove: a login, and a reload that is not due."""
    programs = (
        replace(
            each,
            has_loaded_login=not each.reload_is_due,
            settings=replace(each.settings, login_works=not each.settings.login_error),
        )
        for each in report.programs
    )
    return replace(report, programs=tuple(programs))


def _paragraph(head: str, lines: list[str]) -> str:
    return join(".\n  ", [head, *lines]) + "."
