"""A person who installs the package, and answers the questions of `init`."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from dev.driver.stack import engine_environment
from tests.live.readme import follow, user_environment
from tests.support.running.terminal import converse

PASSPHRASE = "plum anvil seven otters"
STATE = ("Place of the state", "")
NEW = [("New passphrase:", PASSPHRASE), ("again:", PASSPHRASE)]
UNLOCK = ("Passphrase of the stack", PASSPHRASE)
TRUST = "Trust this key?"


class Newcomer:
    """A user with Pulumi, uv and an SSH key, and nothing of the checkout on PATH."""

    def __init__(self, lab, home, etcdctl):
        self.home, self.project = home, home / "my-etcd"
        given = user_environment(lab, home, etcdctl.parent)
        path = [each for each in engine_environment()["PATH"].split(":") if ".venv" not in each]
        unset = ("PULUMI_CONFIG", "PULUMI_OPTION", "PULUMI_SKIP_CONFIRM", "XDG_", "PYTHON")
        unset += ("PULUMI_PYTHON_CMD", "VIRTUAL_ENV", "PYTEST_")
        unset += ("COLUMNS",)  # pytest's readline exports 80, and a status would omit columns.
        self.environment = {name: given[name] for name in given if not name.startswith(unset)} | {
            "PATH": ":".join([f"{home}/.local/bin", *path, str(etcdctl.parent)]),
            "PULUMI_HOME": str(home / ".pulumi"),  # Pulumi ignores HOME.
            "UV_PYTHON": os.path.realpath(sys.executable),
            "UV_SYSTEM_CERTS": "true",
        }
        if given.get("PULUMI_HOME", "").endswith(".pulumi-home"):
            # An engine that was built here has stand-ins.
            shutil.copytree(Path(given["PULUMI_HOME"], "plugins"), home / ".pulumi/plugins")

    def types(self, line, *answers, status=0):
        return converse(line, answers, self.home, self.environment, status)

    def follows(self, todo):
        """In a new shell, without a terminal."""
        follow(todo, self.project, self.environment | {"PULUMI_SKIP_CONFIRMATIONS": "true"})


@pytest.fixture
def user(nodes, etcdctl, tmp_path):
    return Newcomer(nodes, tmp_path / "home", etcdctl)
