"""The way back to a primary for a scope without a working leader.

Patroni elects, and nothing here predicts the winner. A step that can make a server lead passes the
gate. Without proof, the remedy is what brings the proof, and that step is only an alternative.
"""

from collections.abc import Sequence
from typing import NamedTuple

from etcd_component.advice.remedy import NO_REMEDY, Action, Command, Remedy, Step, by_hand
from etcd_component.shared.patroni.scope import Server
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres import steps
from etcd_component.status.findings.postgres.gate import find_contradictions, find_proof
from etcd_component.status.findings.postgres.servers import ScopeServers, describe_absence
from etcd_component.text.words import some_of


class Cure(NamedTuple):
    """What to do about a missing primary."""

    remedy: Remedy
    cause: str = ""
    """Why that is the next step."""
    alternative: Remedy = NO_REMEDY
    """What is left if the remedy is impossible. It has no proof."""


def find_cure(servers: ScopeServers) -> Cure | None:
    """Return the next step towards a primary; None if only Patroni's log can tell it."""
    scope = servers.scope
    if cure := _await_running_primary(servers):
        return cure
    if servers.is_blocked:
        return _compare_servers(servers)
    if not scope.has_pause:
        return _recover_last_primary(servers) or _recover_unknown_primary(servers)
    if scope.is_standby:
        return _resume_standby_cluster(servers)
    return _restart_last_primary(servers) or _compare_servers(servers)


def advise_on_stale_primary(servers: ScopeServers, stale: DatabaseServer) -> Remedy:
    """Return the advice for a running primary that is contradicted.

    It is the reader's decision, because one of two timelines loses its commits.
    """
    scope = servers.scope
    warning, pause = "do not resume yet: ", ""
    if not scope.has_pause:
        warning, pause = "", servers.view.advise_patronictl(scope, "patronictl pause") + ", "
    return by_hand(
        Action.DECIDE,
        f"{warning}{stale.label} may be a stale primary, and Patroni would discard the commits of"
        f" its successor. If this stays for {scope.ttl} s, and you want those: {pause}stop"
        f" PostgreSQL on {stale.label}, keep a copy of its data for its own latest commits, create"
        " `standby.signal` there as PostgreSQL's user, and ask again",
    )


def _await_running_primary(servers: ScopeServers) -> Cure | None:
    """Handle a PostgreSQL that runs as a primary, whose Patroni would take the lock."""
    for each in servers.all:
        is_primary = each.runs_as_primary or (each.is_standby is False and each.is_starting)
        # A standby that has the lock promotes itself without an election.
        is_promoting = each.place and each.name == servers.scope.leader
        if (is_primary or is_promoting) and (signs := find_contradictions(servers, each)):
            return Cure(advise_on_stale_primary(servers, each), some_of(signs))
        if is_primary and not each.is_absent:
            return _wait(servers, f"{each.label} runs or starts as a primary")
    return None


def _recover_last_primary(servers: ScopeServers) -> Cure | None:
    """Outside a pause, attend to the last primary alone, so that no replica wins before it."""
    name, last = servers.last_name, servers.last
    if not name or (last and find_contradictions(servers, last)):
        return None
    cause = "" if servers.scope.leader else f"{name} led last"
    candidates = [last] if last else [each for each in servers.absent if not each.name]
    if candidates[1:]:
        return None  # Nothing shows which of these machines is the last primary.
    if cure := _boot(servers, candidates) or _make_inspectable(candidates):
        return cure._replace(cause=", and ".join(filter(None, (cause, cure.cause))))
    if last and last.is_stopped:
        order = f"{name} led last, so start no other server until it leads"
        return _pass_gate(servers, last, steps.start_patroni(last), order)
    if last and last.live_key:
        # If it has long run and does not lead, Patroni may know of a successor that is absent.
        may_lead_soon = servers.scope.leader or find_proof(servers, last).is_early
        cure = _await_postgresql(servers, [last], cause)
        return cure or (_ask_again(servers) if may_lead_soon else None)
    if servers.scope.leader or not servers.present or (last and last.program):
        return Cure(NO_REMEDY, cause)  # Patroni may run there, and be cut off from etcd.
    words = f"bring back {name} with its data, and start Patroni there"
    return Cure(by_hand(Action.DECIDE, words), cause, _go_on_without_proof(servers))


