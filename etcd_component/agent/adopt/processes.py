"""The etcd processes of this machine, and what runs each: a service, a container or a snap."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

from etcd_component.agent.system import host, process, service_account
from etcd_component.shared.adoption import settings
from etcd_component.shared.adoption.found import Found
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths
from etcd_component.shared.values.parsing import as_number, first_group

_PROGRAM = re.compile(r"etcd([-_.]?v?\d[\w.-]*)?")
_NO_SERVER = {"gateway", "grpc-proxy", "--version", "-version", "--help", "-h"}
"""With one of these as its first argument, the program serves no data of its own."""
_SCRATCH_URL = re.compile(r"https?://127\.0\.0\.1:\d+")
_WRAPPERS = {"sh", "bash", "dash", "su", "sudo", "runuser"}
_CONTAINERS = (
    ("kubepods", "a Kubernetes pod"),
    ("/docker[-/]", "a Docker container"),
    ("/libpod-", "a Podman container"),
    (r"/snap\.", "a snap"),
)
"""Patterns of cgroup paths, each with the kind of container that it indicates."""
_DATABASE = "/member/snap/db"


def list_running() -> list[Found]:
    """Return the etcd servers by process ID, with what runs each but without their settings."""
    pids = sorted(int(path.name) for path in host.PROC.iterdir() if path.name.isdigit())
    servers = []
    for pid in pids:
        program = _program(pid)
        if _PROGRAM.fullmatch(Path(program).name) and _NO_SERVER.isdisjoint(arguments(pid)[:1]):
            user = service_account.name_of(_status(pid, "Uid"))
            found = Found(pid, program=program, user=user, container=_container(pid))
            servers.append(found if found.container else _with_service(found))
    return [found for found in servers if not _is_scratch(found)]


def has_ended(pid: int) -> bool:
    """Return whether a process has ended, so that what was read about it may be incomplete."""
    return not _words(pid, "cmdline")


def arguments(pid: int) -> tuple[str, ...]:
    """Return the command line of a process, without the program."""
    return _words(pid, "cmdline")[1:]


def environment(pid: int) -> dict[str, str]:
    """Return the environment of a process, which may hold secrets."""
    pairs = (word.partition("=") for word in _words(pid, "environ"))
    return {name: value for name, _, value in pairs}


def directory(pid: int) -> str:
    """Return the working directory of a process."""
    return files.link_target(_path(pid, "cwd"))


def root(pid: int) -> str:
    """Return the path below which the files appear as a process sees them."""
    return str(_path(pid, "root"))


def is_started_by_root(found: Found) -> bool:
    """Return whether only root can have started the process.

    That holds for a service, a process of root, and a process in a container that root runs.
    """
    if found.unit or found.user == "root":
        return True
    own, first = (files.link_target(_path(pid, "ns/user")) for pid in (found.pid, 1))
    return bool(found.container) and own == first and "/user.slice/" not in _cgroup(found.pid)


def _is_scratch(found: Found) -> bool:
    """Return whether this is the temporary etcd of a backup or a restore."""
    words = _words(found.pid, "cmdline")
    own = (paths.Paths(cluster).current / "bin" / "etcd" for cluster in paths.clusters())
    if found.unit or not words or Path(words[0]) not in own:
        return False
    flags = settings.from_process(words[1:], {})
    urls = (flags.get(f"listen-{port}-urls", "") for port in ("client", "peer"))
    return all(map(_SCRATCH_URL.fullmatch, urls))


def _path(pid: int, name: str) -> Path:
    return host.PROC / str(pid) / name


def _program(pid: int) -> str:
    """Return the path of a process's program, even if a package upgrade has replaced it."""
    return files.link_target(_path(pid, "exe")).removesuffix(" (deleted)")


def _words(pid: int, name: str) -> tuple[str, ...]:
    return tuple(files.read_text(_path(pid, name)).split("\0")[:-1])


def _status(pid: int, name: str) -> int:
    status = files.read_text(_path(pid, "status"))
    return as_number(first_group(rf"^{name}:\s+(\d+)", status))


def find_open_data_dir(pid: int) -> str:
    """Return the data directory whose database a process has open, or "" if there is none."""
    targets = host.open_files(pid)
    return next((each.removesuffix(_DATABASE) for each in targets if each.endswith(_DATABASE)), "")


def _cgroup(pid: int) -> str:
    text = files.read_text(_path(pid, "cgroup"))
    return first_group(":name=systemd:(.*)$", text) or first_group("^0::(.*)$", text)


def _container(pid: int) -> str:
    # The machine itself may be a container, so ignore the part of the path that init has too.
    cgroup = _cgroup(pid).removeprefix(_cgroup(1).removesuffix("init.scope").rstrip("/"))
    for pattern, kind in _CONTAINERS:
        if re.search(pattern, cgroup):
            return kind
    try:
        has_own_root = not _path(pid, "root").samefile("/")
    except OSError:
        has_own_root = False
    return "a container" if has_own_root else ""


def _with_service(found: Found) -> Found:
    """Return `found` with the systemd service that runs the process, if there is one.

    If there is a service, the inspection reads, as root, the configuration file and certificates
    that the process names. That is safe because only root can create a service. Without this
    condition, any user could start a program called etcd and make root read any file.
    """
    units = [part for part in _cgroup(found.pid).split("/") if part.endswith(".service")]
    if not units:
        return found
    wanted = "MainPID,FragmentPath,DropInPaths,EnvironmentFiles"
    shown: dict[str, list[str]] = {name: [] for name in wanted.split(",")}
    for line in process.run("systemctl", "show", f"-p{wanted}", "--", units[0]).out.splitlines():
        name, _, value = line.partition("=")
        shown.setdefault(name, []).extend(word for word in value.split() if word[0] != "(")
    if not _is_run_by(found.pid, as_number("".join(shown["MainPID"]))):
        return found
    return replace(
        found,
        unit=units[0],
        unit_file="".join(shown["FragmentPath"]),
        drop_ins=tuple(shown["DropInPaths"]),
        environment_files=tuple(shown["EnvironmentFiles"]),
    )


def _is_run_by(pid: int, main: int) -> bool:
    """Return whether the process is `main`, or descends from it through `_WRAPPERS` only.

    The cgroup alone proves nothing: cron and sshd are services that run any user's programs.
    """
    while pid != main:
        pid = _status(pid, "PPid")
        if Path(_program(pid)).name not in _WRAPPERS:
            return False
    return True
