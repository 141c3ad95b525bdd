"""A file of `group_vars` becomes encrypted, and the backups stay as they were chosen."""

import pytest
import yaml

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.data import keys
from tests.live.runs import words
from tests.live.status import read_status

pytestmark = pytest.mark.slow

CHOSEN = {"keep_last": 90, "passphrase": "five words of my own"}


def stored(nodes):
    return set(shell(nodes, FIRST, "find /var/backups/etcd -name '*.db*' -type f").split())


def settings(nodes):
    return shell(nodes, FIRST, "find /var/lib/etcd-node /etc -name backup.json | xargs md5sum")


def test_backups_outlast_their_missing_mapping(nodes, project, connect, tmp_path):
    def write(**variables):
        hosts.write_text(yaml.safe_dump(inventory(nodes, 1, **variables)["inventory"]))

    def up(**variables):
        write(**variables)
        return " ".join(stack.action("up", "--yes").split())

    hosts, shared = tmp_path / "hosts.yml", tmp_path / "group_vars" / "etcd.yml"
    shared.parent.mkdir()
    shared.write_text(yaml.safe_dump({"etcd_backup": CHOSEN}))
    write()
    stack = project.stack({"inventoryFile": str(hosts)})
    stack.up()
    connect(stack)("put", "/before", "1")
    for _ in range(5):
        stack.action("backup")
    before, installed = stored(nodes), settings(nodes)
    assert len(before) >= 5
    assert "backup.json" in installed

    shared.write_text("$ANSIBLE_VAULT;1.1;AES256\n6231336539666234306139346433616338376437\n")
    refused = stack.attempt("up", "--yes")
    assert refused.status != 0, refused.text
    assert "other than the default settings (keep_last and encryption)" in words(refused)
    assert read_status(stack).exit == 0
    for command in ("backup", "backups", "backup-verify", "defrag"):
        stack.action(command)

    connect(stack)("put", "/after", "1")
    assert "keeps the recorded choice" in up(etcd_restore={"from": "latest", "number": 1})
    assert keys(connect(stack)) == ["/before"]
    assert settings(nodes) == installed
    assert stored(nodes) > before
    assert all(name.endswith(".age") for name in stored(nodes))

    before = stored(nodes)
    up(etcd_backup=False)
    up(etcd_backup=CHOSEN)
    assert stored(nodes) >= before

    assert "OLDER BACKUPS ARE DELETED in local at once" in up(etcd_backup=True)
    assert before - stored(nodes)

    up(etcd_rm_data=False)
    write()
    assert "etcd_rm_data is not set" in words(stack.attempt("up", "--yes"))
    stack.action("destroy", "--yes")
    assert shell(nodes, FIRST, "ls /data/etcd")
