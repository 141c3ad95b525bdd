"""A create of three members whose state is in a distant bucket with versioning."""

import tempfile
from collections.abc import Mapping
from functools import partial
from pathlib import Path

from dev.bench.link import distant
from dev.bench.site import SIZE, Site
from dev.bench.table import Figures, figures_table
from dev.bench.turns import in_turns
from dev.s3_server import CLIENT_ENVIRONMENT, S3Server, backend_url, versitygw_program

_ROUND_TRIP_MS = 30
_BUCKET = "etcd-state"
_ROWS = (
    ("create", "create", "s"),
    ("sent to the bucket", "sent", "MB"),
    ("requests", "requests", ""),
    ("stored, with all versions", "stored", "MB"),
    ("  current versions", "current", "MB"),
    ("state, uncompressed", "state", "KiB"),
)


def measure_bucket(programs: Mapping[str, Site], runs: int) -> str:
    """Return a table with two columns for each program: without and with compression."""
    measurements = {
        f"{name}, {kind}": partial(_measure, site, is_compressed=kind == "zstd")
        for name, site in programs.items()
        for kind in ("plain", "zstd")
    }
    return figures_table(f"a bucket {_ROUND_TRIP_MS} ms away", _ROWS, in_turns(measurements, runs))


def _measure(site: Site, *, is_compressed: bool) -> Figures:
    with tempfile.TemporaryDirectory(dir=site.directory) as folder:
        server = S3Server(versitygw_program(), Path(folder), has_versions=True)
        try:
            server.start()
            server.create_bucket(_BUCKET)
            server.enable_versioning(_BUCKET)
            figures = _create(site, server, is_compressed=is_compressed)
        finally:
            server.kill()
        current, noncurrent = (_megabytes(Path(folder, name)) for name in ("objects", "versions"))
    return {**figures, "stored": current + noncurrent, "current": current}


def _create(site: Site, server: S3Server, *, is_compressed: bool) -> Figures:
    """The traffic includes that of `pulumi stack init`."""
    with distant(server.port, _ROUND_TRIP_MS) as link:
        backend = {
            "PULUMI_BACKEND_URL": backend_url(f"http://127.0.0.1:{link.port}", _BUCKET),
            "PULUMI_DIY_BACKEND_ZSTD": str(is_compressed).lower(),
        }
        site.use_backend(CLIENT_ENVIRONMENT | backend)
        site.fresh(SIZE)
        site.configure(SIZE)
        seconds = site.up().seconds
        traffic = {"sent": link.sent_bytes / 1e6, "requests": link.requests}
        return {"create": seconds, **traffic, "state": site.state_kib()}


def _megabytes(folder: Path) -> float:
    return sum(file.stat().st_size for file in folder.rglob("*") if file.is_file()) / 1e6
