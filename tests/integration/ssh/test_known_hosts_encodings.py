"""known_hosts is read however Windows has saved it, or appended to it."""

import subprocess

import pytest

from etcd_component.ssh.settings.config import HostConfig
from etcd_component.ssh.trust import host_keys


@pytest.mark.parametrize(
    "encodings",
    [("utf-8-sig", "utf-8"), ("utf-16", "utf-16-le"), ("utf-8", "utf-16"), ("utf-16", "utf-8")],
)
def test_every_line_is_found(tmp_path, encodings):
    subprocess.run(["ssh-keygen", "-qt", "ed25519", "-N", "", "-f", tmp_path / "key"], check=True)
    key = " ".join((tmp_path / "key.pub").read_text().split()[:2])
    file = tmp_path / "known_hosts"
    hosts = dict(zip(("first", "second"), encodings, strict=True))
    file.write_bytes(b"".join(f"{host} {key}\r\n".encode(code) for host, code in hosts.items()))
    for host in hosts:
        known = host_keys.known_keys(HostConfig(host, host, 22, None), file)
        assert [(each.text, each.file) for each in known] == [(key, file)]
