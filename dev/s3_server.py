"""The S3 server versitygw, with its objects in a directory."""

from __future__ import annotations

import math
import socket
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from dev.authority import Authority
from dev.waiting import eventually
from etcd_component.shared.backups.stores import s3
from etcd_component.shared.backups.stores.s3.client import Body, S3Request

ACCESS_KEY, SECRET_KEY, REGION = "backup", "not-to-be-shown", "eu-central-1"

CLIENT_ENVIRONMENT = {
    "AWS_ACCESS_KEY_ID": ACCESS_KEY,
    "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
    "AWS_SESSION_TOKEN": "",
    "AWS_PROFILE": "",
    "AWS_CONFIG_FILE": "/dev/null",
    "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
    "AWS_EC2_METADATA_DISABLED": "true",
}
"""Gives Pulumi the server's key, and keeps it from looking for the machine's own credentials."""

_VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def versitygw_program() -> Path:
    """Return the server's program, which is built once."""
    return Path(subprocess.check_output([Path(__file__).with_name("get-s3")], text=True).strip())


def backend_url(endpoint: str, bucket: str) -> str:
    """Return Pulumi's URL for a state in a bucket of the server at that endpoint."""
    return f"s3://{bucket}?region={REGION}&endpoint={endpoint}&use_path_style=true"


@dataclass
class S3Server:
    """A server that keeps its port and its objects when it is killed and started again."""

    program: Path
    folder: Path
    authority: Authority | None = None
    """Who signs its certificate; None to speak plain HTTP."""
    has_versions: bool = False
    address: str = "127.0.0.1"
    port: int = 0
    """0 for a free one."""
    _process: subprocess.Popen[bytes] | None = None

    def __post_init__(self) -> None:
        if not self.port:
            with socket.create_server((self.address, 0)) as probe:
                self.port = probe.getsockname()[1]

    @property
    def url(self) -> str:
        """The endpoint."""
        return f"{'https' if self.authority else 'http'}://{self.address}:{self.port}"

    def start(self) -> None:
        """Start the server, and wait until it listens."""
        objects, versions, log = (self.folder / name for name in ("objects", "versions", "log"))
        objects.mkdir(exist_ok=True)
        versions.mkdir(exist_ok=True)
        options: list[str | Path] = [
            "--port",
            f"{self.address}:{self.port}",
            "--region",
            REGION,
            "--quiet",
        ]
        if self.authority:
            options += self._certificate(self.authority)
        backend = ["posix", *(("--versioning-dir", versions) if self.has_versions else ()), objects]
        with log.open("ab") as output:
            self._process = subprocess.Popen(
                [self.program, *options, *backend],
                env={"ROOT_ACCESS_KEY": ACCESS_KEY, "ROOT_SECRET_KEY": SECRET_KEY},
                stdout=output,
                stderr=output,
            )
        eventually("the S3 server listens", self._listens, math.inf, pause=0.02)

    def kill(self) -> None:
        """End the server at once."""
        if self._process:
            self._process.kill()
            self._process.wait()

    def target(self, bucket: str, **settings: Any) -> dict[str, Any]:
        """The settings for `open_store`, except `kind`."""
        return {
            "url": self.url,
            "bucket": bucket,
            "access_key": ACCESS_KEY,
            "secret_key": SECRET_KEY,
            "region": REGION,
            "ca_cert": self.authority.pem if self.authority else "",
            **settings,
        }

    def create_bucket(self, name: str, *, has_lock: bool = False) -> None:
        """Create a bucket, optionally with Object Lock."""
        headers = {"x-amz-bucket-object-lock-enabled": "true"} if has_lock else {}
        bucket = s3.open_store(**self.target(name)).bucket
        bucket.request(S3Request("PUT", "s3:CreateBucket", headers=headers))

    def enable_versioning(self, name: str) -> None:
        """Let a bucket keep noncurrent versions; needs `has_versions`."""
        body = Body.from_chunks(lambda: (_VERSIONING,))
        request = S3Request("PUT", "s3:PutBucketVersioning", query={"versioning": ""}, body=body)
        s3.open_store(**self.target(name)).bucket.request(request)

    def _listens(self) -> bool:
        assert self._process is not None
        assert self._process.poll() is None, (self.folder / "log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex((self.address, self.port)) == 0

    def _certificate(self, authority: Authority) -> list[str | Path]:
        certificate, key = self.folder / "server.crt", self.folder / "server.key"
        issued = authority.issue_server(self.address)
        for path, content in zip((certificate, key), issued, strict=True):
            path.write_text(content)
        return ["--cert", certificate, "--key", key]
