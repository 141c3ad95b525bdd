"""Each command of the agent and the guest is swept, is shown to change nothing, or is excused."""

import re
from pathlib import Path
from typing import get_args

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.shared.protocol.delivery import Mode

EXCUSED = {
    "etcd-node etcdctl": "It only starts etcdctl with a person's arguments.",
    "etcd-node relay": "It replaces its process with etcd, and keeps its only file in memory.",
    "etcd-node serve-metrics": "It answers one connection from a file, without root's rights.",
}


def test_each_command_is_either_swept_or_excused():
    commands = [
        f"{program.name} {word}" for program in (NODE, MONITOR) for word in program.commands
    ]
    commands += (f"guest {mode}" for mode in get_args(Mode))
    # conftest.py fails a test that does not sweep the command of its marker.
    source = "".join(file.read_text() for file in Path(__file__).parent.rglob("test_*.py"))
    swept = {*re.findall(r'(?m)^[^#\n]*mark\.sweeps\("([^"]+)"\)', source)}
    assert swept | {*EXCUSED} == {*commands}
    assert not swept & {*EXCUSED}
