"""etcd releases, built from their Go modules and packed as the official archives are."""

from __future__ import annotations

import gzip
import hashlib
import platform
import re
import tarfile
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import cache
from dev.lab.errors import LabError
from dev.lab.shell import run
from etcd_component.etcd_api import minors

if TYPE_CHECKING:
    from collections.abc import Callable

ASCENDING = tuple(minor.tested_release for minor in minors.SUPPORTED.values())
"""One release of each minor version, oldest first."""

DEFAULT = minors.DEFAULT.tested_release
"""The release of a cluster without `etcd_version`, and the only one that `make up` builds."""

PREVIOUS = ASCENDING[ASCENDING.index(DEFAULT) - 1]
"""The release from which tests upgrade to the default."""

VERSIONS = (DEFAULT, *(version for version in ASCENDING if version != DEFAULT))
"""The releases that a stack on the lab can have, the default first."""

LEARNER_PREFIXES = dict.fromkeys(ASCENDING, "unixs:///") | {
    minors.SUPPORTED["3.5"].tested_release: "https://",
    minors.SUPPORTED["3.6"].tested_release: "unixs://",
}
"""What precedes the address in a learner's client URL, by release."""

OLDEST = "3.6.0"
"""A release with each former behaviour in `etcd_api.versions`. Only slow tests build it."""

PINNED = "3.6.18"
"""A release that keeps users to their keys, and times out peer connections; for slow tests only.

The site's checksums omit it, because the programs of releases up to 0.10 would take it as their
default.
"""

FORMER_DEFAULT = "3.7.3"
"""The default of `PROGRAMS_WITH_FORMER_DEFAULT`. Only tests that run those programs build it."""

PROGRAMS_WITH_FORMER_DEFAULT = ("0.11", "0.12")
"""The releases of this project that install `FORMER_DEFAULT` unless a stack names a version."""

ADOPTED = ("3.5.11", "3.5.16")
"""The oldest release that can be adopted, and that of Debian 13. Only slow tests build them."""

GO_ENVIRONMENT = {
    "CGO_ENABLED": "0",
    "GOFLAGS": "-trimpath -gcflags=all=-dwarf=false",
    "GOGC": "400",
    "GOMEMLIMIT": "2GiB",
    "GOWORK": "off",
}
"""As `compile_quickly` in scripts/common.sh, so that all builds share Go's cache."""

# Change it when the recipe below changes what is in an archive.
_RECIPE = "1"
_MODULES = Path(__file__).parent / "etcd"
_GET_GO = Path(__file__).parents[1] / "engine" / "get-go"
_PROGRAMS = {
    "etcd": "go.etcd.io/etcd/server/v3",
    "etcdctl": "go.etcd.io/etcd/etcdctl/v3",
    "etcdutl": "go.etcd.io/etcd/etcdutl/v3",
}
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64", "ppc64le": "ppc64le", "s390x": "s390x"}


def of_stack(text: str) -> tuple[str, ...]:
    """Return the releases that a stack file names, and the default if a cluster names none.

    The text is searched and not parsed, because `make up` asks before it has installed PyYAML.
    """
    text = re.sub("#.*", "", text)
    wanted = {*re.findall(r"\d+(?:\.\d+)+", text)}
    clusters = max(1, text.count("etcd_cluster"), len(re.findall(r"etcd_seq: *1\b", text)))
    if text.count("etcd_version") < clusters:
        wanted.add(DEFAULT)
    # A stack that has its etcd from another source still gets the lab's etcdctl.
    return tuple(each for each in VERSIONS if each in wanted) or (DEFAULT,)


def architecture() -> str:
    """Name etcd's releases have for this host's architecture, such as amd64."""
    machine = platform.machine()
    if machine not in _ARCHITECTURES:
        message = (
            f"etcd has no releases for {machine}: the lab runs on {', '.join(_ARCHITECTURES)}."
        )
        raise LabError(message)
    return _ARCHITECTURES[machine]


def archive_name(version: str, arch: str = "") -> str:
    """File name of the archive of `version` (such as 3.6.16), by default for this host."""
    return f"etcd-v{version}-linux-{arch or architecture()}.tar.gz"


def ensure(version: str, say: Callable[[str], None], arch: str = "") -> Path:
    """Return the directory with the archive of `version` and its SHA256SUMS; build them if need be.

    `arch` defaults to this host's. Raises LabError when there is no Go, or the build fails.
    """
    arch = arch or architecture()

    def build(target: Path) -> None:
        say(f"etcd {version}: building from its Go modules (once, takes about a minute)")
        with tempfile.TemporaryDirectory(prefix="etcd-lab-build-") as scratch:
            _compile(version, Path(scratch), arch)
            _pack(version, Path(scratch), target, arch)

    return cache.cached(_cache_entry(version, arch), build)


def fetch(version: str) -> None:
    """Download the Go modules of a release, unless it is built already. Raises LabError."""
    if not (cache.cache_home() / _cache_entry(version, architecture())).is_dir():
        # Go fetches only as many modules at a time as it has processors.
        _go(version, "list", "-deps", GOMAXPROCS="16")


def _cache_entry(version: str, arch: str) -> str:
    recipe = hashlib.sha256(_RECIPE.encode())
    for name in ("go.mod", "go.sum"):
        recipe.update((_MODULES / version / name).read_bytes())
    return f"etcd/v{version}-linux-{arch}-{recipe.hexdigest()[:12]}"


def _go(version: str, *words: str, **variables: str) -> None:
    go = run([str(_GET_GO)]).strip()
    # The user's GOFLAGS or go.work must not change the archive.
    run(
        [go, *words, "-mod=readonly", "-buildvcs=false", *_PROGRAMS.values()],
        cwd=_MODULES / version,
        extra_environment=GO_ENVIRONMENT | variables,
    )


def _compile(version: str, target: Path, arch: str) -> None:
    # In one run, Go links one program while it compiles the others.
    _go(version, "build", "-ldflags=-s -w", "-o", f"{target}/", GOARCH=arch)
    (target / "server").rename(target / "etcd")
    if arch != architecture():
        return
    output = run([str(target / "etcd"), "--version"])
    if f"etcd Version: {version}\n" not in output:
        modules = _MODULES / version
        message = f"the etcd built for {version} reports {output.splitlines()[0]!r}: see {modules}."
        raise LabError(message)


def _pack(version: str, built: Path, target: Path, arch: str = "") -> None:
    """Pack reproducibly: the same programs give the same bytes at any time and for any user."""
    name = archive_name(version, arch)
    directory = name.removesuffix(".tar.gz")
    with (
        (target / name).open("wb") as file,
        gzip.GzipFile(filename="", fileobj=file, mode="wb", mtime=0, compresslevel=1) as zipped,
        tarfile.open(fileobj=zipped, mode="w", format=tarfile.GNU_FORMAT) as archive,
    ):
        top = tarfile.TarInfo(directory)
        top.type = tarfile.DIRTYPE
        top.mode = 0o755
        archive.addfile(top)
        for program in sorted(_PROGRAMS):
            entry = tarfile.TarInfo(f"{directory}/{program}")
            entry.mode = 0o755
            entry.size = (built / program).stat().st_size
            with (built / program).open("rb") as content:
                archive.addfile(entry, content)
    digest = hashlib.sha256((target / name).read_bytes()).hexdigest()
    (target / "SHA256SUMS").write_text(f"{digest}  {name}\n")
