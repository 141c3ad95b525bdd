"""The way back to a primary for a scope without a leader.

Three rules hold for all advice here:

- A server is named only on proof that no other has later commits. A failover without that proof is
  an alternative, and never the remedy.
- Missing servers come back first, and no replica is started where it could win before them.
- A remedy without steps means that Patroni is about to act, so the reader waits.

Source: `is_healthiest_node` and `_run_cycle` in `patroni/ha.py`.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from etcd_component.advice.database_servers import LOG
from etcd_component.advice.remedy import NO_REMEDY, Action, Command, Remedy, Step, by_hand
from etcd_component.advice.text import join
from etcd_component.shared.patroni.scope import Scope, Server
from etcd_component.shared.values.sizes import format_size
from etcd_component.status.findings.postgres.servers import Absence, ScopeServers
from etcd_component.text.words import some_of

_COMPARE = (
    "in a pause, a restart makes any former primary the leader, and a stale one discards later"
    " commits. So run `pg_controldata DATA_DIR` on every server, also on missing ones: the last"
    " primary has the highest timeline in any line, and then the highest checkpoint location."
    " If that server is gone for good, the next in this order loses the fewest commits. Start"
    " PostgreSQL only there, as in `etcd-cluster help reboot/shut-down-the-whole-cluster`"
)
_STARTING = {"starting", "restarting"}


class Cure(NamedTuple):
    """What to do about a missing primary."""

    remedy: Remedy
    cause: str = ""
    """Why Patroni does not cure it by itself."""
    alternative: Remedy = NO_REMEDY


def last_primary(servers: ScopeServers) -> str:
    """Return the name of the last primary; empty unless the keys prove it."""
    scope = servers.scope
    # A restore may have left an outdated `history`, and without `config` no leader has written one.
    if scope.prefix in servers.view.reading.blocked or scope.is_paused is None or scope.is_standby:
        return ""
    if any(each.timeline > scope.timeline for each in scope.servers):
        return ""
    former = [each.name for each in scope.servers if each.was_primary]
    # A server that is up but not listed yet may turn out to be a former primary too.
    is_alone = len(former) == 1 and all(each.may_be_gone for each in servers.absent)
    return former[0] if scope.timeline == 1 and is_alone else scope.promoted


def is_down_in_pause(servers: ScopeServers) -> bool:
    """Return whether the members show that no primary runs, although the pause would keep one."""
    members = servers.members
    if not members or any(each.is_primary and each.is_running for each in members):
        return False
    last = last_primary(servers)
    if servers.are_complete or any(each.name == last and each.was_primary for each in members):
        return True
    return not (last or servers.absent) and any(each.was_primary for each in members)


def describe_position(member: Server) -> str:
    """Return a clause with a member's timeline and exact position, or else with its state."""
    if not (member.is_running and member.position):
        return f"{member.name} is {member.state or 'in an unknown state'}"
    high, low = divmod(member.position, 2**32)
    return f"{member.name} is on timeline {member.timeline or 'unknown'} at {high:X}/{low:X}"


def takeover_obstacle(member: Server, scope: Scope) -> str:
    """Return why Patroni would not promote a running replica; empty if it would."""
    if member.is_barred:
        return f"{member.name} has the tag `nofailover`"
    if member.position and (lag := scope.position - member.position) > scope.maximum_lag:
        return f"{member.name} lags by {format_size(lag)}, beyond `maximum_lag_on_failover`"
    if not scope.is_in_sync(member):
        return f"{member.name} is no synchronous standby"
    others = (each for each in scope.servers if each is not member and each.is_running)
    votes = sum(map(scope.is_in_sync, others))
    if scope.is_synchronous and votes < scope.quorum and member.name != scope.sync_leader:
        return f"{member.name} reaches too few standbys for the quorum commit"
    return ""


def cure_silence(servers: ScopeServers) -> Cure | None:
    """Return how to start a scope whose members are all silent; None if `hosts` shows no way."""
    scope = servers.scope
    if scope.has_pause or scope.prefix in servers.view.reading.blocked:
        return _bring_back(servers.absent)  # No replica promotes itself, so any order is safe.
    return _bring_back_primary_first(servers)


