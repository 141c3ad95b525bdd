"""Command `uninstall`: remove everything that etcd-node installed, and nothing else.

The claim is the file that names the machine's stack, instance and data directory. A hand-back
returns an adopted member to the systemd unit that it had before, and then uninstalls the rest.
"""

from __future__ import annotations

import pwd
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.backup import left_behind, verify
from etcd_component.agent.decide import conflicts
from etcd_component.agent.decide.unit_names import NameUse
from etcd_component.agent.etcd import leadership
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import unit as fence
from etcd_component.agent.install import final_snapshot, hand_back, package, timer_users
from etcd_component.agent.member.adopted import former_files, stack_takeover
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import own_files
from etcd_component.agent.member.process import relay, shutdown
from etcd_component.agent.member.units import (
    boot_drop_in,
    services,
    unit_names,
    unit_pin,
    user_namespaces,
)
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import LeaveOptions, UninstallOptions
from etcd_component.agent.system import dependents, locking, mounts, process, systemd
from etcd_component.agent.system.service_account import COMMENT
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say, warn
from etcd_component.shared.machine.owner_file import OWNER_FILE
from etcd_component.shared.machine.paths import (
    CONFIGURATIONS,
    ETCDCTL,
    PROGRAM,
    RUN,
    SOFTWARE,
    VERSIONS,
    Paths,
    clusters,
)
from etcd_component.shared.machine.service import SERVICE_USER
from etcd_component.shared.operations.operations import Operation

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run


@dataclass
class _Removal:
    """The removal of an instance, and messages about what remains."""

    options: UninstallOptions
    paths: Paths
    name: str = ""
    """The name of the instance; empty if none is known."""
    data: Path | None = None
    real: Path | None = None
    database: Path | None = None
    """The file to make the final snapshot from."""
    data_stay: bool = False
    has_left: bool = False
    """Whether the member has left a cluster that goes on."""
    kept: list[str] = field(default_factory=list)

    @property
    def is_known(self) -> bool:
        """Whether the unit and the snapshots may be removed.

        If a stack's instance is not on this machine, neither the unit nor the snapshots belong to
        that stack.
        """
        return bool(self.name) or not self.options.owner

    def keep(self, sentence: str) -> None:
        self.kept.append(f" {sentence}")


def run(run: Run[UninstallOptions]) -> None:
    """Uninstall an instance. It can be run again after an interruption."""
    state = node_state.read(run.paths)
    if run.options.owner and state.is_taken_over:
        stack_takeover.give_back(run.paths, state)
    elif hand_back.undo_unfinished_adoption(run, state):
        _uninstall_handed_back(run, node_state.read(run.paths))
    else:
        _uninstall(run, _plan_removal(run, state))


def run_hand_back(run: Run[LeaveOptions]) -> None:
    """Return the member to its former unit, then uninstall (`hand-back`). Raises Refusal."""
    paths, options = run.paths, run.options
    state = node_state.read(paths)
    name, record = claim_file.read_holder(paths).name, state.adoption
    is_confirmed = options.yes and options.meant
    if record is None and is_confirmed and _has_only_its_claim(paths):
        _uninstall(run, _Removal(UninstallOptions(), paths, name, data_stay=True))
        return
    if record is None or not record.is_foreign:
        refuse(
            Text(
                "this machine has no member of cluster {cluster} that was adopted from another"
                " tool, so there is no former unit. To remove a member that joined later, delete"
                " its {line} and run `pulumi up`",
                cluster=paths.cluster,
            )
        )
    if not is_confirmed:
        refuse(
            f"this restarts {name} under {record.unit} with its data, and ends the stack's claim;"
            f" nothing was changed. To confirm: etcd-node hand-back --cluster {paths.cluster}"
            f" --name {name} --yes"
        )
    denial = f"{name} is not handed back"
    if reason := conflicts.objection(state, Operation.HAND_BACK, denial):
        refuse(reason)
    hand_back.hand_back(run)
    _uninstall_handed_back(run, node_state.read(run.paths))


def _has_only_its_claim(paths: Paths) -> bool:
    """Return whether a hand-back was interrupted just before it deleted the claim."""
    claimed = claim_file.read(paths)
    return bool(claimed and not claimed.data and not paths.configuration.exists())


def _uninstall_handed_back(run: Run, state: NodeState) -> None:
    """Uninstall everything but the data and the programs, whatever the options say."""
    paths = run.paths
    record, claimed = state.adoption, claim_file.read(paths)
    assert record is not None
    timer_users.remove(paths)
    if claimed and claimed.real_data:
        files.remove(Path(claimed.real_data, OWNER_FILE))
        # Remove the data directory from the claim. After an interruption the adoption record may be
        # gone, and the next run must not take the data for ours.
        files.atomic_write(paths.claim, str(replace(claimed, data="", real_data="")))
    name = claim_file.read_holder(paths).name
    removal = _Removal(UninstallOptions(owner=run.options.owner), paths, name, data_stay=True)
    removal.keep(f"The member and its data stay with {record.unit}.")
    # The hand-back has restored the former files, so our copies are not needed.
    files.remove_tree(paths.former)
    if _is_last(paths):
        former_files.note_etc_owner(record.owners)
    _uninstall(run, removal)


