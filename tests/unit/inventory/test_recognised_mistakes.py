"""A mistake that leaves data or access unprotected refuses an update, and no other command."""

from functools import partial
from pathlib import Path

import pytest

from dev.bench import inventories
from dev.bench.inventories import FILE, write
from etcd_component import inventory
from etcd_component.model.errors import InvalidInventory

ONE = "etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, vars: {%s}}\n"
ALL = "group_vars/all.yml"
OFF_SITE = "{targets: {far: {kind: directory, directory: /mnt/far}}}"
INHERITED = "all: {vars: {etcd_backup: " + OFF_SITE + "}}\n"


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"group_vars/etcd.yml": "etcd_safegaurd: true"}, "did you mean etcd_safeguard?"),
        ({"host_vars/10.10.10.10": "etcd_rmdata: false"}, "did you mean etcd_rm_data?"),
        ({ALL: "etcd_revoke: ['3A:F1']"}, "did you mean etcd_revoked?"),
        ({ALL: "etcd_revoke: 1234"}, "did you mean etcd_revoked?"),
        ({ALL: "etcd_bakup: {keep_daily: 90}"}, "did you mean etcd_backup?"),
        ({ALL: "etcd_bakup: '{{ backups }}'"}, "did you mean etcd_backup?"),
        ({ALL: "etcd_bakup:"}, "did you mean etcd_backup?"),
        ({ALL: "etc_backup: yes"}, "did you mean etcd_backup?"),
        ({ALL: "rtcd_backup: yes"}, "did you mean etcd_backup?"),
        ({FILE: ONE % "tcd_backup: yes"}, "did you mean etcd_backup?"),
        ({ALL: "etcd-backup: false"}, "did you mean etcd_backup?"),
        ({ALL: "etcd_prot: 70000"}, "did you mean etcd_port?"),
        ({ALL: "etcd_verison: 3.6"}, "did you mean etcd_version?"),
        ({ALL: "anisble_user: dba"}, "did you mean ansible_user?"),
        ({ALL: "ansible_ssh_prot: 2222"}, "did you mean ansible_ssh_port?"),
        ({ALL: "etcd_savegaurd: [1]"}, "did you mean etcd_safeguard?"),
        ({ALL: "ETCD_SAFEGUARD: true"}, "did you mean etcd_safeguard?"),
        ({ALL: "etcd_rm_data_dir: /data"}, "did you mean etcd_rm_data?"),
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


@pytest.mark.parametrize(
    "variable",
    [
        "etcd_user: etcd",
        "etcd_role: 1",
        "etcd_ports: [2379, 2380]",
        "etcd_sport: tennis",
        "etcd_backups: /var/backups",
        "etcd_revoke: true",
        "etcd_ca_keys: {a: b}",
        "etcd_cost: 12",
        "etcd_bakcups: true",
    ],
)
def test_a_value_of_another_type_or_two_typos_only_warn(tmp_path, variable):
    (warning,) = inventories.load(write(tmp_path, {FILE: ONE % "", ALL: variable})).warnings
    assert f"{variable.partition(':')[0]} is ignored" in warning


def test_no_variable_of_pigsty_kubespray_or_autobase_is_a_typo(tmp_path):
    lines = (Path(__file__).parent / "data" / "variables_of_other_tools.txt").read_text()
    names = [line for line in lines.splitlines() if not line.startswith("#")]
    assert len(names) > 100
    # The type of a template is unknown, so it excuses no name.
    text = "".join(f"{name}: '{{{{ value }}}}'\n" for name in names)
    assert inventories.load(write(tmp_path, {FILE: ONE % "", ALL: text})).clusters
