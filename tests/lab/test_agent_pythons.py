"""The agent and the guest run with the oldest and the newest Python that a node may have."""

from __future__ import annotations

import json
import subprocess
import zipfile
from pathlib import Path

import pytest

from etcd_component.remote_agent import agent_file, guest_file
from tests.support.packages.debian_python import NEWEST, OLDEST, command

LOAD_ALL = """
import importlib, sys, zipfile
sys.path.insert(0, sys.argv[1])
names = [file[:-3].replace("/", ".") for file in zipfile.ZipFile(sys.argv[1]).namelist()]
for name in names:
    if not name.endswith("__main__") and name != "etcd_component":
        importlib.import_module(name.replace(".__init__", ""))
from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
for program in (NODE, MONITOR):
    for command in program.commands.values():
        command.load()
print(len(names))
"""

LOAD_GUEST = """
import importlib, pathlib, sys
exec(pathlib.Path("/mnt/guest").read_bytes())
for name in sys.meta_path[0].find_spec.__globals__["sources"]:
    importlib.import_module(name)
"""


@pytest.fixture(params=[OLDEST, NEWEST])
def version(request: pytest.FixtureRequest, lab_or_fail: None, tmp_path: Path) -> str:
    for name in ("etcd-node", "etcd-monitor"):
        (tmp_path / name).write_bytes(agent_file.agent())
    return str(request.param)


def run(version: str, directory: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    argv = command(version, directory, *arguments)
    return subprocess.run(argv, capture_output=True, text=True, check=False)


def test_every_module_of_the_agent_loads_without_a_warning(version: str, tmp_path: Path) -> None:
    (tmp_path / "load.py").write_text(LOAD_ALL)
    done = run(version, tmp_path, "-W", "error", "/mnt/load.py", "/mnt/etcd-node")
    assert done.stderr == ""
    assert int(done.stdout) == len(zipfile.ZipFile(tmp_path / "etcd-node").namelist())


@pytest.mark.parametrize("name", ["etcd-node", "etcd-monitor"])
def test_the_agent_starts_under_both_of_its_names(version: str, tmp_path: Path, name: str) -> None:
    helped = run(version, tmp_path, "-IXutf8", f"/mnt/{name}", "--help")
    assert helped.stderr == ""
    assert helped.stdout.startswith(f"usage: {name} COMMAND")
    wrong = run(version, tmp_path, "-IXutf8", f"/mnt/{name}", "claim", "--nonsense")
    assert wrong.returncode == 1
    assert wrong.stderr == f"{name}: `claim` has no option `--nonsense`\n"
    # The preflight fails with a message and not with a traceback.
    refused = run(version, tmp_path, "-IXutf8", f"/mnt/{name}", "preflight")
    assert refused.returncode == 1
    assert refused.stderr.startswith(f"{name}: ")
    assert "Traceback" not in refused.stderr


def test_the_guest_answers_and_all_its_modules_load(version: str, tmp_path: Path) -> None:
    (tmp_path / "guest").write_bytes(guest_file.guest())
    argv = command(version, tmp_path, "-ISXutf8", "-W", "error", "-c", LOAD_GUEST)
    done = subprocess.run(argv, input="[]", capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    assert json.loads(done.stdout) == {"reports": []}
