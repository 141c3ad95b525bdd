"""SeaweedFS on the loopback address: a second S3 server, which enforces IAM policies."""

from __future__ import annotations

import contextlib
import json
import re
import socket
import subprocess
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from cryptography import x509

from dev.authority import Authority
from dev.waiting import anything, eventually
from etcd_component.shared.backups.stores import StoreError, s3
from etcd_component.shared.backups.stores.s3.client import Body, S3Request
from tests.support.servers.ports import wait_for

PACKAGE = "seaweedfs=4.18"
ADMIN = "admin"
_ADDRESS = "127.0.0.1"
_PORTS = [
    f"{part}.port{end}" for part in ("s3", "master", "volume", "filer") for end in ("", ".grpc")
]
_ROLE = "arn:aws:iam::role/"
_START_SECONDS = 120


@dataclass(frozen=True)
class SeaweedFs:
    """A running server. It speaks HTTPS."""

    port: int
    authority: Authority

    def target(self, bucket: str, key: str = ADMIN, **settings: Any) -> dict[str, Any]:
        """The settings for `open_store`, except `kind`. `key` is the name of a policy."""
        return {
            "url": f"https://{_ADDRESS}:{self.port}",
            "bucket": bucket,
            "access_key": key,
            "secret_key": f"secret-of-{key}",
            "ca_cert": self.authority.pem,
            **settings,
        }

    def request(self, bucket: str, request: S3Request) -> bytes:
        """The body of the answer to the administrator."""
        return s3.open_store(**self.target(bucket)).bucket.request(request).body

    def assume_role(self, policy: str) -> dict[str, str]:
        """Temporary credentials from its STS, by the names that a credential process prints."""
        form = {"Action": "AssumeRole", "Version": "2011-06-15", "RoleSessionName": "etcd"}
        body = Body.from_chunks(lambda: (urlencode({**form, "RoleArn": _ROLE + policy}).encode(),))
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        answer = self.request("", S3Request("POST", "sts:AssumeRole", headers=headers, body=body))
        return dict(re.findall(r"<(\w+)>([^<]+)</", answer.decode()))

    def create_bucket(
        self, name: str, *, has_versions: bool = False, has_lock: bool = False
    ) -> None:
        headers = {"x-amz-bucket-object-lock-enabled": "true"} if has_lock else {}
        self.request(name, S3Request("PUT", "s3:CreateBucket", headers=headers))
        if has_versions:
            text = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            body = Body.from_chunks(lambda: (text,))
            self.request(name, S3Request("PUT", "", query={"versioning": ""}, body=body))


@contextlib.contextmanager
def running(program: Path, folder: Path, policies: Mapping[str, str]) -> Iterator[SeaweedFs]:
    """Run the server, with an access key for each IAM policy."""
    reservations = {name: _reservation() for name in _PORTS}
    ports = {name: each.getsockname()[1] for name, each in reservations.items()}
    server = SeaweedFs(ports["s3.port"], Authority())
    certificate, key = server.authority._issue("s3", [x509.IPAddress(ip_address(_ADDRESS))])
    files = {
        "s3.cert.file": certificate,
        "s3.key.file": key,
        "s3.config": _identities(policies),
        "s3.iam.config": _policies(policies),
    }
    for name, content in files.items():
        (folder / name).write_text(content)
    options = {
        "dir": folder,
        "ip": _ADDRESS,
        "ip.bind": _ADDRESS,
        "master.telemetry": "false",
        "master.peers": "none",
        "master.volumeSizeLimitMB": 256,
        "volume.max": 100,
        "volume.minFreeSpace": "100MiB",
        "s3": "true",
        "s3.port.iceberg": 0,
        # Relative, because the path of a socket is limited to about 100 bytes.
        "s3.localSocket": "s3.sock",
        "filer.localSocket": "filer.sock",
        **{name: folder / name for name in files},
        **ports,
    }
    command = [str(program), "server", *(f"-{name}={value}" for name, value in options.items())]
    environment = {"HOME": str(folder), "WEED_MASTER_VOLUME_GROWTH_COPY_1": "1"}
    with (
        (folder / "log").open("wb") as log,
        subprocess.Popen(command, cwd=folder, env=environment, stdout=log, stderr=log) as process,
    ):
        try:
            wait_for(server.port, process)
            _wait_until_writable(server)
            yield server
        finally:
            process.kill()
            for name, port in ports.items():
                reservations[name].close()
                # No option moves these.
                Path(f"/tmp/seaweedfs-{name.partition('.')[0]}-grpc-{port}.sock").unlink(True)


def _reservation() -> socket.socket:
    """Return a socket whose port Linux gives only to a server that asks for it by number.

    SeaweedFS opens its ports seconds after its start, so another process could take one first.
    """
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind((_ADDRESS, 0))
    return reservation


def _identities(policies: Mapping[str, str]) -> str:
    rights: dict[str, dict[str, list[str]]] = {name: {"policyNames": [name]} for name in policies}
    rights[ADMIN] = {"actions": ["Admin", "Read", "Write", "List"]}
    identities = [
        {"name": name, "credentials": [{"accessKey": name, "secretKey": f"secret-of-{name}"}], **of}
        for name, of in rights.items()
    ]
    return json.dumps({"identities": identities})


def _policies(policies: Mapping[str, str]) -> str:
    documents = [{"name": name, "document": json.loads(text)} for name, text in policies.items()]
    anyone = {"Effect": "Allow", "Principal": "*", "Action": ["sts:AssumeRole"]}
    trust = {"trustPolicy": {"Version": "2012-10-17", "Statement": [anyone]}}
    roles = [
        {"roleName": name, "roleArn": _ROLE + name, "attachedPolicies": [name], **trust}
        for name in policies
    ]
    sts = {"tokenDuration": "1h", "maxSessionLength": "1h", "issuer": "s3", "signingKey": "A" * 44}
    return json.dumps(
        {"policy": {"defaultEffect": "Deny"}, "policies": documents, "roles": roles, "sts": sts}
    )


def _wait_until_writable(server: SeaweedFs) -> None:
    """The port is open before the master has a volume server."""
    server.create_bucket("ready")
    put = S3Request("PUT", "", "ready", body=Body.from_chunks(lambda: (b"ready",)))
    eventually(
        "SeaweedFS takes a write",
        lambda: server.request("ready", put),
        _START_SECONDS,
        accept=anything,
        tolerate=(StoreError,),
    )
