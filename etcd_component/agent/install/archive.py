"""Installing etcd from a release archive: download or upload, verify, unpack."""

from __future__ import annotations

import contextlib
import gzip
import os
import shutil
import stat
import tarfile
import tempfile
import zlib
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd.session import Credentials
from etcd_component.agent.member.installation.software import PROGRAMS, reported_version
from etcd_component.agent.runtime import disks
from etcd_component.agent.system import download, host, process
from etcd_component.shared.io import files, local_faults
from etcd_component.shared.io.mirror import Address, DownloadFailed, fetch_first_bytes
from etcd_component.shared.io.output import doing, print_json, refuse, say, warn
from etcd_component.shared.io.proxy import LOGIN_NAME, Proxy
from etcd_component.shared.machine.paths import SOFTWARE, VERSIONS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import BinaryOptions

_GITHUB_HOSTS = (
    "A firewall must allow github.com and release-assets.githubusercontent.com, to which it"
    " redirects. "
)
_WITH_PROXY = Text(". The proxy is set by {etcd_proxy}, {etcd_proxy_login} and {etcd_no_proxy}")
_WITHOUT_PROXY = Text(". If it needs a proxy, set {etcd_proxy}")
_AGAIN = Remedy(
    "{up} uploads it again if you raise {repair} on its {host}",
    up=UP,
    repair=Edit("etcd_repair", EditKind.RAISE),
)
_OWN_BUILD = Text(
    ". Put the official archive on the mirror, or set {etcd_archive_sha256} if this one is your"
    " own build"
)
_GZIP_MAGIC = bytes.fromhex("1f8b")
_PIECE = 1 << 20
_INSTALLATION = 150 << 20
"""The free space that an installation needs, in bytes: the archive and its programs."""


def install(run: Run[BinaryOptions]) -> None:
    """Install the requested version, unless it is already installed. Raises Refusal."""
    options = run.options
    release = VERSIONS / options.version
    if _is_installed(options.version):
        say(f"etcd {options.version} is already installed")
        _forget_upload(options)
        return
    architecture = host.architecture()
    expected = options.sha256_amd64 if architecture == "amd64" else options.sha256_arm64
    if not expected:
        refuse(
            Text(
                "no checksum of etcd {version} for {architecture} is known; set"
                " {etcd_archive_sha256}",
                version=options.version,
                architecture=architecture,
            )
        )
    with working_directory() as work:
        if disks.members_on(work):
            outcome = "; nothing was installed"
            disks.require_space(f"etcd {options.version}", work, _INSTALLATION, outcome)
        actual = _obtain(run, work / "etcd.tar.gz")
        if actual != expected:
            refuse(
                f"the archive's SHA-256 is {actual}, expected {expected}; nothing was installed."
                " The mirror may be stale, the transfer incomplete, or the file modified"
                + (Text("; {again}", again=_AGAIN) if options.method == "upload" else _OWN_BUILD)
            )
        doing(f"unpacking etcd {options.version}")
        unpack(work / "etcd.tar.gz", work / "release")
        version = reported_version(work / "release/bin/etcd")
        if version != options.version:
            refuse(
                f"the archive contains etcd {version or 'that does not run here'}, not"
                f" {options.version}; nothing was installed"
            )
        install_release(work / "release", release)
    process.run("restorecon", "-R", str(SOFTWARE))
    say(f"etcd {options.version} is installed in {release}")
    _forget_upload(options)


def try_download(run: Run[BinaryOptions]) -> None:
    """Begin the download that `install` would make (`archive-check`). Raises Refusal."""
    if not _is_installed(run.options.version):
        with _fetching(run.options, run.stdin) as address:
            # Check the first bytes, because a login page or the listing of a directory also comes
            # with the status 200.
            if (
                fetch_first_bytes(address, len(_GZIP_MAGIC), run.waits.download_stall)
                != _GZIP_MAGIC
            ):
                raise DownloadFailed("the answer is not a .tar.gz archive")
    print_json({"available": True})


def _is_installed(version: str) -> bool:
    release = VERSIONS / version
    # A symbolic link does not count: it points to programs that did not come from an archive.
    return not release.is_symlink() and reported_version(release / "bin/etcd") == version


@contextlib.contextmanager
def working_directory() -> Iterator[Path]:
    """Provide a temporary directory beside the installed versions, and remove it at the end.

    Programs are run from it, which would fail on a file system such as /tmp if that has noexec.
    """
    files.make_directory(VERSIONS)
    with tempfile.TemporaryDirectory(prefix=".new-", dir=VERSIONS) as made:
        yield Path(made)


def discard_working_directories() -> None:
    """Delete the working directories of killed runs. The caller holds the lock `programs`."""
    files.discard_temporary(VERSIONS, ".new-")


def install_release(new: Path, release: Path) -> None:
    """Move the programs from `new` to the directory `release`. Raises Refusal.

    Files that etcd-node did not put into `release` are kept.
    """
    # Set the SELinux labels before the move. If this run is killed after the move, the next one
    # takes the release as installed, and sets no labels.
    process.run("restorecon", "-R", str(new))
    # Flush the programs before the move. Otherwise one could be empty after a power failure, and
    # still count as installed.
    files.synchronize(*(new / "bin").iterdir(), new / "bin", new)
    others = clear_release(release)
    if not others:
        files.move(new, release)
        return
    files.make_directory(release / "bin")
    # etcd comes last, because a release that has it counts as installed.
    for name in reversed(PROGRAMS):
        files.move(new / "bin" / name, release / "bin" / name)
    warn(f"other files in {release} were kept: {' '.join(others)}")