def cure_no_leader(servers: ScopeServers) -> Cure | None:
    """Return the cure for a scope with members and no leader; None if the cause is unknown."""
    scope = servers.scope
    if cure := _await_primary(servers):
        return cure
    if scope.has_pause:
        return _cure_standby(servers) if scope.is_standby else _cure_pause(servers)
    return _cure_election(servers)


def _cure_election(servers: ScopeServers) -> Cure | None:
    """Return the cure for a scope in which Patroni is free to elect, and has not."""
    scope, members = servers.scope, servers.members
    running = [each for each in members if each.is_running]
    obstacles = [takeover_obstacle(each, scope) for each in running]
    if not all(obstacles):
        return _wait("Patroni is about to elect one")
    last = last_primary(servers)
    coming = [each for each in members if _is_coming(each)]
    if any(each.name == last and each.was_primary for each in coming):
        return _wait(f"Patroni has yet to start PostgreSQL on the last primary {last}")
    cure = _bring_back_primary_first(servers)
    if not running:
        return cure
    cause = f"no replica can take over: {some_of(obstacles)}"
    if cure:
        alternative = cure.alternative or _lossy_failover(servers)
        return Cure(cure.remedy, f"{cause}; {cure.cause}", alternative)
    if coming:
        return _wait(f"{cause}; Patroni has yet to start PostgreSQL on another member")
    if failing := [each.name for each in members if each.fails_to_start]:
        return Cure(_find_out_why(failing), cause, _lossy_failover(servers))
    words = f"bring back {last or 'the last primary'} with its data, and start Patroni there"
    return Cure(by_hand(Action.DECIDE, words), cause, _lossy_failover(servers))


def cure_block(servers: ScopeServers) -> Cure | None:
    """Return how to end a blocked election; None if the reader has to find the servers."""
    scope, members = servers.scope, servers.members
    if cure := _await_primary(servers):
        return cure
    if cure := _bring_back(servers.absent):
        return cure._replace(alternative=_lossy_failover(servers))
    if scope.has_pause and any(each.has_data and not each.is_running for each in members):
        return _start_replicas(servers) or Cure(by_hand(Action.DECIDE, _COMPARE))
    if not servers.are_inspected:
        return None
    if not servers.view.has_served_for(scope.ttl):
        return _wait(f"for {scope.ttl} s after a restore, the keys may show outdated positions")
    lacking = [each.reason for each in servers.absent]
    lacking += [f"{each.name} has no known position" for each in members if not _is_placed(each)]
    lacking += [f"`hosts` lacks {each.name}" for each in members if not servers.is_confirmed(each)]
    if not lacking and (command := _failover(servers)):
        return Cure(_take([command]))
    cause = some_of(lacking) or "the member that is furthest ahead has the tag `nofailover`"
    words = f"see to it that every server with data can be promoted; read {LOG}"
    return Cure(by_hand(Action.LOOK, words), cause, _lossy_failover(servers))


def end_pause(servers: ScopeServers) -> Remedy | None:
    """Return the next steps to end the pause of a scope with a working leader, if it may end now.

    After a power outage or a quick reboot, the leader's key outlives its PostgreSQL. A resume would
    then promote a replica, so the leader must have renewed its key since.
    """
    scope, view = servers.scope, servers.view
    if not scope.leading or not servers.is_confirmed(scope.leading) or scope.is_paused is None:
        return None
    if view.etcd.exit or not view.has_served_for(scope.ttl):
        return None
    if servers.may_have_leftover_key(scope.leading):
        return None
    # Start a stopped Patroni before the resume, because its PostgreSQL may be a second primary.
    starts = [each.step for each in servers.absent if isinstance(each.step, Command)]
    resume = servers.patronictl(scope.leader, "resume", "--wait")
    return _take(starts or [resume]) if resume else None


