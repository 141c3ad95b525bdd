"""The advised conversion of an inventory, run with Ansible."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from dev.bench.inventories import load
from etcd_component.model.errors import InvalidInventory

LISTED = '{"etcd": {"hosts": ["10.0.0.1"]}, "_meta": {"hostvars": {"10.0.0.1": {"etcd_seq": 1}}}}'
SOURCES = {
    "my hosts": "[etcd]\n10.0.0.1 etcd_seq=1\n",
    "hosts.toml": '[etcd.hosts."10.0.0.1"]\netcd_seq = 1\n',
    "hosts.sh": f"#!/bin/sh\necho '{LISTED}'\n",
}


@pytest.mark.parametrize("name", SOURCES)
def test_vaults_stay_encrypted_and_group_vars_still_apply(tmp_path, name):
    def run(line):
        environment = {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "HOME": str(tmp_path),
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_VAULT_PASSWORD_FILE": "password",
        }
        subprocess.run(["sh", "-ec", line], env=environment, cwd=tmp_path, check=True)

    source, converted = tmp_path / name, tmp_path / "converted.yml"
    source.write_text(SOURCES[name])
    source.chmod(0o700 if source.suffix == ".sh" else 0o600)
    run(r"""
        mkdir group_vars; echo for-a-test >password
        printf 'etcd_safeguard: true\netcd_frobnicate: 1\n' >group_vars/etcd.yml
        echo 'db_password: hush-hush' >group_vars/all.yml; ansible-vault encrypt group_vars/all.yml
    """)
    with pytest.raises(InvalidInventory) as refusal:
        load(source)
    (error,) = refusal.value.errors
    run(f"{error.fix.partition(': ')[2]} >{converted.name}")

    assert "hush-hush" not in converted.read_text()
    (cluster,) = load(converted).clusters
    assert [each.name for each in cluster.instances] == ["etcd-1"]
    assert cluster.settings.safeguard
