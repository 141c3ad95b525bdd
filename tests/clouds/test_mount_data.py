"""The boot script of examples/aws, with the real blkid and mkfs on a file. Nothing is mounted."""

import subprocess

import pytest

from tests.clouds.examples import ROOT

pytestmark = pytest.mark.slow

STUBS = {
    "systemctl": 'echo "systemctl $*"',
    # The volume is attached while the script waits.
    "sleep": "truncate --size=8M volume",
}
MOUNT_DATA = f"sh '{ROOT}/examples/aws/mount-data.sh' volume"


@pytest.fixture
def shell(tmp_path):
    for name, script in STUBS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    path = {"PATH": f"{tmp_path}:/usr/sbin:/usr/bin"}
    return lambda line: subprocess.check_output(line, shell=True, cwd=tmp_path, env=path, text=True)


def test_a_blank_volume_is_awaited_formatted_and_mounted(shell):
    assert shell(MOUNT_DATA).endswith("systemctl start data.mount\n")
    assert 'TYPE="ext4"' in shell("blkid --probe volume")


@pytest.mark.parametrize("make", ["mkfs.ext4", "mkswap"])
def test_a_volume_with_any_content_is_not_formatted(shell, make):
    shell(f"truncate --size=8M volume && {make} volume")
    before = shell("sha256sum volume")
    assert shell(MOUNT_DATA).endswith("systemctl start data.mount\n")
    assert shell("sha256sum volume") == before


def test_a_volume_that_cannot_be_read_is_not_formatted(shell):
    shell("mkdir volume && cp systemctl mkfs.ext4")
    assert shell(f"{MOUNT_DATA} || echo failed") == "failed\n"
