"""The way back to a primary for a scope without a working leader.

Patroni elects, and nothing here predicts the winner. A step that can make a server lead passes the
gate. Without proof, the remedy is what brings the proof, and that step is only an alternative.
"""

from etcd_component.advice.remedy import NO_REMEDY, Action, Remedy, by_hand
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres import measures, steps
from etcd_component.status.findings.postgres.gate import find_contradictions, find_proof
from etcd_component.status.findings.postgres.measures import Cure
from etcd_component.status.findings.postgres.servers import (
    ScopeServers,
    describe_absence,
    describe_absences,
)
from etcd_component.text.words import some_of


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
            return measures.wait(servers, f"{each.label} runs or starts as a primary")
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
    if cure := measures.boot(servers, candidates) or measures.make_inspectable(candidates):
        return cure._replace(cause=", and ".join(filter(None, (cause, cure.cause))))
    if last and last.is_stopped:
        order = f"{name} led last, so start no other server until it leads"
        return measures.pass_gate(servers, last, steps.start_patroni(last), order)
    if last and last.live_key:
        # If it has long run and does not lead, Patroni may know of a successor that is absent.
        may_lead_soon = servers.scope.leader or find_proof(servers, last).is_early
        cure = measures.await_postgresql(servers, [last], cause)
        return cure or (measures.ask_again(servers) if may_lead_soon else None)
    if servers.scope.leader or not servers.present or (last and last.program):
        return Cure(NO_REMEDY, cause)  # Patroni may run there, and be cut off from etcd.
    words = f"bring back {name} with its data, and start Patroni there"
    return Cure(by_hand(Action.DECIDE, words), cause, measures.go_on_without_proof(servers))


def _recover_unknown_primary(servers: ScopeServers) -> Cure | None:
    """Outside a pause, bring all servers back so that none wins by an earlier start."""
    if cure := _repair_failed_starts(servers) or measures.make_inspectable(servers.absent):
        return cure
    if proven := _find_stopped_with_proof(servers):
        start = steps.start_patroni(proven)
        return Cure(steps.take([start]), describe_absences(servers.absent)) if start else None
    return (
        _bring_back_in_pause(servers)
        or measures.boot(servers, servers.absent)
        or measures.await_postgresql(servers, servers.present_with_data)
        or _promote_after_data_loss(servers)
        or (measures.ask_again(servers) if servers.present_with_data else None)
    )


def _repair_failed_starts(servers: ScopeServers) -> Cure | None:
    """Attend to each PostgreSQL that fails to start, unless a former primary is stopped.

    A repaired server could win against that primary, so the pause comes first.
    """
    if any(each.is_stopped and each.is_standby is False for each in servers.absent):
        return None
    # A replica may need WAL from the primary to finish its start, so that delays nothing.
    failing = [each for each in servers.present_with_data if not each.is_starting]
    return measures.await_postgresql(servers, failing)


def _find_stopped_with_proof(servers: ScopeServers) -> DatabaseServer | None:
    """Return the only server whose Patroni is stopped, if the gate lets it lead."""
    stopped = [each for each in servers.absent if each.is_stopped]
    return stopped[0] if len(stopped) == 1 and find_proof(servers, stopped[0]).holds else None


def _bring_back_in_pause(servers: ScopeServers) -> Cure | None:
    """Pause before the absent servers return, if one of them could win without all commits."""
    start = measures.pause_and_bring_back(servers, servers.absent)
    if not start:
        return None
    reason = "a pause keeps a lagging replica from winning by an earlier start"
    return Cure(steps.take(start), f"{describe_absences(servers.absent)}; {reason}")


def _promote_after_data_loss(servers: ScopeServers) -> Cure | None:
    """Fail over if a server has lost its data.

    Patroni may never elect if that server is the last primary, or the synchronous standby.
    """
    last = servers.last
    is_any_empty = not all(each.has_data for each in servers.present)
    if is_any_empty or (last and find_contradictions(servers, last)):
        return measures.promote_furthest_ahead(servers)
    return None


