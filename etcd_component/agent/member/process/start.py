"""The start of etcd: recording which files it starts with, and preventing unsafe starts."""

from __future__ import annotations

import hashlib
import os
import time
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd import wal
from etcd_component.agent.member.installation import client_url
from etcd_component.agent.member.installation.config_file import compose, is_final
from etcd_component.agent.member.units import user_namespaces
from etcd_component.agent.runtime import markers, node_state, required_disks
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, complain, refuse, say
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import NodeOptions, PeerOptions

# The unit calls `stamp` before each start of etcd. To keep that fast, the modules that need TLS and
# HTTP are imported inside the functions that use them.

_BOOTSTRAP_SECONDS = 660
"""Seconds for which a bootstrap permit is valid.

The permit is a file with the PID of the `join` command that lets etcd bootstrap a cluster. It must
expire, because another process may reuse that PID. By this time `join` has certainly ended.
"""


def fingerprint(paths: Paths) -> str:
    """Return a checksum of the files that take effect at a restart, except the program.

    These are the settings, the unit, the CA bundle, and the public key for tokens, if any.
    """
    parts = (paths.settings, paths.unit_file, paths.pki / "ca.crt", paths.pki / "token.pub")
    content = b"".join(part.read_bytes() for part in parts if part.exists())
    return hashlib.sha256(content).hexdigest()[:12]


def start_inputs(paths: Paths) -> str:
    """Return the fingerprint and the version that a start would use now, on one line."""
    return f"{fingerprint(paths)} {files.link_target(paths.current)}"


def is_up_to_date(paths: Paths, state: NodeState) -> bool:
    """Return whether the member runs with its current files, so a restart would change nothing."""
    unit = systemd.show(paths.unit)
    return (
        unit.is_active
        and state.started_with.rstrip("\n") == start_inputs(paths)
        and _runs_the_program(paths, unit.main_pid)
    )


def _runs_the_program(paths: Paths, pid: int) -> bool:
    """Return whether the process runs the current program file, which may have been replaced."""
    running, desired = Path(f"/proc/{pid}/exe"), paths.current / "bin" / "etcd"
    try:
        if running.samefile(desired):
            return True
    except OSError:
        return False
    return files.sha256_of(running) == files.sha256_of(desired)


# ---- before each start


def stamp(run: Run) -> None:
    """Record what etcd is started with, and prevent unsafe starts. Called by the unit."""
    paths = run.paths
    _await_disks(paths)
    try:
        instance = Instance.load(paths)
        # Do this first. On a full disk the code below fails, and the unit starts etcd even if this
        # command fails.
        _withdraw_bootstrap(instance)
    finally:
        # Remove the record of the last start, in case the new one cannot be written.
        markers.forget_start(paths)
    try:
        if node_state.read(paths).hides_client_url:
            # Hide the learner's client URL again: the machine may have gone down just before the
            # promotion, with the real URL in the configuration.
            client_url.update_configuration(paths)
        user_namespaces.adapt_unit(paths)
        # An interrupted defragmentation leaves a file as large as the database, which etcd 3.7.3
        # does not delete: https://github.com/etcd-io/etcd/pull/22341
        files.remove(*files.list_matching(instance.data / "member" / "snap", r"db\.tmp\.\d+"))
    except (Refusal, OSError) as error:
        # Only report the error, because the checks below must still prevent an unsafe start.
        complain(str(error))
    state = node_state.read(paths)
    if state.has_joined and not instance.holds_member:
        say(
            f"{instance.data} no longer contains the member. etcd is not started without its data,"
            " because the cluster could lose writes; run `pulumi up` to see the fix"
        )
    elif wal.is_data_of_another_member(state, instance.data):
        say(
            f"the data in {instance.data}/member belongs to another member of this cluster, so"
            " etcd is not started with it"
        )
        systemd.cancel_start(paths.unit)
    elif state.has_joined and not (instance.data / "member" / "snap" / "db").exists():
        # etcd would rebuild the database from its WAL. With 3.5.35, a cluster with authentication
        # then lacked users and everything that they had written.
        say(
            f"the database in {instance.data}/member/snap is missing, so etcd is not started: it"
            " would rebuild it from its WAL, which may lack entries"
        )
        systemd.cancel_start(paths.unit)
    elif state.is_stopped_for_restore and not systemd.show(paths.unit).enabled:
        # Disabling the unit is not enough: another unit that wants or requires it still starts it.
        say("etcd stays stopped until the restore is finished or given up; run `pulumi up`")
        systemd.cancel_start(paths.unit)
    elif instance.holds_member:
        from etcd_component.agent.fence import check

        check.before_start(instance)
    edited = "" if is_final(paths, node_state.read(paths)) else "with another etcd.yaml\n"
    markers.note_start(paths, f"{start_inputs(paths)}\n{edited}")