def _recover_unknown_primary(servers: ScopeServers) -> Cure | None:
    """Outside a pause, bring all servers back so that none wins by an earlier start."""
    present = [each for each in servers.present if each.has_data]
    # A replica may need WAL from the primary to finish its start, so that delays nothing.
    failing = [each for each in present if not each.is_starting]
    stopped = [each for each in servers.absent if each.is_stopped]
    # A cured server could win against a former primary that is stopped, so the pause comes first.
    may_cure = not any(each.is_standby is False for each in stopped)
    if cure := _await_postgresql(servers, failing if may_cure else []):
        return cure
    if cure := _make_inspectable(servers.absent):
        return cure
    cause = some_of(map(describe_absence, servers.absent))
    if len(stopped) == 1 and find_proof(servers, stopped[0]).holds:
        return _pass_gate(servers, stopped[0], steps.start_patroni(stopped[0]), cause)
    if start := _pause_and_bring_back(servers, servers.absent):
        cause += "; a pause keeps a lagging replica from winning by an earlier start"
        return Cure(steps.take(start), cause)
    if cure := _boot(servers, servers.absent) or _await_postgresql(servers, present):
        return cure
    # Patroni may never elect if the last primary, or the synchronous standby, has lost its data.
    last = servers.last
    has_lost_data = present != servers.present or (last and find_contradictions(servers, last))
    cure = _promote_furthest_ahead(servers) if has_lost_data else None
    return cure or (_ask_again(servers) if present else None)


def _restart_last_primary(servers: ScopeServers) -> Cure | None:
    """In a pause, start the last primary as it is, which makes it the leader."""
    last = servers.last
    if not last or last.is_absent or last.is_standby is not False:
        return None
    cause = f"a paused Patroni starts no PostgreSQL, and {last.name} led last"
    if _state(last) == "stopped":
        start = steps.restart(servers, last)
        return _pass_gate(servers, last, start, cause, then=steps.if_start_fails([start]))
    return None if find_proof(servers, last).doubts else _await_postgresql(servers, [last], cause)


def _compare_servers(servers: ScopeServers) -> Cure | None:
    """In a pause or under a block, get all positions, and then name the server that is ahead.

    No standby promotes itself there, so the servers may come back in any order.
    """
    if cure := _bring_back(servers):
        return cure._replace(alternative=_go_on_without_proof(servers))
    if any(map(servers.has_just_started, servers.absent)):
        return _wait(servers, "a Patroni has just started, and has no member key yet")
    if starts := _start_standbys(servers):
        cause = "only a running standby shows its position"
        remedy = steps.take([*starts, *steps.if_start_fails(starts)])
        return Cure(remedy, cause, _as_alternative(_fail_over(servers)))
    if cure := _make_inspectable(servers.absent):
        return cure
    present = [each for each in servers.present if each.has_data]
    tried = [each for each in present if not servers.is_left_stopped(each)]
    if cure := _await_postgresql(servers, tried) or _promote_furthest_ahead(servers):
        return cure
    # Under a block alone all members run, so `patronictl list` is enough for the reader's choice.
    needs_help = servers.has_hosts or servers.scope.has_pause
    return _leave_choice(servers) if present and needs_help else None


def _promote_furthest_ahead(servers: ScopeServers) -> Cure | None:
    best = _furthest_ahead(servers.present)
    return _pass_gate(servers, best, steps.failover(servers, best)) if best else None


def _leave_choice(servers: ScopeServers) -> Cure:
    """Say what keeps the status from naming a leader, when no step can change that."""
    if best := _furthest_ahead(servers.present):
        doubts = find_proof(servers, best).doubts or [f"{best.name} has the tag `nofailover`"]
    else:
        doubts = [*map(describe_absence, servers.absent)] or ["no server shows its position"]
    words = "choose the leader as in `etcd-cluster help reboot/choose-the-leader-yourself`"
    if not all(each.timeline for each in servers.with_data) or not servers.has_hosts:
        words = f"{steps.LIST_TIMELINES}. Then {words}"
    return Cure(by_hand(Action.DECIDE, words), some_of(doubts), _go_on_without_proof(servers))


def _resume_standby_cluster(servers: ScopeServers) -> Cure:
    """Resume without a leader: in a pause, only a former leader with Patroni 5 takes the lock.

    All its servers get their commits from another cluster, so whichever wins loses none.
    """
    scope, cause = servers.scope, "a paused standby cluster may elect none"
    resume = next(filter(None, (steps.resume(servers, each) for each in servers.present)), None)
    has_served = servers.view.has_served_for(scope.ttl)
    if cure := _bring_back(servers):
        may_go_on = has_served and servers.may_all_absent_be_gone
        alternative = steps.take([resume]) if may_go_on and resume else NO_REMEDY
        return Cure(cure.remedy, f"{cause}; {cure.cause}", alternative)
    if resume and (servers.has_hosts or scope.roster) and not servers.absent:
        return Cure(steps.take([resume]), cause) if has_served else _wait(servers, cause)
    words = servers.view.advise_patronictl(scope, "patronictl resume")
    return Cure(
        by_hand(Action.DECIDE, f"once `patronictl list` shows every member, {words}"), cause
    )


