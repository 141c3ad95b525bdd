"""What release 0.2 loaded loads again, or docs/reference/upgrading.md has a way out that works."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from dev import released
from dev.bench.inventories import FILE, write
from etcd_component import inventory
from etcd_component.model.errors import InvalidInventory
from tests.unit.conftest import PRIVATE_KEY

ROOT = Path(__file__).parents[2]
HOST = "etcd:\n  hosts:\n    10.0.0.1:\n      etcd_seq: 1\n"
VARS = HOST + "  vars:\n    "
SWITCH = "etcd:varsFolders false"
_FLEET = "web:\n  vars:\n    rules: [" + "x," * 260_000 + "]\n"

CASES = {
    **{
        file.stem: ({FILE: file.read_text()}, None)
        for file in (ROOT / "tests/unit/inventory/data/pigsty").glob("*.yml")
        if file.stem in {"full", "meta", "trio"}
    },
    "other hosts' files": (
        {FILE: HOST + "web: {hosts: {w: }}", "host_vars/w": "ansible_user: a\n" + _FLEET * 4},
        None,
    ),
    "jinja": ({FILE: HOST, "group_vars/all": "etcd_data: '{{ root }}/etcd'"}, SWITCH),
    "another role": ({FILE: HOST, "group_vars/etcd": "etcd_users: [{name: a}]"}, SWITCH),
    "unreadable": ({FILE: HOST, "host_vars/10.0.0.1": "etcd_port: [1"}, SWITCH),
    "vars of a host": ({FILE: HOST + "      vars: {etcd_safeguard: true}"}, "below a host"),
    "later line": (
        {FILE: HOST + "      etcd_port: 1\ng: {hosts: {10.0.0.1: {etcd_port: 2}}}"},
        "a later line of a host",
    ),
    "statement": ({FILE: VARS + "etcd_root_password: '{% if a %}b'"}, "Tag it `!unsafe`"),
    "date": ({FILE: VARS + "etcd_root_password: 2024-01-02 00:00:00 +0000 UTC"}, "from a date"),
    "option": ({FILE: VARS + "etcd_options: {max-wals: -1}"}, "a negative count"),
    "url": ({FILE: VARS + "etcd_archive_url: 'https://a:x/b'"}, "an invalid port"),
    "range": ({FILE: HOST + "g: {hosts: {'10.[0:9].[0:255].[0:255]': }}"}, "smaller ranges"),
}
"""The files, and what the page says if today's release refuses them."""

_LOAD = """
import json, sys
from etcd_component import inventory
for settings in json.load(sys.stdin):
    print(inventory.load(settings.get, {"HOME": sys.argv[1]}).clusters[0].endpoints)
"""


@pytest.fixture(scope="module")
def former(tmp_path_factory):
    """The settings of each case, and the endpoints that 0.2 loads from them."""
    root = tmp_path_factory.mktemp("former")
    released.unpack("0.2", root)
    login = {"sshPrivateKey": PRIVATE_KEY, "sshHostKeyChecking": "false"}
    settings = [
        {"inventoryFile": str(write(root / name, files)), **login}
        for name, (files, _) in CASES.items()
    ]
    line = [sys.executable, "-c", _LOAD, root]
    printed = subprocess.check_output(line, cwd=root, input=json.dumps(settings), text=True)
    return dict(zip(CASES, zip(settings, printed.splitlines(), strict=True), strict=True))


@pytest.mark.parametrize("name", CASES)
def test_it_loads_or_the_page_names_it(former, name):
    (settings, endpoints), way_out = former[name], CASES[name][1]

    def load(**more):
        configuration = inventory.load({**settings, **more}.get, {}, offline=True)
        return str(configuration.clusters[0].endpoints)

    if way_out is None:
        assert load() == endpoints
        return
    with pytest.raises(InvalidInventory) as invalid:
        load()
    assert way_out in (ROOT / "docs/reference/upgrading.md").read_text()
    if way_out == SWITCH:
        assert "set etcd:varsFolders to false" in str(invalid.value)
        assert load(varsFolders="false") == endpoints
