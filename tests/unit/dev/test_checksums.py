"""The table of checksums is refreshed from the SHA256SUMS file of a release."""

from __future__ import annotations

import http.server
import json
import threading
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from dev import checksums
from etcd_component.etcd_api import minors
from tests.unit.helpers.model.unsupported import NEXT_RELEASE

SUMS = {"amd64": "a" * 64, "arm64": "b" * 64}
OTHER = {"ppc64le": "c" * 64}


def sha256sums(version: str, **sums: str) -> str:
    lines = [f"{sum_}  etcd-v{version}-linux-{arch}.tar.gz\n" for arch, sum_ in sums.items()]
    return "".join([f"{'d' * 64}  etcd-v{version}-darwin-arm64.zip\n", *lines])


@pytest.fixture
def refresh(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., int]:
    """Runs the script with a copy of the project's table."""
    table = tmp_path / "checksums.json"
    table.write_text(checksums.TABLE.read_text())

    def run(*sources: object) -> int:
        monkeypatch.setattr("sys.argv", ["checksums", *map(str, sources)])
        return checksums.main(table)

    return run


def versions(directory: Path) -> list[str]:
    return list(json.loads((directory / "checksums.json").read_text())["checksums"])


def test_a_new_release_is_added_in_the_order_of_versions(
    refresh: Callable[..., int], tmp_path: Path
) -> None:
    before = versions(tmp_path)
    file = tmp_path / "SHA256SUMS"
    file.write_text(sha256sums("3.5.999", **SUMS, **OTHER))
    assert refresh(file) == 0
    table = json.loads((tmp_path / "checksums.json").read_text())
    assert table["checksums"]["v3.5.999"] == SUMS
    newest = next(version for version in before if version.startswith("v3.5."))
    before.insert(before.index(newest), "v3.5.999")
    assert versions(tmp_path) == before


def test_a_known_release_does_not_change_the_table(
    refresh: Callable[..., int], tmp_path: Path
) -> None:
    *_, (version, sums) = json.loads(checksums.TABLE.read_text())["checksums"].items()
    file = tmp_path / "SHA256SUMS"
    file.write_text(sha256sums(version.removeprefix("v"), **sums))
    assert refresh(file) == 0
    assert (tmp_path / "checksums.json").read_bytes() == checksums.TABLE.read_bytes()


def test_the_file_of_a_release_replaces_checksums_at_second_hand(refresh, tmp_path) -> None:
    file = tmp_path / "SHA256SUMS"
    file.write_text(sha256sums("3.6.16", **SUMS))
    assert refresh(file) == 0
    table = json.loads((tmp_path / "checksums.json").read_text())
    assert table["checksums"]["v3.6.16"] == SUMS
    assert "v3.6.16" not in table["second_hand"]


@pytest.fixture
def url(tmp_path: Path) -> Iterator[str]:
    handler = partial(http.server.SimpleHTTPRequestHandler, directory=str(tmp_path))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_the_checksums_can_be_read_from_a_url(
    refresh: Callable[..., int], tmp_path: Path, url: str
) -> None:
    (tmp_path / "SHA256SUMS").write_text(sha256sums(f"{minors.NEWEST.name}.999", **SUMS))
    assert refresh(f"{url}/SHA256SUMS") == 0
    assert versions(tmp_path)[0] == f"v{minors.NEWEST.name}.999"
    assert refresh(f"{url}/missing") == 1


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("<html>", "it has no checksum of an etcd release"),
        (sha256sums(NEXT_RELEASE, **SUMS), "first add its record to etcd_component/etcd_api/"),
        (sha256sums("3.4.30", **SUMS), "etcd 3.4.30 is not supported"),
        (sha256sums("3.6.999", amd64="a" * 64), "no checksum of etcd 3.6.999 for arm64"),
        (sha256sums("3.6.14", **SUMS), "its checksums of etcd 3.6.14 differ"),
    ],
)
def test_an_invalid_file_does_not_change_the_table(
    refresh: Callable[..., int],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    text: str,
    reason: str,
) -> None:
    good, bad = tmp_path / "good", tmp_path / "bad"
    good.write_text(sha256sums("3.6.998", **SUMS))
    bad.write_text(text)
    assert refresh(good, bad) == 1
    assert f"{bad}: " in (error := capsys.readouterr().err)
    assert reason in error
    assert (tmp_path / "checksums.json").read_bytes() == checksums.TABLE.read_bytes()


def test_without_a_file_the_download_url_is_printed(
    refresh: Callable[..., int], capsys: pytest.CaptureFixture[str]
) -> None:
    assert refresh("") == 1
    assert "https://github.com/etcd-io/etcd/releases/download/vVERSION/SHA256SUMS" in (
        capsys.readouterr().err
    )
