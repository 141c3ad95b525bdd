"""An unknown host key leads to `init` wherever that would ask for it."""

from pathlib import Path

import pytest

from etcd_component import inventory
from etcd_component.cli.commands.init.files import Blueprint
from etcd_component.model.errors import InvalidInventory


@pytest.mark.parametrize(
    ("typed", "stack", "command"),
    [
        (False, "test", "etcd-cluster init --stack test"),
        (False, "acme/test", "etcd-cluster init --stack acme/test"),
        (False, "other", "ssh-keyscan"),
        (True, "test", "ssh-keyscan"),
    ],
)
def test_the_advice_fits_the_project(tmp_path, monkeypatch, typed, stack, command):
    monkeypatch.chdir(tmp_path)
    project = Blueprint(Path(), "test", ["10.10.10.10"], r"CORP\jdoe", None, None, typed, None)
    project.write()
    project.require_same()
    settings = {"inventory": {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1}}}}}
    with pytest.raises(InvalidInventory, match=f"run `{command}"):
        inventory.load(settings.get, {"HOME": str(tmp_path)}, stack=stack)