def clear_release(release: Path) -> list[str]:
    """Remove a release that etcd-node installed. Returns the names of other files, which are kept.

    Raises Refusal if the path was not created by etcd-node.
    """
    if release.is_symlink():
        files.remove(release)
        return []
    if not release.exists():
        return []
    programs = release / "bin"
    if (
        not release.is_dir()
        or programs.is_symlink()
        or (programs.exists() and not programs.is_dir())
    ):
        refuse(f"{release} was not created by etcd-node; move it away and run this again")
    others = [
        str(path.relative_to(release))
        for path in release.rglob("*")
        if (path.is_symlink() or not path.is_dir())
        and (path.parent != programs or path.name not in PROGRAMS)
    ]
    if not others:
        files.remove_tree(release)
    return sorted(others)


# ---- the archive


def _obtain(run: Run[BinaryOptions], into: Path) -> str:
    """Download the archive, or copy the uploaded one. Returns its SHA-256. Raises Refusal."""
    options = run.options
    if options.method == "upload":
        return _take_upload(options.archive, into)
    others = Credentials(run.stdin).others if options.proxy else []
    logins = {each["name"]: each["password"] for each in others}
    with _fetching(options, logins.get(LOGIN_NAME, "")) as address:
        return download.fetch(address, into, run.waits)


@contextlib.contextmanager
def _fetching(options: BinaryOptions, proxy_login: str) -> Iterator[Address]:
    """Provide the address of this machine's archive, and turn a failed download into a Refusal."""
    url = options.url.replace("{version}", options.version).replace("{arch}", host.architecture())
    proxy = Proxy(options.proxy, proxy_login, tuple(options.no_proxy)) if options.proxy else None
    shown: str = Text("{etcd_archive_url}")
    try:
        address = Address.parse(url, proxy)
        shown = address.shown
        doing(Text("fetching {shown}", shown=shown))
        yield address
    except DownloadFailed as error:
        refuse(
            Text(
                "could not fetch {shown}; nothing was installed: {error}. {hosts_note}If this"
                " machine cannot reach it, set {etcd_archive_url} to a mirror, or {etcd_install}"
                " to upload{proxy_note}",
                shown=shown,
                error=error,
                proxy_note=_WITH_PROXY if options.proxy else _WITHOUT_PROXY,
                hosts_note=_GITHUB_HOSTS if url.startswith("https://github.com/") else "",
            )
        )


def _take_upload(archive: str, into: Path) -> str:
    """Copy an upload to a directory that only root can write. Returns its SHA-256.

    Other users may be able to write to the upload directory, so root opens no links, no pipes, and
    no files of other users. Raises Refusal.
    """
    shown = Path.cwd() / archive
    doing(f"reading {shown}")
    gone = Text(
        "the uploaded archive {shown} is no longer on this machine; {again}",
        shown=shown,
        again=_AGAIN,
    )
    try:
        descriptor = os.open(shown, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    except FileNotFoundError:
        refuse(gone)
    except OSError:
        descriptor = -1
    status = os.lstat(shown) if descriptor < 0 else os.fstat(descriptor)
    if stat.S_ISREG(status.st_mode) and not status.st_size:
        refuse(gone)
    if descriptor < 0 or not stat.S_ISREG(status.st_mode) or status.st_uid not in _owners():
        refuse(
            Text(
                "{shown} is not a regular file owned by root or the login user, so it is not the"
                " uploaded archive; nothing was installed. Remove it; {again}",
                shown=shown,
                again=_AGAIN,
            )
        )
    files.flush_upload(shown)
    with os.fdopen(descriptor, "rb") as source, into.open("wb") as target:
        shutil.copyfileobj(source, target, _PIECE)
    return files.sha256_of(into)


def _owners() -> set[int]:
    return {0, int(os.environ.get("SUDO_UID") or 0)}


def _forget_upload(options: BinaryOptions) -> None:
    """Delete the uploaded archive.

    Pulumi uploads to a name without a directory; any other file belongs to the user and is kept.
    """
    if options.method == "upload" and options.archive and "/" not in options.archive:
        # Ignore errors: the login's home may have become read-only, or closed to root, since the
        # upload.
        with contextlib.suppress(OSError):
            files.remove(Path.cwd() / options.archive)


def unpack(archive: Path, release: Path) -> None:
    """Unpack the programs of an archive into `release/bin`, and nothing else. Raises Refusal.

    Only regular files are unpacked, by their base names, so the archive cannot write anywhere else.
    """
    (release / "bin").mkdir(parents=True)
    missing = list(PROGRAMS)
    try:
        with tarfile.open(archive, "r:gz") as packed:
            for entry in packed:
                name = PurePosixPath(entry.name).name
                content = packed.extractfile(entry) if entry.isreg() and name in missing else None
                if content is None:
                    continue
                _check_space(entry.size, release)
                with (release / "bin" / name).open("wb") as target:
                    shutil.copyfileobj(content, target, _PIECE)
                (release / "bin" / name).chmod(0o755)
                missing.remove(name)
                if not missing:
                    return
    except (tarfile.TarError, zlib.error, EOFError, gzip.BadGzipFile) as error:
        refuse(
            f"the archive cannot be unpacked; nothing was installed ({error}). Its checksum is"
            " right, so the file was published broken"
        )
    except OSError as error:
        refuse(f"nothing was installed: {local_faults.describe(error, VERSIONS)}")
    refuse(f"the archive has no `{missing[0]}`; it is not an etcd release")


def _check_space(size: int, release: Path) -> None:
    free = shutil.disk_usage(release).free
    if size > free:
        refuse(
            f"etcd needs {size >> 20} MiB more under {VERSIONS}, and {free >> 20} MiB are free"
            " there; nothing was installed. Free space and run this again"
        )