def _await_disks(paths: Paths) -> None:
    """Delay the start for as long as a required disk is not mounted.

    systemd does not ensure this: the unit's `RequiresMountsFor` does not follow links, and a boot
    does not wait for a disk with `nofail`. Unlike a stop of the unit, waiting lets etcd start by
    itself when the disk is mounted late.
    """
    reported = None
    while missing := required_disks.find_missing(paths):
        if missing != reported:
            say("etcd is not started yet: " + str(missing))
            reported = missing
        time.sleep(1)


def _withdraw_bootstrap(instance: Instance) -> None:
    """Prevent etcd from bootstrapping a cluster, unless the join step is running.

    If a person or a boot starts the unit later, etcd gets a configuration with which it refuses to
    start without data.
    """
    paths = instance.paths
    configured = value_in(files.read_text(paths.configuration), "initial-cluster-state")
    # Read the bootstrap permit after the configuration. `join` writes the permit first, so a
    # configuration from a running `join` is never seen without its permit.
    if configured != "new" or instance.holds_member or bootstrap_is_allowed(node_state.read(paths)):
        return
    say(
        f"{instance.name} has no data, and only `pulumi up` may let it bootstrap cluster"
        f" {paths.cluster}. etcd is not started; run `pulumi up` to join it"
    )
    try:
        markers.forget_membership(paths)
        compose(paths)
    except (Refusal, OSError) as error:
        # On a full or read-only disk, the configuration still lets etcd bootstrap a cluster. So
        # cancel the start.
        complain(str(error))
        systemd.cancel_start(paths.unit)


def bootstrap_is_allowed(state: NodeState) -> bool:
    """Return whether a process that allowed bootstrapping is still running."""
    permit = state.bootstrap_permit
    if permit is None:
        return False
    try:
        os.kill(permit.pid, 0)
    except OSError:
        return False
    return time.time() - permit.since < _BOOTSTRAP_SECONDS


# ---- starting


def require_joined(instance: Instance, state: NodeState) -> None:
    """Raise Refusal if the instance has left or never joined: it would become a new member."""
    # `has_left` is also true after an interrupted `leave`, so that member is refused too.
    if state.has_left:
        refuse(
            Coded(
                "start-after-leaving",
                "{name} has left its cluster; etcd was not started. {fix}",
                name=instance.name,
                fix=Remedy(
                    "To let it join again, raise {rejoin} on its {host} and run {up}; to remove"
                    " it, delete its {line}",
                    rejoin=Edit("etcd_rejoin", EditKind.RAISE, instance.name),
                    up=UP,
                ),
            )
        )
    if not state.has_joined:
        refuse(
            Text(
                "{name} has not joined cluster {cluster}; etcd was not started. {fix}",
                name=instance.name,
                cluster=instance.cluster,
                fix=Remedy(
                    "Raise {repair} on its {host} and run {up}",
                    repair=Edit("etcd_repair", EditKind.RAISE, instance.name),
                    up=UP,
                ),
            )
        )


def repair_is_requested(state: NodeState, options: NodeOptions) -> bool:
    """Return whether etcd_repair was raised since the last repair."""
    return options.repair > state.repair_done


def _awaits_other_data(state: NodeState, options: NodeOptions) -> bool:
    return options.rejoin > state.rejoin_done or not state.is_past_restore(options.restored)


def restart_if_down(
    instance: Instance, state: NodeState, options: PeerOptions | None = None
) -> None:
    """Restart a member that is down, so that it uses its new files at once.

    A running member is left for the rolling restart. A member that is down cannot wait for that: it
    may need the new files to start, and while it is down, the health check blocks the restart of
    the members that come before it.
    """
    if systemd.is_active(instance.paths.unit):
        return
    if state.is_stopped_for_restore:
        # Do not start the member: it would serve its former data while other members serve the
        # restored data.
        say(f"{instance.name}: stays stopped until the restore is finished or given up")
        return
    from etcd_component.agent.member.checks import split_brain

    if (
        options
        and _awaits_other_data(state, options)
        and not systemd.show(instance.paths.unit).enabled
    ):
        say(f"{instance.name}: is disabled, and stays stopped until its rejoin or restore")
        return
    found = split_brain.find_sides(instance, options.peers if options else "")
    if split_brain.is_stopped_side(instance, found):
        say(f"{instance.name}: stays stopped, because it would run as a second cluster")
        return
    systemd.restart_without_waiting(instance.paths.unit)
    say(f"{instance.name}: was down; restarted with its new files")