def _is_last(paths: Paths) -> bool:
    """Return whether no other cluster has an instance on this machine."""
    return all(cluster == paths.cluster for cluster in clusters())


def _uninstall(run: Run, removal: _Removal) -> None:
    paths = removal.paths
    if removal.database:
        final_snapshot.require_space(paths, removal.database)
    if removal.is_known:
        doing("stopping etcd")
        if not unit_names.other_etcd():
            unit_pin.disable_blocked(paths)
        _stop_for_good(run, removal)
        boot_drop_in.remove(paths)
        unit_names.restore_mask(paths)
        unit_pin.uninstall(paths)
        fence.uninstall(paths)
        services.remove_all(paths)
        files.discard(paths.backup_trial)
        verify.remove_leftovers(paths)
    doing("removing files")
    if removal.data and (missing := mounts.find_missing_for_data(removal.data)):
        removal.data_stay = True
        removal.keep(f"Its data remains in {removal.data}: {missing.point} is not mounted.")
    elif removal.real and removal.real.is_dir():
        _remove_data(removal)
    if claimed := claim_file.read(paths):
        own_files.remove_uploads(removal.name, claimed.address)
    _remove_snapshots(removal)
    if removal.name and removal.options.remove_data:
        files.remove_tree(paths.former)
    _note_backups(removal)
    # The claim is deleted last, so that an interrupted run can be repeated.
    own_files.remove_configuration(paths)
    files.remove(paths.current)
    markers.forget_since_boot(paths)
    _remove_what_is_shared(removal)
    locking.forget_if_free(run.program.directory, locking.BACKUP.format(cluster=paths.cluster))
    locking.forget(run.program.directory, paths.cluster, "machine")
    kept = "".join([*removal.kept, own_files.describe_kept_files(_emptied_directories(removal))])
    if removal.name:
        say(f"{removal.name} was removed from this machine.{kept}")
    else:
        # The former tool may run etcd here, after a hand-back.
        say(f"etcd-node has no instance of cluster {paths.cluster} on this machine.{kept}")


def _note_backups(removal: _Removal) -> None:
    if removal.name:
        for sentence in left_behind.describe(removal.paths, has_left=removal.has_left):
            removal.keep(sentence)


def _stop_for_good(run: Run, removal: _Removal) -> None:
    """Stop etcd and remove its unit.

    If the database file was deleted and only etcd still has it open, the final snapshot is taken
    here.
    """
    paths = removal.paths
    if removal.database and systemd.is_active(paths.unit) and (own := Instance.find(paths)):
        leadership.let_followers_stop(EtcdClient(paths.pki), own.client_url, run.waits.followers)
    if removal.database and final_snapshot.is_lost(removal.database):
        with final_snapshot.hold_open(removal.database) as source:
            _remove_unit(removal)
            removal.keep(final_snapshot.take(paths, removal.name, source))
    else:
        _remove_unit(removal)


def _emptied_directories(removal: _Removal) -> Iterator[Path]:
    """Yield the directories that should be empty now."""
    is_last = not clusters()
    yield CONFIGURATIONS if is_last else removal.paths.etc
    if is_last and removal.options.remove_software:
        yield SOFTWARE
    if removal.options.remove_data and removal.is_known:
        yield removal.paths.snapshots


def _plan_removal(run: Run[UninstallOptions], state: NodeState) -> _Removal:
    paths = run.paths
    claimed = claim_file.read(paths)
    removal = _Removal(run.options, paths, has_left=state.has_left)
    if claimed:
        removal.name = claim_file.read_holder(paths).name
        removal.data = Path(claimed.data) if claimed.data else None
        removal.real = Path(claimed.real_data) if claimed.real_data else None
    elif files.has_content(paths.configuration):
        instance = Instance.load(paths)
        removal.name, removal.data, removal.real = instance.name, instance.data, instance.real
    if run.options.remove_data and not run.options.no_final_snapshot:
        removal.database = final_snapshot.find_database(paths, state)
        if removal.database is None and state.has_joined:
            warn(f"{removal.name} keeps no final snapshot, because its database file is missing")
    return removal


