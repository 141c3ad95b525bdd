"""The S3 server versitygw, with its objects in a directory."""

from __future__ import annotations

import subprocess
from dataclasses import dataclass, field
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from cryptography import x509

from dev.authority import Authority
from etcd_component.shared.backups.stores import s3
from etcd_component.shared.backups.stores.s3.client import S3Request
from tests.support.servers.ports import free_port, wait_for

ACCESS_KEY, SECRET_KEY, REGION = "backup", "not-to-be-shown", "eu-central-1"


@dataclass
class S3Server:
    """A server that keeps its port and its objects when it is killed and started again."""

    program: Path
    folder: Path
    authority: Authority | None = None
    """Who signs its certificate; None to speak plain HTTP."""
    has_versions: bool = False
    address: str = "127.0.0.1"
    port: int = field(default_factory=free_port)
    _process: subprocess.Popen[bytes] | None = None

    @property
    def url(self) -> str:
        return f"{'https' if self.authority else 'http'}://{self.address}:{self.port}"

    def start(self) -> None:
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
        wait_for(self.port, self._process, self.address)

    def kill(self) -> None:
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
        headers = {"x-amz-bucket-object-lock-enabled": "true"} if has_lock else {}
        bucket = s3.open_store(**self.target(name)).bucket
        bucket.request(S3Request("PUT", "s3:CreateBucket", headers=headers))

    def _certificate(self, authority: Authority) -> list[str | Path]:
        names = [x509.IPAddress(ip_address(self.address))]
        certificate, key = self.folder / "server.crt", self.folder / "server.key"
        for path, content in zip((certificate, key), authority._issue("s3", names), strict=True):
            path.write_text(content)
        return ["--cert", certificate, "--key", key]
