"""`restore-read`, `restore-receive`: Patroni's keys in the data that a restore replaces.

A reading holds the keys and logins that one stopped member had. The Pulumi program passes the
readings to the seed, the member that gets the backup's data. The readings may hold passwords, so
these commands do not run as Pulumi resources, whose input and output are stored in the state.
"""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import TYPE_CHECKING

from etcd_component.agent.decide.current_scopes import MemberReading
from etcd_component.agent.etcd import unapplied
from etcd_component.agent.fence import record
from etcd_component.agent.restore import kept, logins
from etcd_component.agent.runtime import node_state, restore_progress
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.members import parse_members
from etcd_component.shared.io import files
from etcd_component.shared.io.output import print_json, progress
from etcd_component.shared.patroni import keys
from etcd_component.shared.restore import database_file, patroni_keys
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RestoreOptions

_READINGS = "readings.json"


def send(run: Run[RestoreOptions]) -> None:
    """Print this member's reading as JSON."""
    instance = Instance.load(run.paths)
    # Print a harmless line first. If the connection breaks, the error quotes the first line of
    # output, and the reading may hold passwords.
    progress(f"{instance.name}: reads Patroni's keys")
    print_json({"reading": asdict(read(instance, node_state.read(run.paths), run.options.number))})


def receive(run: Run[RestoreOptions]) -> None:
    """Save the readings from standard input beside the restored data, to be deleted with it."""
    readings = run.stdin.encode()
    scratch = restore_progress.scratch(Instance.load(run.paths), run.options.number)
    if scratch.is_dir():
        files.remove(scratch / _READINGS)
        with files.writing_large(scratch / _READINGS) as file:
            file.write(readings)


def load_received(instance: Instance, number: int) -> list[MemberReading]:
    """Return the other members' readings; none if their file is missing or incomplete."""
    text = files.read_text(restore_progress.scratch(instance, number) / _READINGS)
    try:
        return [MemberReading(**each) for each in json.loads(text)]
    except (ValueError, TypeError):
        return []


def read(instance: Instance, state: NodeState, number: int) -> MemberReading:
    """Return the Patroni keys and logins that this member had when it stopped for a restore."""
    if record.known_replacement(instance, state):
        return MemberReading(instance.name)
    member = instance.real / "member"
    try:
        if not member.exists():
            # An interrupted `restore-switch` may have moved the member's data aside, so read that
            # copy.
            copies = restore_progress.former_data(instance, range(number, number + 1))
            member = max(copies, default=member)
        return _read_member_directory(instance, state, member)
    except (database_file.Damaged, OSError, ApiError):
        return MemberReading(instance.name)


def _read_member_directory(instance: Instance, state: NodeState, member: Path) -> MemberReading:
    file = kept.database(member)
    database, scopes = database_file.read(file), patroni_keys.find_scopes(patroni_keys.read(file))
    listed = parse_members([*map(json_object, database_file.read_values(file, b"members"))])
    own = (
        each.id for each in listed if each.name == instance.name or instance.find_own_entry((each,))
    )
    later = unapplied.written_keys(member, database.index)
    return MemberReading(
        instance.name,
        member=next(own, 0),
        voters=[each.id for each in listed if not each.is_learner],
        learners=[each.id for each in listed if each.is_learner],
        restored=state.restore_done,
        revision=database.revision,
        index=database.index,
        unapplied={keys.decode(key): index for key, index in later.items()},
        scopes=scopes,
        logins=[*map(asdict, logins.read_all(file))],
        roles=logins.read_roles(file),
    )
