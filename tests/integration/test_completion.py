"""The tab key in real shells."""

import os
import pty
import select
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

LINES = {
    "stat": "status",
    "status --js": "status --json",
    "status pr": "status prod",
    "help on-c": "help on-call",
    "client pg ./sta": "client pg ./stacks",
}
SHELLS = {"bash": ("--norc", ":"), "zsh": ("-f", "bindkey -e; autoload compinit; compinit -uD")}


@pytest.fixture
def in_project(tmp_path):
    (tmp_path / "Pulumi.yaml").write_text("name: etcd\nstackConfigDir: stacks")
    (tmp_path / "stacks").mkdir()
    (tmp_path / "stacks/Pulumi.prod.yaml").touch()
    path = f"{Path(sys.executable).parent}:{os.defpath}"
    return {"cwd": tmp_path, "env": {"PATH": path, "HOME": str(tmp_path), "TERM": "vt100"}}


@pytest.mark.parametrize("shell", SHELLS)
def test_the_tab_key_completes(shell, in_project, tmp_path):
    option, setup = SHELLS[shell]
    keyboard, terminal = pty.openpty()
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal)
    process = subprocess.Popen([shell, option], start_new_session=True, **streams, **in_project)

    def enter(keys):
        os.write(keyboard, f"{keys}; PS1=next$((++n)):\n".encode())
        entered.append(keys)
        screen = b""
        while f"next{len(entered)}:".encode() not in screen:
            assert select.select([keyboard], [], [], 120)[0], screen
            screen += os.read(keyboard, 4096)

    entered = []
    try:
        enter(f'{setup}; eval "$(etcd-cluster completion {shell})"')
        for typed in LINES:
            # Ctrl-A and Ctrl-E: the completed line is written down, not run.
            enter(f"etcd-cluster {typed}\t\x01echo \x05 >> lines")
    finally:
        process.kill()
        process.wait()
        os.close(keyboard)
        os.close(terminal)
    lines = [line.rstrip("/") for line in (tmp_path / "lines").read_text().splitlines()]
    assert lines == [f"etcd-cluster {line}" for line in LINES.values()]


def test_fish_completes(in_project):
    asked = "; ".join(f"complete -C 'etcd-cluster {typed}'" for typed in LINES)
    script = f"etcd-cluster completion fish | source; {asked}"
    output = subprocess.check_output(["fish", "--no-config", "-c", script], text=True, **in_project)
    offered = [line.split()[0].rstrip("/") for line in output.splitlines()]
    assert offered == [line.split()[-1] for line in LINES.values()]


def test_a_command_does_not_import_the_library():
    code = "import sys, etcd_component.cli.main as cli; cli.main(); print(*sys.modules)"
    root = Path(__file__).parents[2]
    modules = subprocess.check_output([sys.executable, "-c", code], cwd=root, text=True).split()
    assert "argparse" in modules
    assert "argcomplete" not in modules
