"""Imports between the folders of the agent point down, also those for types only."""

import subprocess
import sys

import pytest

from tests.unit.agent.fake_machine import IMPORT_AGENT
from tests.unit.helpers.source_code import PACKAGE, imports

AGENT, PREFIX = PACKAGE / "agent", "etcd_component.agent."
LAYERS = (
    "system first_contact",
    "decide",
    "runtime",
    "etcd",
    "fence adopt probes",
    "member",
    "pki rbac upgrade preflight clients",
    "backup defrag",
    "report",
    "install",
    "restore",
    "lifecycle monitor",
)
LAYER_OF = {folder: number for number, layer in enumerate(LAYERS) for folder in layer.split()}


def test_every_module_is_in_a_folder_with_a_layer():
    names = {file.relative_to(AGENT).parts[0] for file in AGENT.rglob("*.py")}
    assert names == {*LAYER_OF, "__init__.py", "__main__.py", "commands.py"}


@pytest.mark.parametrize("folder", LAYER_OF)
def test_an_import_points_down(folder):
    allowed = {folder, *(other for other in LAYER_OF if LAYER_OF[other] < LAYER_OF[folder])}
    for file in (AGENT / folder).rglob("*.py"):
        for name in imports(file):
            if name.startswith(PREFIX):
                assert name.split(".")[2] in allowed, f"{file} imports {name}"


def test_the_frame_alone_imports_nothing_that_talks_to_etcd():
    script = f"{IMPORT_AGENT}import {PREFIX}commands, {PREFIX}runtime.claim_file\n"
    argv = [sys.executable, "-S", "-c", f"{script}print(*sys.modules)"]
    loaded = subprocess.check_output(argv, text=True).split()
    assert f"{PREFIX}runtime.frame" in loaded
    assert not {"ssl", f"{PREFIX}etcd", f"{PREFIX}member", f"{PREFIX}install"} & {*loaded}