def _await_primary(servers: ScopeServers) -> Cure | None:
    # A replica may need WAL from the primary to finish its start, and a pause starts no primary.
    last = last_primary(servers) if servers.scope.has_pause else ""
    is_last_down = any(each.name == last and each.was_primary for each in servers.members)
    for each in servers.members:
        if each.is_primary and each.is_running:
            return _wait(f"{each.name} runs as the primary, and is about to take the lock")
        if each.state in _STARTING and (each.was_primary or not (servers.absent or is_last_down)):
            return _wait(f"PostgreSQL is starting on {each.name}")
    return None


def _cure_pause(servers: ScopeServers) -> Cure:
    cause = "a paused Patroni neither starts nor promotes PostgreSQL"
    last = last_primary(servers)
    member = next((each for each in servers.members if each.name == last), None)
    if member and member.was_primary and servers.is_confirmed(member):
        cause += f", and {last} was the last primary"
        if member.state != "stopped":
            return Cure(_find_out_why([last]), cause)
        if restart := servers.patronictl(last, "restart", last, "--force"):
            return Cure(_take([restart]), cause)
    if cure := _bring_back(servers.absent):
        compare = by_hand(Action.DECIDE, f"if that is impossible: {_COMPARE}")
        return Cure(cure.remedy, f"{cause}; {cure.cause}", compare)
    if servers.absent:
        cause += f"; {some_of(each.reason for each in servers.absent)}"
    elif last and not member:
        cause += f", and its last primary {last} is missing"
    elif cure := _start_replicas(servers) or _resume_replicas(servers):
        return cure._replace(cause="; ".join(filter(None, (cause, cure.cause))))
    return Cure(by_hand(Action.DECIDE, _COMPARE), cause)


def _start_replicas(servers: ScopeServers) -> Cure | None:
    """Start PostgreSQL if all servers are replicas, none of which takes the lock in a pause."""
    members = [each for each in servers.members if each.has_data]
    if not servers.are_complete or any(each.role != "replica" for each in members):
        return None
    stopped = (each.name for each in members if each.state == "stopped")
    starts = [servers.patronictl(each, "restart", each, "--force") for each in stopped]
    return Cure(_take(starts)) if starts and all(starts) else None


def _resume_replicas(servers: ScopeServers) -> Cure | None:
    """Let Patroni elect if it can compare all servers."""
    members = [each for each in servers.members if each.has_data]
    can_elect = servers.are_complete and all(each.is_running for each in members)
    if not (can_elect and servers.scope.is_paused):
        return None
    # By default, Patroni compares only positions, so a replica of an earlier timeline could win.
    winner = max(members, key=lambda each: (each.position, -each.timeline), default=None)
    latest = max((each.timeline for each in members), default=0)
    if winner and 0 < winner.timeline < latest:
        words = "choose the timeline to keep, and save the commits of the other before a failover"
        cause = f"its members have diverged: {some_of(map(describe_position, members))}"
        return Cure(by_hand(Action.DECIDE, words), cause, _lossy_failover(servers))
    return _resume(servers)


def _cure_standby(servers: ScopeServers) -> Cure:
    """Resume without a leader: in a pause, only a former leader with Patroni 5 takes the lock."""
    cause = "a paused standby cluster may elect none"
    if cure := _bring_back(servers.absent):
        without = _resume(servers) if all(each.may_be_gone for each in servers.absent) else None
        alternative = without.remedy if without and without.remedy.steps else NO_REMEDY
        return Cure(cure.remedy, f"{cause}; {cure.cause}", alternative)
    is_known = servers.are_inspected or servers.scope.roster
    if is_known and not servers.absent and (cure := _resume(servers)):
        return cure._replace(cause=cause)
    resume = servers.view.advise_patronictl(servers.scope, "patronictl resume")
    return Cure(
        by_hand(Action.DECIDE, f"once `patronictl list` shows every member, {resume}"), cause
    )


