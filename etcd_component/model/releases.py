"""Releases of etcd: the supported ones, and their checksums."""

import functools
import json
import re
from collections.abc import Callable, Mapping
from importlib import resources
from typing import Any

from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text, either
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import first_secure, has_security_gap, is_older, minor_of
from etcd_component.model.errors import InvalidValue

ARCHITECTURES = ("amd64", "arm64")
"""Supported architectures, with the names of etcd's archives."""

ARCHIVE_PATH = "v{version}/etcd-v{version}-linux-{arch}.tar.gz"
"""The path of an archive below the folder of all releases."""

OFFICIAL_ARCHIVE = f"https://github.com/etcd-io/etcd/releases/download/{ARCHIVE_PATH}"
"""URL of the official archives; a template like `Settings.archive_url`."""

Checksums = Mapping[str, Mapping[str, str]]
"""SHA-256 in lower-case hex, by version (without the `v`) and architecture."""

_RELEASE = re.compile(r"v?(\d+)\.(\d+)\.(\d+)")
_ARCHIVE = re.compile(
    r"(?<![\w.-])etcd-v(\d{1,9}\.\d{1,9}\.\d{1,9})-linux-(\w{1,20})\.tar\.gz(?![\w.-])"
)
_DIGEST = re.compile(r"(?<![\w/])[0-9a-fA-F]{64}(?![\w/])")


def number(version: str) -> tuple[int, int, int]:
    """Return a release as a tuple, for comparisons. Raises ValueError if it is not a release."""
    match = _RELEASE.fullmatch(version)
    if not match:
        raise ValueError(version)
    return int(match[1]), int(match[2]), int(match[3])


def require_supported(text: str) -> str:
    """Return a release in the form `3.6.14`; `text` may begin with `v`.

    Raises InvalidValue if it is not a release, or not a supported one. The reasons come from etcd's
    changelogs and advisories.
    """
    if re.fullmatch(r"v?\d+\.\d+", text):
        raise InvalidValue(f'"{text}" is a minor version, not a release', _example())
    if not _RELEASE.fullmatch(text):
        raise InvalidValue(f'"{text}" is not a released version of etcd', _example())
    version = ".".join(str(part) for part in number(text))
    if reason := why_too_old(version):
        raise InvalidValue(f"etcd {version} is not supported: {reason}", _example())
    if minor_of(version) not in minors.SUPPORTED:
        problem = f"etcd {version} is not supported, only {', '.join(minors.SUPPORTED)}"
        raise InvalidValue(problem, _example())
    return version


def why_too_old(version: str) -> str:
    """Return why a release is too old to be supported; empty if it is not too old."""
    if is_older(version, minors.OLDEST.name):
        return f"{minor_of(version)} has reached its end of life"
    minor = minors.SUPPORTED.get(minor_of(version))
    refused = minor.refused_before if minor else {}
    return next((reason for first, reason in refused.items() if is_older(version, first)), "")


def _example() -> str:
    return f'write a release such as "{default()}", in quotes'


@functools.cache
def _table(name: str) -> dict[str, Any]:
    file = resources.files("etcd_component").joinpath("data", "checksums.json")
    table = json.loads(file.read_text())[name]
    return {version.removeprefix("v"): entry for version, entry in table.items()}


def published_checksums() -> Checksums:
    """Return the checksums of etcd's official Linux archives."""
    return _table("checksums")


def second_hand_sources() -> Mapping[str, str]:
    """Return the releases whose checksums are not from etcd's own SHA256SUMS, with the source.

    If the user supplies any checksum for such a release, all of this project's checksums for that
    release are dropped.
    """
    return _table("second_hand")


def newest(minor: str, checksums: Checksums | None = None) -> str | None:
    """Return the newest release of a minor version that has a checksum, without the `v`."""
    versions = published_checksums() if checksums is None else checksums
    return max(
        (version for version in versions if minor_of(version) == minor), key=number, default=None
    )


def default() -> str:
    """Return the release of a new cluster without `etcd_version`, which `init` also writes."""
    version = newest(minors.DEFAULT.name)
    assert version is not None
    return version


def secure(minor: str, checksums: Checksums | None = None) -> str:
    """Return the release of a supported minor version that messages may offer.

    It has no known security gap. It has a checksum too, unless no such release has one.
    """
    known = newest(minor, checksums)
    return known if known and not has_security_gap(known) else first_secure(minor)


def can_change_to_default(running: str) -> bool:
    """Return whether one update can bring a cluster from this release to the default."""
    return not is_older(running, minors.DEFAULT.upgrade_floor or "")


def checksums_url(version: str) -> str:
    """Return the URL of the SHA256SUMS file that etcd publishes with a release."""
    return f"https://github.com/etcd-io/etcd/releases/download/v{version}/SHA256SUMS"


def missing_checksums_remedy(version: str) -> Remedy:
    """Return the remedy for a release whose checksums are unknown."""
    return by_hand(Action.OTHER, "set " + checksums_to_set(version))


def checksums_to_set(version: str) -> str:
    """Return advice that names the checksums' parameter, and the command that prints them."""
    return Text(
        "{etcd_archive_sha256} as `etcd-cluster checksums {version}{flag}` prints it",
        version=version,
        flag=either("", " --typed"),
    )


def and_checksums(version: str) -> str:
    """Return the words to append to the advice to set this release; empty if it has checksums."""
    return "" if version in published_checksums() else " and " + checksums_to_set(version)


def with_sums(
    checksums: Checksums, text: str, warn: Callable[[str], None] = lambda _: None
) -> Checksums:
    """Return the checksums, extended and overridden by the lines of a SHA256SUMS file.

    A line has the name of a Linux archive and a SHA-256 in any order, as `sha256sum`, `openssl` and
    PowerShell print them. Other lines are ignored. `warn` gets the problem of each line that is
    damaged or contradicts another. Raises InvalidValue if no line is usable.
    """
    own: dict[str, dict[str, str]] = {}
    seen: dict[str, str] = {}
    for line_number, line in enumerate(text.splitlines(), 1):
        if line.lstrip().startswith("#") or not (archive := _ARCHIVE.search(line)):
            continue
        subject = f"line {line_number}: {archive[0]}"
        if not (found := _DIGEST.search(line)):
            warn(f"{subject} has no SHA-256 of 64 hex digits, so the line is ignored")
            continue
        digest = found[0].lower()
        if seen.setdefault(archive[0], digest) != digest:
            warn(f"{subject} has another checksum in an earlier line; the last one is used")
        own.setdefault(archive[1], {})[archive[2]] = digest
    if not seen:
        raise InvalidValue(
            "it has no checksum of an etcd release",
            "use the SHA256SUMS file of a release, with lines such as"
            f" `<64 hex digits>  etcd-v{default()}-linux-amd64.tar.gz`",
        )
    merged = dict(checksums)
    for version, sums in own.items():
        merged[version] = (
            sums if version in second_hand_sources() else {**merged.get(version, {}), **sums}
        )
    return merged
