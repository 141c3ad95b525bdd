"""vmui comes from a mirror of Go modules, also without Go."""

import base64
import hashlib
import zipfile
from pathlib import Path

import pytest

from etcd_component.cli.commands.dashboards import download
from etcd_component.model.errors import ReportedError


def test_only_an_archive_with_the_known_checksum_is_unpacked(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("GOPROXY", f"file://{tmp_path},direct")
    monkeypatch.setenv("PULUMI_ETCD_CACHE", str(tmp_path / "cache"))
    with pytest.raises(ReportedError, match="set GOPROXY"):
        download.vmui_files()
    folder = tmp_path / "github.com/!victoria!metrics/!victoria!metrics/@v"
    folder.mkdir(parents=True)
    name = f"{download._FOLDER}index.html"
    with zipfile.ZipFile(folder / f"{download._RELEASE}.zip", "w") as archive:
        archive.writestr(name, "page")
    with pytest.raises(ReportedError, match="another checksum"):
        download.vmui_files()
    assert not [*(tmp_path / "cache").iterdir()]
    line = f"{hashlib.sha256(b'page').hexdigest()}  {name}\n"
    monkeypatch.setattr(download, "_SUM", base64.b64encode(hashlib.sha256(line.encode()).digest()))
    assert Path(download.vmui_files(), "index.html").read_text() == "page"
