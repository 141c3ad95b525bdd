"""Checking what etcd needs for its next start, other than its data.

That is the program, the keys, the service user, file permissions and the listen addresses. Each
fault is reported as a `StartObstacle`.
"""

from __future__ import annotations

import errno
import grp
import os
import pwd
import re
import socket
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.installation import software
from etcd_component.agent.system import host, permissions, tcp
from etcd_component.agent.system.privileges import UnixUser
from etcd_component.shared.io import files
from etcd_component.shared.machine.service import SERVICE_USER
from etcd_component.shared.members.next_start import INSTALLATION, MACHINE, StartObstacle
from etcd_component.shared.pki import certificates
from etcd_component.shared.values.parsing import first_group, value_in

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from etcd_component.agent.runtime.instance import Instance

_OWNER = f"{SERVICE_USER}:{SERVICE_USER}"


def find_obstacles(instance: Instance, pid: int, program: Path) -> Iterator[StartObstacle]:
    """Yield the obstacles that would keep `program` from starting in place of the process `pid`."""
    paths = instance.paths
    settings = files.read_text(paths.settings)
    if not software.reported_version(program):
        yield StartObstacle(INSTALLATION, f"{program} is missing or does not run")
    keys = sorted({*map(Path, re.findall(rf"{re.escape(str(paths.pki))}/[\w.]+", settings))})
    if damaged := [path for path in keys if not _is_whole(path)]:
        yield StartObstacle(INSTALLATION, f"{damaged[0]} is missing or damaged")
    elif EtcdClient(paths.pki).fault():
        yield StartObstacle(
            INSTALLATION, f"the certificates and the key in {paths.pki} cannot be used"
        )
    yield from _address_obstacles(settings)
    try:
        user = _user(pid)
    except KeyError:
        yield StartObstacle(INSTALLATION, f"the user or the group {SERVICE_USER} is missing")
        return
    yield from _read_obstacles(instance, user, program, keys)
    yield from _write_obstacles(instance.real, user)


def _is_whole(path: Path) -> bool:
    content = files.read_bytes(path)
    return certificates.is_whole_der(content) if path.suffix == ".crl" else b"-----END" in content


def _user(pid: int) -> UnixUser:
    """Return the service user. Raises KeyError if the user or its group is missing.

    The supplementary groups are read from the process, because a lookup may wait for LDAP.
    """
    groups = first_group(r"^Groups:(.*)", files.read_text(host.PROC / str(pid) / "status")).split()
    uid, gid = pwd.getpwnam(SERVICE_USER).pw_uid, grp.getgrnam(SERVICE_USER).gr_gid
    return UnixUser(uid, gid, tuple(map(int, groups)))


def _address_obstacles(settings: str) -> Iterator[StartObstacle]:
    """Yield an obstacle for each listen address that the machine lacks.

    A running etcd keeps its socket after the address is removed, but could not bind it again.
    """
    urls = ",".join(value_in(settings, f"listen-{side}-urls") for side in ("peer", "client"))
    addresses = {tcp.normalize_address(urlsplit(url).hostname or "") for url in urls.split(",")}
    for address in filter(_is_gone, sorted(addresses - {""})):
        cure = f"give an interface the address {address} again"
        yield StartObstacle(MACHINE, f"its machine lacks the listen address {address}", cure)


def _is_gone(address: str) -> bool:
    try:
        with socket.socket(tcp.family_of(address)) as unused:
            unused.bind((address, 0))
    except OSError as error:
        return error.errno == errno.EADDRNOTAVAIL
    return False


def _read_obstacles(
    instance: Instance, user: UnixUser, program: Path, keys: Sequence[Path]
) -> Iterator[StartObstacle]:
    configuration = instance.paths.configuration
    targets = (program, instance.paths.current.parent, configuration, instance.data, *keys)
    ways = {Path(step) for target in targets for step in host.iter_visited_paths(target)}
    directories = (path for path in sorted(ways - {instance.real}) if path.is_dir())
    for path in (*(each for each in directories if not each.is_symlink()), program):
        if permissions.denies(path, user, os.X_OK):
            yield _permission_obstacle("use", path, f"chmod a+x {quote(str(path))}")
    if permissions.denies(configuration, user, os.R_OK):
        yield _permission_obstacle("read", configuration, f"chmod a+r {quote(str(configuration))}")
    if closed := [path for path in keys if permissions.denies(path, user, os.R_OK)]:
        names = " ".join(quote(str(path)) for path in closed)
        yield _permission_obstacle(
            "read", closed[0], f"chown {_OWNER} {names} && chmod u+r {names}"
        )


def _write_obstacles(data: Path, user: UnixUser) -> Iterator[StartObstacle]:
    member = data / "member"
    log, snap = member / "wal", member / "snap"
    needs = {
        **dict.fromkeys((data, member, log, snap), os.R_OK | os.W_OK | os.X_OK),
        **dict.fromkeys((snap / "db", *sorted(log.glob("*.wal"))), os.R_OK | os.W_OK),
        **dict.fromkeys(sorted(snap.glob("*.snap"))[-1:], os.R_OK),
    }
    if closed := [path for path in needs if permissions.denies(path, user, needs[path])]:
        # The data directory may hold other files, such as backups.
        trees = [f"-R {quote(str(member))}"] if closed != [data] else []
        if data in closed:
            trees.append(quote(str(data)))
        lines = (f"chown {_OWNER} {tree} && chmod u+rwX {tree}" for tree in trees)
        yield _permission_obstacle("write", closed[0], " && ".join(lines))
    if locked := [path for path in needs if permissions.is_immutable(path)]:
        names = " ".join(quote(str(path)) for path in locked)
        yield _permission_obstacle("write", locked[0], f"chattr -ia {names}")


def _permission_obstacle(verb: str, path: Path, command: str) -> StartObstacle:
    return StartObstacle(
        MACHINE, f"the user {SERVICE_USER} may not {verb} {path}", f"run `{command}`"
    )
