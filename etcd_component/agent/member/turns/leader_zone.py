"""Commands `leader-zone` and `place-leader`: keeping the leader in the preferred zone.

etcd has no priority in elections, so only a leader transfer can move the leadership to that zone.
The node stores the names of the zone's voters.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.etcd import observe
from etcd_component.agent.etcd.leadership import transfer_leadership
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.runtime import preferred_leaders
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, say, warn
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.gate import choose_healthy
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import RefuseVerdict

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import LeaderOptions, LeaderZoneOptions
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.machine.paths import Paths


def install(run: Run[LeaderZoneOptions]) -> None:
    """Record which voters the leader transfers of this member prefer."""
    names = run.options.voters
    preferred_leaders.write(run.paths, names)
    say(f"{run.options.name}: leader transfers prefer {', '.join(names) or 'no member'}")


def is_installed(paths: Paths) -> bool:
    """Return whether this node's current stack has recorded preferred leaders."""
    return bool(preferred_leaders.read(paths))


def uninstall(paths: Paths) -> None:
    """Forget the preference."""
    files.remove(paths.preferred_leaders)


def place(run: Run[LeaderOptions]) -> None:
    """Make one of the voters the leader. Raises Refusal."""
    instance, session = Instance.load(run.paths), Session.from_run(run)
    session.choose_near(instance)
    # Take the restart lock for the transfer. A member that holds the lock has handed its leadership
    # over, and must not get it back while it stops.
    with Turn(instance, run.waits.gate / 2, f"{instance.name}.place-leader") as turn:
        run.result.new_leader = _move_leadership(session, run.options.voters, turn.take)


def take_back(instance: Instance, session: Session) -> None:
    """Move the leadership back to the preferred zone after this member was paused.

    Do nothing unless this member is in that zone. A failure only warns.
    """
    names = preferred_leaders.read(instance.paths)
    if instance.name in names:
        try:
            _move_leadership(session, names)
        except Refusal as refusal:
            warn(f"{instance.name}: the leader may be outside its zone: " + str(refusal))


def choose_successor(
    session: Session, leader: Member, names: Collection[str]
) -> Member | RefuseVerdict:
    """Return the voter among `names` that can take over as leader now, or why none can.

    Raises ApiError.
    """
    others = [each for each in session.list_members() if each.id != leader.id]
    named = [each for each in others if each.name in names]
    reference = ObservedMember.from_entry(leader).with_status(session.status(leader.client_url))
    return choose_healthy(for_each(lambda each: observe.status(session, each), named), reference)


def _move_leadership(
    session: Session, names: Collection[str], take_turn: Callable[[], None] = lambda: None
) -> str:
    """Transfer the leadership to one of `names`, and return the new leader's name.

    Return "" if one of them leads already. Raises Refusal.
    """
    doing("handing the leadership to its zone")
    for _ in attempts(session.waits.place_leader):
        try:
            outcome = _try_to_move(session, names, take_turn)
        except ApiError as error:
            outcome = RefuseVerdict(str(error))
        if not isinstance(outcome, RefuseVerdict):
            return outcome
        reason = outcome.reason
    raise Refusal(reason)


def _try_to_move(
    session: Session, names: Collection[str], take_turn: Callable[[], None]
) -> str | RefuseVerdict:
    leader_id = session.status().leader
    leader = next((each for each in session.list_members() if each.id == leader_id), None)
    if leader is None:
        return RefuseVerdict("there is no leader")
    if leader.name in names:
        return ""
    take_turn()
    chosen = choose_successor(session, leader, names)
    if isinstance(chosen, RefuseVerdict):
        return chosen
    transfer_leadership(session, leader.client_url, chosen.id)
    say(f"{chosen.name} took over as leader from {leader.name}")
    return chosen.name
