"""Command `pigsty-paths`: provide the certificates at the paths where Pigsty expects them.

Pigsty's other modules read these files in /etc/etcd. They are copies and not links, because a
playbook that writes through a link would replace the member's own files. Files that were there
before are saved as "originals", and put back by `uninstall`.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.adopt import api
from etcd_component.agent.etcd import session
from etcd_component.agent.member.adopted import former_files
from etcd_component.agent.member.installation.drift import record_checksums
from etcd_component.agent.member.units import unit_names, unit_pin
from etcd_component.agent.runtime import node_state
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.machine.paths import CONFIGURATIONS, ETCDCTL, Paths, clusters
from etcd_component.shared.machine.service import SERVICE_USER

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import PigstyOptions

NAMES = ("ca.crt", "server.crt", "server.key")
SYSTEM_ETCDCTL = Path("/usr/bin/etcdctl")
"""A link to our etcdctl. On some distributions, sudo's path has nothing below /usr/local."""
_STEP = "pigsty"
_PIGSTYS = Paths("etcd")
"""The cluster whose unit has the name that Pigsty uses."""


def install(run: Run[PigstyOptions]) -> None:
    """Install the copies, which are then updated with each new certificate. Raises Refusal."""
    paths, state = run.paths, node_state.read(run.paths)
    if not is_installed(paths):
        _refuse_taken(paths, state)
    if unit := unit_of_playbook(paths):
        unit_pin.ensure(paths, unit)
    provide(paths)
    names = [*NAMES]
    if run.options.with_password and (file := api.PIGSTY_PASSWORD).is_file():
        # Root's shell profile from Pigsty reads this file. No original is kept, because its
        # password would be out of date.
        password = session.Credentials(run.stdin).desired["password"]
        former_files.write_with_owner(file, password.encode(), file.stat())
        names.append(file.name)
    say(f"{', '.join(names)} in {CONFIGURATIONS} are up to date")


def unit_of_playbook(paths: Paths) -> str:
    """Return the unit that Pigsty's playbook would start; empty if another cluster owns it."""
    return _PIGSTYS.unit if paths == _PIGSTYS or _PIGSTYS.cluster not in clusters() else ""


def provide(paths: Paths) -> None:
    """Keep the originals, and install the files. Raises Refusal."""
    if not is_installed(paths):
        for path in _existing_files():
            if not _original_path(path).exists():
                _copy(path, _original_path(path))
        record_checksums(paths, _STEP, ())
    refresh(paths)
    if not os.path.lexists(SYSTEM_ETCDCTL) and os.access(SYSTEM_ETCDCTL.parent, os.W_OK):
        files.replace_link(SYSTEM_ETCDCTL, str(ETCDCTL))


def is_installed(paths: Paths) -> bool:
    """Return whether this cluster provides the files."""
    return _note(paths).exists()


def refresh(paths: Paths) -> None:
    """Copy the member's current files, if they are provided. Raises Refusal."""
    if not is_installed(paths):
        return
    for name in NAMES:
        mode = 0o600 if name.endswith(".key") else 0o644
        content = files.read_bytes(paths.pki / name)
        files.atomic_write(CONFIGURATIONS / name, content, mode, SERVICE_USER, SERVICE_USER)
    record_checksums(paths, _STEP, (CONFIGURATIONS / name for name in NAMES))


def find_outdated_files(paths: Paths) -> tuple[str, ...]:
    """Return the provided files that differ from the member's own."""
    pairs = ((CONFIGURATIONS / name, paths.pki / name) for name in NAMES if is_installed(paths))
    return tuple(str(copy) for copy, own in pairs if files.sha256_of(copy) != files.sha256_of(own))


def uninstall(paths: Paths) -> None:
    """Remove the files, and put the originals back. It can be run again after an interruption."""
    provided = [CONFIGURATIONS / name for name in NAMES]
    if is_installed(paths):
        _put_back(provided)
        files.remove(_note(paths))
    if not any(is_installed(Paths(cluster)) for cluster in clusters()):
        # Delete the saved originals only after the checksum file. While the checksum file exists, a
        # repeated run deletes every provided file that has no saved original.
        files.remove(*(_original_path(path) for path in provided if _is_original(path)))


def _put_back(provided: list[Path]) -> None:
    for path in provided:
        if _original_path(path).exists():
            _copy(_original_path(path), path)
        else:
            files.remove(path)
    if files.link_target(SYSTEM_ETCDCTL) == str(ETCDCTL):
        files.remove(SYSTEM_ETCDCTL)


def _is_original(path: Path) -> bool:
    return files.sha256_of(path) == files.sha256_of(_original_path(path))


def _refuse_taken(paths: Paths, state: NodeState) -> None:
    """Raise Refusal if something else may use the files."""
    for cluster in clusters():
        if is_installed(Paths(cluster)):
            refuse(
                Text(
                    "cluster {cluster} provides Pigsty's files in {configurations} on this"
                    " machine; set {etcd_pigsty_paths:false} for one of the two clusters",
                    cluster=cluster,
                    configurations=CONFIGURATIONS,
                )
            )
    if state.awaits_switch:
        refuse("the former unit still has this member; run `pulumi up` without --target")
    if state.adoption is None and unit_of_playbook(paths) and unit_names.other_etcd():
        refuse(
            Text(
                "{unit} belongs to another etcd, which could no longer start; {fix}",
                unit=_PIGSTYS.unit,
                fix=Remedy("set {off}", off=Edit("etcd_pigsty_paths", False)),
            )
        )
    if state.adoption is None and (present := _existing_files()):
        refuse(
            Text(
                "etcd-node did not create {present}, and another etcd may use them; move them"
                " away, or set {etcd_pigsty_paths:false}",
                present=", ".join(map(str, present)),
            )
        )


def _existing_files() -> list[Path]:
    return [CONFIGURATIONS / name for name in NAMES if (CONFIGURATIONS / name).exists()]


def _note(paths: Paths) -> Path:
    return paths.etc / f"as-put.{_STEP}"


def _original_path(path: Path) -> Path:
    return path.with_name(f"{path.name}.before-etcd-node")


def _copy(source: Path, target: Path) -> None:
    """Replace a file with a copy that has the same owner and mode; a link is copied as a link."""
    if source.is_symlink():
        files.replace_link(target, files.link_target(source))
    else:
        former_files.write_with_owner(target, source.read_bytes(), source.stat())
