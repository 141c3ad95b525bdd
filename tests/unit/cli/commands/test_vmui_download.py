"""A failed download of vmui is blamed on its cause."""

from unittest.mock import Mock
from urllib.error import URLError

import pytest

from etcd_component.cli.commands.dashboards import download
from etcd_component.model.errors import ReportedError


@pytest.mark.parametrize(
    ("error", "message"),
    [
        (URLError(ConnectionRefusedError(111, "Connection refused")), "set GOPROXY"),
        (ValueError("write x.zip: no space left on device"), "cannot save vmui: .*Free space"),
        (PermissionError(13, "Permission denied", "cache"), r"save vmui: Permission denied .cache"),
    ],
)
def test_a_mirror_is_advised_only_if_the_network_has_failed(tmp_path, monkeypatch, error, message):
    monkeypatch.setenv("PULUMI_ETCD_CACHE", str(tmp_path))
    monkeypatch.setattr(download, "_download", Mock(side_effect=error))
    with pytest.raises(ReportedError, match=message):
        download.vmui_files()