def _restart_last_primary(servers: ScopeServers) -> Cure | None:
    """In a pause, start the last primary as it is, which makes it the leader."""
    last = servers.last
    if not last or last.is_absent or last.is_standby is not False:
        return None
    cause = f"a paused Patroni starts no PostgreSQL, and {last.name} led last"
    if _state(last) == "stopped":
        start = steps.restart(servers, last)
        return measures.pass_gate(servers, last, start, cause, then=steps.if_start_fails([start]))
    return (
        None
        if find_proof(servers, last).doubts
        else measures.await_postgresql(servers, [last], cause)
    )


def _compare_servers(servers: ScopeServers) -> Cure | None:
    """In a pause or under a block, get all positions, and then name the server that is ahead.

    No standby promotes itself there, so the servers may come back in any order.
    """
    if cure := measures.bring_back(servers):
        return cure._replace(alternative=measures.go_on_without_proof(servers))
    if any(map(servers.has_just_started, servers.absent)):
        return measures.wait(servers, "a Patroni has just started, and has no member key yet")
    if starts := measures.start_standbys(servers):
        cause = "only a running standby shows its position"
        remedy = steps.take([*starts, *steps.if_start_fails(starts)])
        return Cure(remedy, cause, measures.as_alternative(measures.fail_over(servers)))
    if cure := measures.make_inspectable(servers.absent):
        return cure
    present = servers.present_with_data
    tried = [each for each in present if not servers.is_left_stopped(each)]
    if cure := measures.await_postgresql(servers, tried) or measures.promote_furthest_ahead(
        servers
    ):
        return cure
    # Under a block alone all members run, so `patronictl list` is enough for the reader's choice.
    needs_help = servers.has_hosts or servers.scope.has_pause
    return _leave_choice(servers) if present and needs_help else None


def _leave_choice(servers: ScopeServers) -> Cure:
    """Say what keeps the status from naming a leader, when no step can change that."""
    if best := measures.furthest_ahead(servers.present):
        doubts = find_proof(servers, best).doubts or [f"{best.name} has the tag `nofailover`"]
    else:
        doubts = [*map(describe_absence, servers.absent)] or ["no server shows its position"]
    words = "choose the leader as in `etcd-cluster help reboot/choose-the-leader-yourself`"
    if not all(each.timeline for each in servers.with_data) or not servers.has_hosts:
        words = f"{steps.LIST_TIMELINES}. Then {words}"
    return Cure(
        by_hand(Action.DECIDE, words), some_of(doubts), measures.go_on_without_proof(servers)
    )


def _resume_standby_cluster(servers: ScopeServers) -> Cure:
    """Resume without a leader: in a pause, only a former leader with Patroni 5 takes the lock.

    All its servers get their commits from another cluster, so whichever wins loses none.
    """
    scope, cause = servers.scope, "a paused standby cluster may elect none"
    resume = next(filter(None, (steps.resume(servers, each) for each in servers.present)), None)
    has_served = servers.view.has_served_for(scope.ttl)
    if cure := measures.bring_back(servers):
        may_go_on = has_served and servers.may_all_absent_be_gone
        alternative = steps.take([resume]) if may_go_on and resume else NO_REMEDY
        return Cure(cure.remedy, f"{cause}; {cure.cause}", alternative)
    if resume and (servers.has_hosts or scope.roster) and not servers.absent:
        return Cure(steps.take([resume]), cause) if has_served else measures.wait(servers, cause)
    words = servers.view.advise_patronictl(scope, "patronictl resume")
    return Cure(
        by_hand(Action.DECIDE, f"once `patronictl list` shows every member, {words}"), cause
    )


def _state(server: DatabaseServer) -> str:
    return server.live_key.state if server.live_key else ""