def _remove_unit(removal: _Removal) -> None:
    paths = removal.paths
    # Remove the unit if its file is ours, or if our drop-in (`unit_pin`) makes another tool's file
    # run this member.
    if not (
        files.is_ours(paths.unit_file) or (unit_pin.is_pinned(paths) and paths.unit_file.exists())
    ):
        return
    if unit_names.hides_running_etcd(paths):
        unit_names.uncover_hidden_unit(paths)
        removal.keep(f"{paths.unit} belongs to another etcd, which keeps running.")
        return
    for dependent in dependents.find(paths.unit):
        if dependent.needs_the_unit:
            warn(f"{dependent.cause}, so its next start will fail. Fix: " + dependent.fix)
    if removal.database and removal.data:
        # Stop etcd cleanly, so that it writes its last entries into the database, from which the
        # final snapshot is made.
        shutdown.begin("stop", paths.unit, removal.data)
    elif removal.options.remove_data:
        # The data will be deleted, so kill etcd. A leader that stops cleanly spends seconds on a
        # leader transfer, which fails if all members stop.
        systemd.kill(paths.unit)
    # Remove these before the unit file: without that file, a repeated run returns early.
    user_namespaces.remove(paths)
    relay.remove(paths)
    if unit_names.hides_enabled_unit(paths):
        systemd.stop(paths.unit)
        unit_names.uncover_hidden_unit(paths)
    else:
        systemd.turn_off(paths.unit, "--no-reload")
        files.remove(paths.unit_file)
    systemd.require("daemon-reload")
    systemd.systemctl("reset-failed", paths.unit)


def _remove_data(removal: _Removal) -> None:
    assert removal.data is not None
    assert removal.real is not None
    data, real = removal.data, removal.real
    removal.data_stay = True
    if not removal.options.remove_data:
        removal.keep(f"Its data remains in {data}.")
    elif reason := data_directory.objection_to_removal(data, real):
        removal.keep(reason)
    elif systemd.show(removal.paths.unit).is_active:
        removal.keep(
            f"Its data remains in {real}, because {removal.paths.unit}, which was not created by"
            " etcd-node, is running: stop it and delete the data."
        )
    elif removal.database and final_snapshot.would_be_in(real):
        removal.keep(f"Its data remains in {real}: a final snapshot would be deleted with it.")
    else:
        if removal.database and not final_snapshot.is_lost(removal.database):
            removal.keep(final_snapshot.take(removal.paths, removal.name, removal.database))
        others = data_directory.files_of_others(real, removal.paths)
        kept = data_directory.remove(real, removal.paths.made_parent, others)
        removal.data_stay = bool(kept)
        removal.keep(f"Its data in {real} was deleted. {kept}".rstrip())


def _remove_snapshots(removal: _Removal) -> None:
    paths = removal.paths
    if missing := mounts.find_missing(paths.snapshots):
        removal.keep(f"Any snapshots remain in {paths.snapshots}: {missing.point} is not mounted.")
    elif removal.is_known and paths.snapshots.is_dir():
        _clear_snapshot_directory(removal)


def _clear_snapshot_directory(removal: _Removal) -> None:
    paths = removal.paths
    # Always delete the work directory: a killed backup or restore may have left an unencrypted copy
    # of the database there.
    files.discard(paths.backup_work)
    if removal.options.remove_data:
        own_files.remove_snapshots(paths)
    elif any(paths.snapshots.iterdir()):
        removal.keep(f"Its snapshots remain in {paths.snapshots}.")
    else:
        files.remove_if_empty(paths.snapshots, paths.snapshots.parent)


def _remove_what_is_shared(removal: _Removal) -> None:
    """Remove the program, the user and the versions, if no other cluster uses them."""
    paths = removal.paths
    if not _is_last(paths):
        own_files.remove_claim(paths)
        return
    files.remove_if_empty(paths.current.parent)
    package.release()
    if removal.options.remove_software:
        _remove_software(removal)
    elif VERSIONS.is_dir():
        removal.keep(f"The programs remain in {VERSIONS}.")
    if files.is_ours(ETCDCTL):
        files.remove(ETCDCTL)
    # Keep the user etcd if it owns remaining data, or if a package that was installed later uses it
    # too.
    is_shared = unit_names.observe_etcd(unit_names.PACKAGES_UNIT).use is not NameUse.NONE
    # Also keep the user if no instance is known: a repeated run that finds no claim cannot tell
    # whether data has remained.
    if removal.name and not (removal.data_stay or is_shared) and _is_our_user():
        process.run("userdel", SERVICE_USER)
    own_files.remove_claim(paths)
    former_files.reopen_etc()
    files.remove(PROGRAM)
    # Delete the lock's file only if the lock is free. Waiting could deadlock, because its holder
    # may be waiting for a lock of this run.
    locking.forget_if_free(RUN, "programs")


def _is_our_user() -> bool:
    try:
        return pwd.getpwnam(SERVICE_USER).pw_gecos == COMMENT
    except KeyError:
        return False


def _remove_software(removal: _Removal) -> None:
    if kept := package.remove():
        removal.keep(kept)
    own_files.remove_programs()
