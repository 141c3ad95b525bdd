"""The single measures towards a primary. `cures` decides which of them comes next.

A step that can make a server lead passes the gate. Without proof, that step is only an alternative.
"""

from collections.abc import Sequence
from typing import NamedTuple

from etcd_component.advice.remedy import NO_REMEDY, Command, Remedy, Step
from etcd_component.shared.patroni.scope import Server
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres import steps
from etcd_component.status.findings.postgres.gate import find_proof
from etcd_component.status.findings.postgres.servers import ScopeServers, describe_absences
from etcd_component.text.words import some_of


class Cure(NamedTuple):
    """What to do about a missing primary."""

    remedy: Remedy
    cause: str = ""
    """Why that is the next step."""
    alternative: Remedy = NO_REMEDY
    """What is left if the remedy is impossible. It has no proof."""


def pass_gate(
    servers: ScopeServers,
    chosen: DatabaseServer,
    step: Step | None,
    cause: str = "",
    then: Sequence[Step] = (),
) -> Cure | None:
    """Return a step that can make `chosen` lead, or the wait for its proof; None without proof."""
    proof = find_proof(servers, chosen)
    if proof.doubts or not step:
        return None
    if proof.is_early:
        return wait(servers, "etcd or Patroni has just started, so the keys may be outdated")
    return Cure(steps.take([step, *then]), cause)


def promote_furthest_ahead(servers: ScopeServers) -> Cure | None:
    """Return the failover to the server that is furthest ahead; None without proof."""
    best = furthest_ahead(servers.present)
    return pass_gate(servers, best, steps.failover(servers, best)) if best else None


def go_on_without_proof(servers: ScopeServers) -> Remedy:
    """Return the commands that give up the missing servers; none while one of them answers."""
    if not (servers.scope.has_pause or servers.is_blocked):
        stopped = [each for each in servers.absent if each.is_stopped]
        return as_alternative(pause_and_bring_back(servers, stopped) or fail_over(servers))
    if not servers.may_all_absent_be_gone:
        return NO_REMEDY
    return as_alternative(start_standbys(servers) or fail_over(servers))


def as_alternative(commands: Sequence[Step]) -> Remedy:
    """Return steps that have no proof, with a warning of their cost."""
    if not commands:
        return NO_REMEDY
    return Remedy(
        "if that is impossible, and at the risk of commits, {go}", go=steps.take(commands)
    )


def fail_over(servers: ScopeServers) -> list[Step]:
    """Return the failover that loses the least, once no further server is about to show up."""
    keys = [(each, each.live_key) for each in servers.present_with_data]
    able = (e for e, key in keys if key and not (key.fails_to_start or servers.is_left_stopped(e)))
    is_pending = not all(each.place for each in able)
    has_served = servers.view.has_served_for(servers.scope.ttl)
    if is_pending or not (has_served and servers.may_all_absent_be_gone):
        return []
    best = furthest_ahead([each for each, key in keys if key and not key.is_barred])
    command = steps.failover(servers, best) if best else None
    return [command] if command else []


def furthest_ahead(candidates: Sequence[DatabaseServer]) -> DatabaseServer | None:
    """Return the server with the latest position; None if none shows a position."""
    ranks = {
        each: (each.place, not each.live_key.is_barred, each.led_last)
        for each in candidates
        if each.place and each.live_key
    }
    return max(ranks, key=lambda each: ranks[each], default=None)


def pause_and_bring_back(servers: ScopeServers, absent: Sequence[DatabaseServer]) -> list[Step]:
    """Return the steps that bring back these servers in a pause; none if that needs no pause.

    It does if a returning server could win without the commits of one that the election leaves
    out: one whose Patroni is stopped, or a last primary that runs and is not elected.
    """
    # A Patroni without a key may be cut off from etcd, and still run the primary.
    if any(each.program and not each.is_stopped for each in servers.absent):
        return []
    left_out = [e for e in servers.all if steps.start_patroni(e) or (e.led_last and e.place)]
    pause = steps.pause(servers, left_out[0]) if left_out else None
    returns = steps.bring_back(sorted(absent, key=lambda each: not each.is_stopped))
    return [pause, *returns] if pause and returns else []


def start_standbys(servers: ScopeServers) -> Sequence[Command]:
    """Return the commands that start each stopped PostgreSQL of a paused scope as a standby."""
    stopped = (e for e in servers.present_with_data if servers.is_left_stopped(e))
    return [*filter(None, (steps.start_as_standby(servers, each) for each in stopped))]


def bring_back(servers: ScopeServers) -> Cure | None:
    """Return the steps that bring the absent servers back, in a pause or under a block.

    The Patroni of a running primary would take the lock at once, so it waits for silent machines.
    """
    is_any_silent = any(map(steps.boot, servers.absent))
    found = steps.bring_back(e for e in servers.absent if not (e.runs_as_primary and is_any_silent))
    return Cure(steps.take(found), describe_absences(servers.absent)) if found else None


def make_inspectable(candidates: Sequence[DatabaseServer]) -> Cure | None:
    """Return the cure for those of these machines that answer, and show no Patroni."""
    hidden = [each for each in candidates if steps.make_inspectable(each)]
    remedy = steps.take(map(steps.make_inspectable, hidden))
    return Cure(remedy, describe_absences(hidden)) if hidden else None


def boot(servers: ScopeServers, candidates: Sequence[DatabaseServer]) -> Cure | None:
    """Return the cure for those of these machines that do not answer."""
    silent = [each for each in candidates if steps.boot(each)]
    if not silent:
        return None
    cause = describe_absences(silent)
    return Cure(steps.take(map(steps.boot, silent)), cause, go_on_without_proof(servers))


def await_postgresql(
    servers: ScopeServers, candidates: Sequence[DatabaseServer], cause: str = ""
) -> Cure | None:
    """Return the cure for the first of these members whose PostgreSQL shows no position."""
    down = [each for each in candidates if each.live_key and not _is_up(each.live_key)]
    if failing := [each for each in down if not each.is_starting]:
        remedy = steps.take(map(steps.find_out_why, failing))
        return Cure(remedy, cause, go_on_without_proof(servers))
    starting = some_of(each.label for each in down)
    return wait(servers, f"PostgreSQL is starting on {starting}") if down else None


def ask_again(servers: ScopeServers) -> Cure:
    """Return the cure for members that run, where Patroni is free to elect and has not."""
    cause = describe_absences(servers.absent)
    return wait(servers, cause)._replace(alternative=go_on_without_proof(servers))


def wait(servers: ScopeServers, cause: str) -> Cure:
    """Return the cure for a situation that should end by itself within one `ttl`."""
    return Cure(steps.take([steps.wait(servers.scope.ttl)]), cause)


def _is_up(member: Server) -> bool:
    return member.is_running and bool(member.position)