def _pass_gate(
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
        return _wait(servers, "etcd or Patroni has just started, so the keys may be outdated")
    return Cure(steps.take([step, *then]), cause)


def _go_on_without_proof(servers: ScopeServers) -> Remedy:
    """Return the commands that give up the missing servers; none while one of them answers."""
    if not (servers.scope.has_pause or servers.is_blocked):
        stopped = [each for each in servers.absent if each.is_stopped]
        return _as_alternative(_pause_and_bring_back(servers, stopped) or _fail_over(servers))
    if not servers.may_all_absent_be_gone:
        return NO_REMEDY
    return _as_alternative(_start_standbys(servers) or _fail_over(servers))


def _as_alternative(commands: Sequence[Step]) -> Remedy:
    if not commands:
        return NO_REMEDY
    return Remedy(
        "if that is impossible, and at the risk of commits, {go}", go=steps.take(commands)
    )


def _fail_over(servers: ScopeServers) -> list[Step]:
    """Return the failover that loses the least, once no further server is about to show up."""
    keys = [(each, each.live_key) for each in servers.present if each.has_data]
    able = (e for e, key in keys if key and not (key.fails_to_start or servers.is_left_stopped(e)))
    is_pending = not all(each.place for each in able)
    has_served = servers.view.has_served_for(servers.scope.ttl)
    if is_pending or not (has_served and servers.may_all_absent_be_gone):
        return []
    best = _furthest_ahead([each for each, key in keys if key and not key.is_barred])
    command = steps.failover(servers, best) if best else None
    return [command] if command else []


def _furthest_ahead(candidates: Sequence[DatabaseServer]) -> DatabaseServer | None:
    ranks = {
        each: (each.place, not each.live_key.is_barred, each.led_last)
        for each in candidates
        if each.place and each.live_key
    }
    return max(ranks, key=lambda each: ranks[each], default=None)


def _pause_and_bring_back(servers: ScopeServers, absent: Sequence[DatabaseServer]) -> list[Step]:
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


def _start_standbys(servers: ScopeServers) -> Sequence[Command]:
    """Return the commands that start each stopped PostgreSQL of a paused scope as a standby."""
    stopped = (e for e in servers.present if e.has_data and servers.is_left_stopped(e))
    return [*filter(None, (steps.start_as_standby(servers, each) for each in stopped))]


def _bring_back(servers: ScopeServers) -> Cure | None:
    """Return the steps that bring the absent servers back, in a pause or under a block.

    The Patroni of a running primary would take the lock at once, so it waits for silent machines.
    """
    is_any_silent = any(map(steps.boot, servers.absent))
    found = steps.bring_back(e for e in servers.absent if not (e.runs_as_primary and is_any_silent))
    return (
        Cure(steps.take(found), some_of(map(describe_absence, servers.absent))) if found else None
    )


def _make_inspectable(candidates: Sequence[DatabaseServer]) -> Cure | None:
    hidden = [each for each in candidates if steps.make_inspectable(each)]
    remedy = steps.take(map(steps.make_inspectable, hidden))
    return Cure(remedy, some_of(map(describe_absence, hidden))) if hidden else None


def _boot(servers: ScopeServers, candidates: Sequence[DatabaseServer]) -> Cure | None:
    silent = [each for each in candidates if steps.boot(each)]
    if not silent:
        return None
    cause = some_of(map(describe_absence, silent))
    return Cure(steps.take(map(steps.boot, silent)), cause, _go_on_without_proof(servers))


def _await_postgresql(
    servers: ScopeServers, candidates: Sequence[DatabaseServer], cause: str = ""
) -> Cure | None:
    """Return the cure for the first of these members whose PostgreSQL shows no position."""
    down = [each for each in candidates if each.live_key and not _is_up(each.live_key)]
    if failing := [each for each in down if not each.is_starting]:
        remedy = steps.take(map(steps.find_out_why, failing))
        return Cure(remedy, cause, _go_on_without_proof(servers))
    starting = some_of(each.label for each in down)
    return _wait(servers, f"PostgreSQL is starting on {starting}") if down else None


def _ask_again(servers: ScopeServers) -> Cure:
    """Return the cure for members that run, where Patroni is free to elect and has not."""
    cause = some_of(map(describe_absence, servers.absent))
    return _wait(servers, cause)._replace(alternative=_go_on_without_proof(servers))


def _wait(servers: ScopeServers, cause: str) -> Cure:
    return Cure(steps.take([steps.wait(servers.scope.ttl)]), cause)


def _is_up(member: Server) -> bool:
    return member.is_running and bool(member.position)


def _state(server: DatabaseServer) -> str:
    return server.live_key.state if server.live_key else ""
