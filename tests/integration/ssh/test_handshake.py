"""A handshake that only reads the host key avoids the slow key exchange. A login does not."""

import pytest

from etcd_component.ssh import handshake
from tests.integration.ssh.openssh import configure, folder, login, server, step

__all__ = ["configure", "folder", "login", "server"]

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("patient_logins")]

SLOW, QUICK = "sntrup761x25519-sha512@openssh.com", "ecdh-sha2-nistp256"


@pytest.mark.parametrize(("allowed", "used"), [(f"{SLOW},{QUICK}", QUICK), (SLOW, SLOW)])
def test_only_the_order_of_the_persons_key_exchanges_changes(configure, login, allowed, used):
    configure(f"KexAlgorithms {allowed}")
    log, _ = handshake._connect(login, "-oLogLevel=DEBUG1")
    assert handshake.verified(login)
    assert f"kex: algorithm: {used}" in log
    assert f"kexalgorithms {allowed}\n" in step(login, "true", options="-G").stdout


def test_an_invalid_configuration_gives_its_error_and_no_key(configure, login):
    configure("KexAlgorithms unknown")
    key, log = handshake.offered(login)
    assert not key
    assert "the SSH configuration of node is invalid" in log
