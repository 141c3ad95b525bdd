"""What people, playbooks and faults do to the database servers.

An act returns whether it has happened, or how it is reverted. A pause, a silence and a firewall
last until `OnCall` ends them.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from random import Random

from dev.walk.postgres.database import Database

Act = Callable[[Database], bool | Callable[[], None]]

_PRIMARY, _STANDBY = 0, 1


def _put_back(database: Database, *, is_first: bool, servers: int = 2) -> bool:
    """If no update has changed the file yet, the playbook writes the same again."""
    earlier = database.files[:-1] or database.files
    for number in database.servers()[:servers]:
        database.write_file(number, earlier[0 if is_first else -1])
    database.is_overwritten = True
    return len(database.files) > 1


def _silence(database: Database, role: int) -> bool:
    """Patroni still reaches etcd and its peer, so this excuses nothing."""
    number = database.servers()[role]
    database.pair.lab.cut(number, host=True)
    database.silent.add(number)
    return True


def _close_firewall(database: Database, role: int, admitted: slice) -> bool:
    """Leave a server only some voters, once Patroni knows one of them. This excuses nothing.

    Any earlier, the firewall itself could cut Patroni off, whatever the update does.
    """
    voters = database.voters.addresses[admitted]
    if voters:
        database.voters.await_discovery(voters)
        database.firewall.admit_only(database.servers()[role], voters)
    return bool(voters)


def _switch_over(database: Database) -> bool:
    if database.is_paused:
        return False
    leader, candidate = (f"node{number}" for number in database.servers())
    with database.history.excusing("a switchover"):
        database.patronictl("switchover", "--leader", leader, "--candidate", candidate, "--force")
        database.pair.eventually("a primary after the switchover", database.primaries, 180)
        return [each.server for each in database.primaries()] == [candidate]


def _kill(database: Database, role: int) -> bool | Callable[[], None]:
    if database.is_paused:
        return False  # Nothing would start PostgreSQL again.
    lab, number = database.pair.lab, database.servers()[role]
    if role == _PRIMARY:
        database.history.excuse("its machine is killed")
    lab.kill(number)
    return partial(lab.start, number)


def _isolate_primary(database: Database) -> Callable[[], None]:
    lab, number = database.pair.lab, database.servers()[_PRIMARY]
    database.history.excuse("its machine is cut off")
    lab.cut(number)
    return partial(lab.heal, number)


_PLAYBOOKS: Mapping[str, Act] = {
    "previous file": partial(_put_back, is_first=False),
    "previous file on the primary": partial(_put_back, is_first=False, servers=1),
    "first file": partial(_put_back, is_first=True),
}
_SILENCES: Mapping[str, Act] = {
    "silent primary": partial(_silence, role=_PRIMARY),
    "silent standby": partial(_silence, role=_STANDBY),
}
_OLDEST, _NEWEST, _ALL_BUT_OLDEST = slice(1), slice(-1, None), slice(1, None)
FIREWALLS: Mapping[str, Act] = {
    "primary reaches only the oldest voter": partial(
        _close_firewall, role=_PRIMARY, admitted=_OLDEST
    ),
    "primary reaches only the newest voter": partial(
        _close_firewall, role=_PRIMARY, admitted=_NEWEST
    ),
    "primary reaches all voters but the oldest": partial(
        _close_firewall, role=_PRIMARY, admitted=_ALL_BUT_OLDEST
    ),
    "standby reaches only the oldest voter": partial(
        _close_firewall, role=_STANDBY, admitted=_OLDEST
    ),
}
DURING: Mapping[str, Act] = {
    "switchover": _switch_over,
    "pause": Database.pause,
    **_SILENCES,
    "kill primary": partial(_kill, role=_PRIMARY),
    "kill standby": partial(_kill, role=_STANDBY),
    "cut primary from all": _isolate_primary,
}
"""The acts that can be the fault of an update. The manual forbids a playbook at that time."""
KINDS: Mapping[str, Act] = {**DURING, **_PLAYBOOKS, **FIREWALLS}

_BEFORE = ((["switchover"], 0.15), (["pause"], 0.2), ([*_PLAYBOOKS], 0.4), ([*_SILENCES], 0.2))
"""Each choice with its part of all steps. `patronictl` comes first, as it needs a good file."""
_FIREWALLED = 0.4
"""Part of the steps with a firewall, among those that can have one."""


def draw(random: Random, operation: str) -> tuple[str, ...]:
    """Choose the acts before a step with this operation.

    The product does not promise to notice a firewall in a destroy. Such a step gets no firewall,
    because nothing would excuse the demotion.
    """
    drawn = tuple(random.choice(kinds) for kinds, part in _BEFORE if random.random() < part)
    if operation != "destroy-target" and random.random() < _FIREWALLED:
        return *drawn, random.choice([*FIREWALLS])
    return drawn
