"""The command line of etcd-node."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from etcd_component.remote_agent import agent_file
from tests.node.conftest import Cluster


@pytest.mark.root
@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["dance"], "there is no subcommand `dance`"),
        (["join", "--dance"], "`join` has no option `--dance`"),
        (["join", "--peers"], "the option --peers needs a value"),
        (["join", "--rejoin", "x"], "--rejoin needs a number, not `x`"),
        (["status", "--cluster", "../x"], "`../x` is not a cluster name"),
    ],
)
def test_invalid_command_line_is_refused(options: list[str], message: str, tmp_path: Path) -> None:
    path = tmp_path / "etcd-node"
    path.write_bytes(agent_file.agent())
    done = subprocess.run(
        [sys.executable, "-ISXutf8", path, *options], capture_output=True, text=True, check=False
    )
    assert done.returncode == 1
    assert message in done.stderr


def test_only_root_can_run_etcd_node(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1)
    refused = single.shell(1, "su admin -c 'etcd-node status' 2>&1", check=False)
    assert refused == "etcd-node: only root can do this; run it with sudo"
