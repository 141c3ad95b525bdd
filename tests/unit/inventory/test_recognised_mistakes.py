"""A mistake that leaves data or access unprotected refuses an update, and no other command."""

from functools import partial

import pytest

from dev.bench import inventories
from dev.bench.inventories import FILE, write
from etcd_component import inventory
from etcd_component.model.errors import InvalidInventory

ONE = "etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, vars: {%s}}\n"
OFF_SITE = "{targets: {far: {kind: directory, directory: /mnt/far}}}"
INHERITED = "all: {vars: {etcd_backup: " + OFF_SITE + "}}\n"


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"group_vars/etcd.yml": "etcd_safegaurd: true"}, "did you mean etcd_safeguard?"),
        ({"host_vars/10.10.10.10": "etcd_rmdata: false"}, "did you mean etcd_rm_data?"),
        ({FILE: ONE % "etcd_revoked: ['5577006791947779410']"}, "looks decimal"),
        ({FILE: ONE % f"etcd_revoked: ['{0xABCDEF << 100}']"}, f'write "{0xABCDEF << 100:X}"'),
        ({FILE: ONE % "etcd_backup: true" + INHERITED}, "all.vars.etcd_backup"),
        ({FILE: ONE % "etcd_backup: {every: 2h}" + INHERITED}, "no cluster gets its targets"),
    ],
)
def test_it_refuses_an_update_and_only_warns_otherwise(tmp_path, monkeypatch, files, message):
    file = write(tmp_path, {FILE: ONE % "", **files})
    with pytest.raises(InvalidInventory) as refused:
        inventories.load(file)
    assert [message in str(each) for each in refused.value.errors] == [True]
    monkeypatch.setattr(inventory, "load", partial(inventory.load, needs_ca=False))
    assert [message in each for each in inventories.load(file).warnings] == [True]


@pytest.mark.parametrize(
    "text",
    [
        ONE % "etcd_revoked: ['55:77006791947779410']",
        ONE % "etcd_backup: false" + INHERITED,
        ONE % f"etcd_backup: {OFF_SITE}" + INHERITED,
    ],
)
def test_the_correction_loads(tmp_path, text):
    assert inventories.load(write(tmp_path, {FILE: text})).clusters