def _resume(servers: ScopeServers) -> Cure | None:
    if not servers.view.has_served_for(servers.scope.ttl):
        return _wait("")
    commands = (servers.patronictl(each.name, "resume", "--wait") for each in servers.members)
    return next((Cure(_take([each])) for each in commands if each), None)


def _find_out_why(names: Sequence[str]) -> Remedy:
    words = f"find out why PostgreSQL does not start on {some_of(names)}; read {LOG}"
    return by_hand(Action.LOOK, words)


def _is_coming(member: Server) -> bool:
    return member.has_data and not (member.is_running or member.fails_to_start)


def _is_placed(member: Server) -> bool:
    return member.is_running and bool(member.timeline and member.position)


def _failover(servers: ScopeServers, *, may_pass_over: bool = False) -> Command | None:
    """Return the failover to the member that is furthest ahead, unless Patroni would refuse it."""
    placed = [each for each in servers.members if _is_placed(each) and servers.is_confirmed(each)]
    if may_pass_over:
        placed = [each for each in placed if not each.is_barred]
    elif len(placed) < len(servers.members):
        return None
    best = max(placed, key=lambda e: (e.timeline, e.position, not e.is_barred), default=None)
    if best is None or best.is_barred:
        return None
    return servers.patronictl(best.name, "failover", "--candidate", best.name, "--force")


def _lossy_failover(servers: ScopeServers) -> Remedy:
    """Return the failover that gives up the missing servers, unless one of them is within reach."""
    able = (each for each in servers.members if each.has_data and not each.fails_to_start)
    is_pending = not all(map(_is_placed, able))
    if is_pending or not all(each.may_be_gone for each in servers.absent):
        return NO_REMEDY
    command = _failover(servers, may_pass_over=True)
    if not (command and servers.view.has_served_for(servers.scope.ttl)):
        return NO_REMEDY
    words = "if that is impossible, a failover is left, which may lose commits"
    return Remedy(words, failover=command)


def _bring_back_primary_first(servers: ScopeServers) -> Cure | None:
    """Bring servers back so that no replica wins the election by an earlier start."""
    absent, last = servers.absent, last_primary(servers)
    if own := [each for each in absent if last and each.name == last]:
        cure = _bring_back(own)
        if cure and absent != own:
            return cure._replace(cause=f"{cure.cause}; start the others only once {last} leads")
        return cure
    starts = [each.step for each in absent if isinstance(each.step, Command)]
    # A Patroni without a key may be cut off from etcd, and still run the primary.
    is_doubtful = any(not each.step for each in absent)
    if cure := _bring_back([each for each in absent if each.may_be_gone]):
        if is_doubtful or not starts:
            return cure
        others = Remedy("if that is impossible, {start}", start=_take(starts))
        return cure._replace(alternative=others)
    if is_doubtful or (last and last not in servers.patronis) or not (cure := _bring_back(absent)):
        return None
    if len(starts) == 1:
        return cure
    # In a pause, the members' keys show the last primary before any server can win. `patronictl
    # pause` would need a running member.
    edit = "--force", "--quiet", "-s", "pause=true"
    pause = servers.patronictl(min(servers.patronis), "edit-config", *edit)
    if not pause or servers.scope.is_paused is None:
        return None
    cause = f"{cure.cause}; a pause keeps a lagging replica from winning by an earlier start"
    return Cure(_take([pause, *starts]), cause)


def _bring_back(absent: Sequence[Absence]) -> Cure | None:
    if not any(each.step for each in absent):
        return None
    return Cure(_take(each.step for each in absent), some_of(each.reason for each in absent))


def _take(steps: Iterable[Step | None]) -> Remedy:
    words = (
        Remedy("on {at}, run {step}", at=each.server, step=each)
        if isinstance(each, Command)
        else Remedy("{step}", step=each)
        for each in steps
        if each
    )
    return Remedy("{steps}", steps=join("; ", words))


def _wait(cause: str) -> Cure:
    words = "wait a moment, and ask again; if this stays, read {log}"
    return Cure(Remedy(words, log=LOG), cause)
