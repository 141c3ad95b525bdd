"""The scheduled comparison of etcd's tags with the table of checksums."""

import io

import pytest

from dev import newer_releases
from etcd_component.model import releases

KNOWN = [f"v{version}" for version in releases.published_checksums()]


@pytest.mark.parametrize(
    ("tags", "status", "message"),
    [
        ([*KNOWN, "v3.4.99", "v9.0.0-rc.0", "api/v3.6.99"], 0, "has the newest release"),
        (["v3.6.100", "v3.6.99", *KNOWN], 1, f"FROM={releases.checksums_url('3.6.100')}"),
        ([*KNOWN, "v3.5.99"], 1, f"the table ends at {releases.newest('3.5')}"),
        ([*KNOWN, "v3.20.0"], 1, "3.20 is not supported yet"),
        ([], 2, "No release was found"),
    ],
)
def test_only_newer_releases_and_missing_tags_fail(tags, status, message, monkeypatch, capsys):
    listing = "".join(f"{'a' * 40}\trefs/tags/{tag}\n" for tag in tags)
    monkeypatch.setattr("sys.stdin", io.StringIO(listing))
    assert newer_releases.main() == status
    (line,) = "".join(capsys.readouterr()).splitlines()
    assert message in line
