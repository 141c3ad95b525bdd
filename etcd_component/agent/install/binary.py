"""Command `binary`: install a version of etcd. A running member keeps its version."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.install import adoption, archive, package
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.installation.config_file import compose
from etcd_component.agent.member.process.start import restart_if_down
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import locking
from etcd_component.agent.system.systemd import is_active
from etcd_component.agent.upgrade import downgrade, snapshot, version_change
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.machine.paths import VERSIONS

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import BinaryOptions


def run(run: Run[BinaryOptions]) -> None:
    """Install the requested version with the configured method. Raises Refusal."""
    paths, options = run.paths, run.options
    archive.discard_working_directories()
    _restore_link_to_own_programs(run)
    instance = Instance.find(paths)
    state = node_state.read(paths)
    change = version_change.check(run, instance, state)
    if not adoption.copy_programs(state, options.version):
        _install(run, state)
    # Read the state again: the instance is not locked, and may have changed during a long download.
    state = node_state.read(paths)
    if instance and change:
        snapshot.take_if_leader(run, instance, change)
    elif instance:
        downgrade.cancel_unwanted(run, instance, state, EtcdClient(paths.pki))
    # A change of the minor version is normally left to the command `rollout`, which can switch back
    # if it fails. The exception is a member that moves to a new address.
    if change and state.is_moving:
        # A member with a new address cannot run with its former settings, so switch it to the new
        # version at once.
        software.link_version(paths, options.version)
    elif change is None or not software.has_program(paths):
        _link_if_down(run)


def _restore_link_to_own_programs(run: Run[BinaryOptions]) -> None:
    """Recreate the link of the member's version, if a killed run has deleted it.

    `archive.install_release` deletes the link first, because a directory cannot replace a link
    atomically.
    """
    version = software.linked_version(run.paths)
    for name in ("package", "preinstalled"):
        is_missing = version and not (VERSIONS / version).exists()
        if is_missing and software.reported_version(VERSIONS / name / "bin/etcd") == version:
            files.replace_link(VERSIONS / version, name)


def _install(run: Run[BinaryOptions], state: NodeState) -> None:
    options = run.options
    if options.method in {"archive", "upload"}:
        archive.install(run)
    elif state.awaits_switch:
        # A package could restart the former unit, and a link would follow its upgrades.
        refuse(
            Coded(
                "programs-not-copyable",
                "etcd, etcdctl and etcdutl {version} are not all on this machine, so they cannot"
                " be copied; set {etcd_install} to archive",
                version=options.version,
            )
        )
    elif options.method == "package":
        package.install(run.paths, options.version)
        _link_system_programs("package", options.version)
    elif options.method == "preinstalled":
        _link_system_programs("preinstalled", options.version)
    else:
        refuse(
            Text("`{method}` is not an install method; see {etcd_install}", method=options.method)
        )


def _link_system_programs(name: str, version: str) -> None:
    """Link the machine's own etcd programs as a version. Raises Refusal."""
    programs = VERSIONS / name / "bin"
    files.make_directory(programs)
    for program in software.PROGRAMS:
        own = software.system_program(program)
        if own:
            files.replace_link(programs / program, own)
    installed = software.reported_version(programs / "etcd")
    if installed != version:
        refuse(
            Coded(
                "preinstalled-version-differs",
                "this machine has {installed}, but {etcd_version} is {version}; set {etcd_version}"
                " to {choice}, or {etcd_install} to archive",
                installed=f"etcd {installed}" if installed else "no etcd",
                version=version,
                choice=installed or "the version to be installed",
            )
        )
    release = VERSIONS / version
    # Do not clear a release that is a link: `replace_link` below replaces it atomically.
    others = [] if release.is_symlink() else archive.clear_release(release)
    if others:
        refuse(
            f"{release} has files that etcd-node did not create ({' '.join(others)}); move them"
            " away and run this again"
        )
    files.replace_link(release, name)
    say(f"etcd {version} is the machine's own ({name})")


def _link_if_down(run: Run[BinaryOptions]) -> None:
    """Switch a member that is down to this version, and start it."""
    paths, version = run.paths, run.options.version
    # The programs are installed. The next steps change the instance, which has its own lock.
    locking.release("programs")
    locking.hold(run.program.directory, paths.cluster, run.program.name, run.waits.lock)
    state = node_state.read(paths)
    if not state.has_membership or not paths.current.is_symlink():
        return
    if software.is_linked(paths, version):
        return
    # Repair a broken version link, which only a manual change leaves. Otherwise a member that stops
    # could not start again.
    if not software.has_program(paths):
        software.link_version(paths, version)
    instance = Instance.load(paths)
    if instance.holds_member and not is_active(paths.unit):
        software.link_version(paths, version)
        compose(paths)
        restart_if_down(instance, state, run.options)
