"""S3 servers and an SFTP server on loopback, started once for all tests."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from dev.authority import Authority
from dev.s3_server import S3Server
from tests.backup import seaweedfs
from tests.support.servers import sshd
from tests.support.servers.sshd import Sshd

ROOT = Path(__file__).parents[2]


@pytest.fixture(scope="session")
def versitygw() -> Path:
    """The path of the S3 server; on a build machine the test fails without it."""
    result = subprocess.run([ROOT / "dev/get-s3"], stdout=subprocess.PIPE, text=True, check=False)
    if result.returncode:
        (pytest.fail if os.environ.get("CI") == "true" else pytest.skip)(
            "versitygw is not available"
        )
    return Path(result.stdout.strip())


@pytest.fixture(scope="session")
def s3_server(versitygw: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[S3Server]:
    server = S3Server(versitygw, tmp_path_factory.mktemp("s3"), has_versions=True)
    server.start()
    yield server
    server.kill()


@pytest.fixture(scope="session")
def tls_server(versitygw: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[S3Server]:
    server = S3Server(versitygw, tmp_path_factory.mktemp("s3-tls"), Authority())
    server.start()
    yield server
    server.kill()


@pytest.fixture(scope="session")
def weed() -> Path:
    """The path of SeaweedFS's program."""
    command = [str(ROOT / "dev/get-conda"), seaweedfs.PACKAGE]
    prefix = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    return Path(prefix.strip(), "bin", "weed")


@pytest.fixture(scope="session")
def sftp_folder() -> Iterator[Path]:
    """A directory with the same path on this machine and in the chroot of the server."""
    with tempfile.TemporaryDirectory(prefix="sftp-", dir="/tmp") as folder:
        yield Path(folder)


@pytest.fixture(scope="session")
def sftp_server(sftp_folder: Path, request: pytest.FixtureRequest) -> Iterator[Sshd]:
    """An SSH server that allows only SFTP."""
    with sshd.running(sftp_folder, request, ForceCommand="internal-sftp") as server:
        yield server
