"""What must be true of the status. Each function yields what is not, after the property's name."""

from tests.unit.status.model import patroni
from tests.unit.status.model.disks import commits_to_keep
from tests.unit.status.model.events import SETTLING_CYCLES
from tests.unit.status.model.observer import is_inspected
from tests.unit.status.model.on_call import is_decision, is_wait
from tests.unit.status.model.world import BLOCK, LOOP_WAIT

LOSS, VERDICT, NO_FIX, NO_END = "loss", "verdict", "no Fix", "no end"


def check_fix(before, after):
    """A Fix loses no commit that Patroni would have kept without it."""
    if _has_unseen_failure(before):
        return
    kept = commits_to_keep(before.disks)
    followed = _run_on(after)
    abandoned, erased = _losses(followed, kept)
    if not (abandoned or erased):
        return
    left_alone = _run_on(before)
    abandoned_anyway, _ = _losses(left_alone, kept)
    # If Patroni begins a timeline without a commit by itself, that is the latest one from then on.
    lost = ((abandoned - abandoned_anyway) | erased) & commits_to_keep(left_alone.disks)
    winner = followed.leading_primary
    if winner:
        lost = {each for each in lost if not _is_beyond_sight(before, winner.name, each)}
    if lost:
        serials = sorted(each.serial for each in lost)
        yield LOSS, f"{winner and winner.name} then leads without the commits {serials}"


def check_verdict(world, report):
    """`healthy` and the exit status are true, once the keys have had the time to show the truth."""
    if not world.is_settled:
        return
    outages = [*_outages(world)]
    if outages and not report.exit_status():
        yield VERDICT, f"it exits with 0, but {outages[0]}"
    elif (faults := [*outages, *_lesser_faults(world)]) and not report.postgres.has_problems:
        yield VERDICT, f"it says healthy, but {faults[0]}"


def check_outage(report):
    """An outage ends with a Fix, if only to ask again."""
    if report.may_lack_primary and not report.postgres.fix:
        yield NO_FIX, "the outage has no Fix"


def check_end(world, postgres):
    """The Fixes have led to one primary, unless the status cannot know the way."""
    if {each.name for each in world.primaries if _is_visible(world, each)} == {world.keys.leader}:
        return
    fix = postgres.fix
    if all(map(is_wait, fix)) and not (postgres.first and postgres.first.alternative):
        yield NO_END, "it waits for ever"
    elif _can_recover(world) and not (any(map(is_decision, fix)) and _needs_decision(world)):
        yield NO_END, "all servers can return, but the Fixes do not lead to one primary"


def _run_on(world):
    world = world.copy()
    patroni.pass_time(world, SETTLING_CYCLES)
    return world


def _losses(world, kept):
    """Return the commits that a writable leader lacks, and those that no disk has any more."""
    leader = world.leading_primary
    abandoned = kept - leader.disk.commits if leader else set()
    return abandoned, kept.difference(*(each.commits for each in world.disks))


def _is_visible(world, server):
    """Return whether a visit or the member's key shows anything of its disk."""
    return is_inspected(world, server) or bool(server.patroni and server.answers_queries)


def _has_unseen_failure(world):
    """Return whether the leader has just failed or is about to, and nothing can show that yet.

    The same failure could come just after the Fix, so no advice can prevent its loss.
    """
    value, renewed = world.keys.members.get(world.keys.leader, ({}, 0))
    seems_to_lead = value.get("state") == "running" and world.now - renewed <= LOOP_WAIT
    leader = world.leading_primary
    if leader and leader.lacks_watchdog:  # Patroni asks for it only after a pause.
        return True
    return seems_to_lead and not world.setup.has_hosts and not (leader and leader.patroni)


def _is_beyond_sight(world, winner, commit):
    """Return whether a loss is due to a disk that the status cannot read.

    That excuses no guess, so two of these must be true: no disk with the commit was visible, the
    winner's disk was not visible, and the keys named the winner.
    """
    holders = [each for each in world.servers if each.disk and commit in each.disk.commits]
    is_hidden = not any(_is_visible(world, each) for each in holders)
    is_unseen = not _is_visible(world, world.find(winner))
    return is_hidden + is_unseen + _is_named_by_keys(world, winner) >= 2


def _is_named_by_keys(world, name):
    keys = world.keys
    if keys.leader or keys.optime == BLOCK:
        return keys.leader == name
    if keys.sync[:1] == (name,):
        return True
    return keys.history[-1][-1] == name if keys.history else not world.find(name).disk.is_standby


def _outages(world):
    leader = world.leading_primary
    if not leader:
        yield "no primary leads"
    elif not world.can_commit(leader):
        yield "no commit returns"
    for each in world.primaries:
        if each is not leader and _is_visible(world, each):
            yield f"{each.name} is a second primary"


def _lesser_faults(world):
    leader = world.leading_primary
    for each in world.servers:
        if world.setup.has_hosts and not each.patroni:
            yield f"{each.name} has no Patroni"
        elif each.patroni and each is not leader and not world.streams(each):
            yield f"{each.name} does not stream"
    seen = [each.disk for each in world.servers if each.disk and _is_visible(world, each)]
    if leader and commits_to_keep(seen) - leader.disk.commits:
        yield "the leader lacks commits of the latest timeline"


def _can_recover(world):
    """Return whether all servers can return, and the status can tell the person which to start."""
    is_gone = world.has_lost_wal or any(each.is_lost for each in world.servers)
    return world.setup.has_hosts and not is_gone


def _needs_decision(world):
    """Return whether each choice of a primary gives up commits."""
    held = set().union(*(each.commits for each in world.disks))
    return len(world.primaries) > 1 or all(held - each.commits for each in world.disks)
