"""The lab reads the host's sources with the real apt, here from repositories in a directory."""

import subprocess

import pytest

from dev.lab import LabError, mirrors

pytestmark = pytest.mark.slow


@pytest.fixture
def debian(tmp_path, monkeypatch):
    """A mirror that apt lists between a flat source and one without an origin."""
    releases = {"flat": "", "debian/dists/bookworm": "Origin: Debian\n", "other/dists/stable": ""}
    for path, origin in releases.items():
        packages = "Packages" if path == "flat" else "main/binary-amd64/Packages"
        (tmp_path / path / packages).parent.mkdir(parents=True)
        (tmp_path / path / packages).write_text("Package: a\nVersion: 1\nArchitecture: all\n")
        (tmp_path / path / "Release").write_text(f"{origin}Date: Thu, 01 Jan 2026 00:00:00 UTC\n")
    lines = ("flat /", "debian bookworm main", "other stable main")
    (tmp_path / "sources.list").write_text("".join(f"deb file:{tmp_path}/{e}\n" for e in lines))
    (tmp_path / "lists/partial").mkdir(parents=True)
    (tmp_path / "apt.conf").write_text(
        f'Dir::Etc "{tmp_path}"; Dir::State "{tmp_path}"; Dir::Cache "{tmp_path}";\n'
        'APT::Architecture "amd64"; APT::Architectures "amd64"; APT::Sandbox::User "";\n'
    )
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))
    subprocess.run(["apt-get", "--allow-insecure-repositories", "update"], check=True)
    return f"file:{tmp_path}/debian/"


def test_other_sources_than_debian_are_ignored(debian):
    assert mirrors.sources("trixie") == [f"deb {debian} trixie main"]
    assert mirrors.archive() == debian


@pytest.mark.parametrize(
    ("suite", "reason"), [("bookworm", "is not signed"), ("trixie", "not have a Release file")]
)
def test_an_unusable_mirror_is_named_with_the_reason(debian, suite, reason):
    with pytest.raises(LabError, match=reason):
        mirrors.require_usable(suite)
