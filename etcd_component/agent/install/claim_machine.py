"""Command `claim`: run the preflight checks and claim the machine under one lock.

To claim a machine is to install the agent and write a file (the claim) that names the stack and the
instance. Other stacks then cannot change that instance.
"""

from __future__ import annotations

import contextlib
import sys
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.decide.claiming import MachineUse
from etcd_component.agent.fence import unit as fence
from etcd_component.agent.install import adoption, package, release_0_1
from etcd_component.agent.member.adopted import former_files, stack_takeover
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import drift
from etcd_component.agent.member.process import failed_join
from etcd_component.agent.member.units import boot_drop_in, services, unit_names, unit_pin
from etcd_component.agent.preflight import command as preflight
from etcd_component.agent.preflight.subject import Subject
from etcd_component.agent.runtime import (
    install_program,
    markers,
    node_state,
    own_data,
    restore_progress,
)
from etcd_component.agent.runtime.claim_file import Claim
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import locking, mounts, systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say, use_terms, warn
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.machine.paths import PROGRAM, clusters

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import ClaimOptions


def run(run: Run[ClaimOptions]) -> None:
    """Claim this machine. Raises Refusal if the preflight fails or another stack owns it."""
    options = run.options
    # Messages name settings either as in an inventory or as in a Python program. Use the style that
    # the caller asks for, not the one in the previous claim.
    use_terms(options.terms)
    if not (options.owner and options.name and options.address and options.data):
        refuse("`claim` needs --owner, --name, --address and --data")
    files.flush_upload(Path(sys.argv[0]))
    doing("running the preflight checks")
    subject = Subject.from_options(options)
    _uncover_hidden_etcd(subject)
    found, findings = adoption.examine(subject)
    findings += preflight.collect_findings(subject)
    if findings and not clusters():
        # Delete the lock files too, so that a failed preflight leaves nothing on the machine.
        locking.forget(run.program.directory, "machine", options.cluster)
    preflight.conclude(subject, findings)
    if found:
        adoption.begin(subject, found)
    elif subject.state.was_adopted or unit_pin.list_drop_ins(subject.paths):
        former_files.close_etc(subject.paths)
    release_0_1.convert()
    # Install the agent. This is atomic, because an instance of another cluster may be running the
    # same file.
    install_program.install(PROGRAM)
    run.result.agent = install_program.installed_sha256()
    files.make_directory(subject.paths.etc)
    if subject.replaces:
        _clear_former(subject)
    elif subject.is_corrected:
        _clear_attempt(subject)
    # Read the node's state again, because the steps above may have changed its files.
    subject = replace(subject, state=node_state.read(subject.paths))
    if subject.moves_from:
        # The machine has a new address. Record that before writing the claim, because only the
        # address in the old claim reveals the move.
        markers.begin_move(subject.paths, subject.moves_from)
    claimed = Claim(
        options.owner,
        options.name,
        options.address,
        options.client_port,
        options.peer_port,
        options.data,
        str(subject.real),
        options.terms,
    )
    if subject.succeeds or (options.adopt and subject.state.is_taken_over):
        stack_takeover.take_over(subject.paths, subject.state, claimed, options)
    else:
        files.atomic_write(subject.paths.claim, str(claimed))
        _prune(subject, options.prunes)
    # Do this in `claim`, because Pulumi runs this command again whenever the agent changes.
    _bring_up_to_date(subject, options.method)
    say(f"{options.name}: this machine is claimed")


def _bring_up_to_date(subject: Subject, method: str) -> None:
    """Add what an earlier release has not installed, and delete what it has left."""
    fence.install(subject.paths)
    package.reconcile_hold(subject.paths, method)
    if files.is_ours(subject.paths.unit_file) or unit_pin.is_pinned(subject.paths):
        boot_drop_in.ensure(subject.paths)
    restore_progress.forget_finished(subject.paths, subject.state)
    # Start the list of the directories that the agent has made in the data directory (`own_data`).
    # If the disk is missing or has failed, skip that: the list is then created with its first new
    # entry.
    if not (subject.paths.own_data.exists() or mounts.find_missing(subject.data)):
        with contextlib.suppress(OSError):
            own_data.record(subject.paths, subject.real)


def _prune(subject: Subject, unmanaged: tuple[str, ...]) -> None:
    """Uninstall the optional services named in `unmanaged`, which the stack does not declare.

    An example is the backup timer. Backups that were already taken stay.
    """
    if subject.state.is_taken_over:
        return  # The member may still be given back to the stack that has declared them.
    for service in (each for each in SERVICES if each.name in unmanaged):
        if (module := services.installer(service)).is_installed(subject.paths):
            module.uninstall(subject.paths)
            name = service.name
            warn(f"{subject.options.name}: removed the service {name}, which is not declared")


def _uncover_hidden_etcd(subject: Subject) -> None:
    """Delete our unit from a failed attempt, if it hides the unit of an etcd that is in use.

    This cannot wait until after the preflight, which refuses such a machine. The agent that wrote
    the unit would then stay installed, and its uninstall would stop the other etcd.
    """
    paths = subject.paths
    is_attempt = subject.holding == MachineUse.OURS and not (subject.has_joined or subject.succeeds)
    if is_attempt and unit_names.hides_etcd_in_use(paths):
        unit_names.uncover_hidden_unit(paths)
        warn(f"{paths.unit_file} hid the unit of another etcd, and was deleted")


def _clear_attempt(subject: Subject) -> None:
    """Clean up a failed attempt of the same instance with another port or data directory."""
    doing("cleaning up a failed attempt")
    tried = Instance.load(subject.paths)
    failed_join.discard(tried)
    if tried.data != subject.data and data_directory.is_unused(tried.real):
        data_directory.remove(tried.real, subject.paths.made_parent)


def _clear_former(subject: Subject) -> None:
    """Clean up a former instance, so that none of its files are used again."""
    paths, name, held = subject.paths, subject.options.name, subject.held.name
    doing(f"removing what is left of {held}")
    if subject.holding == MachineUse.REMOVED:
        copy = data_directory.set_aside(Instance.load(paths).data, paths, "removed")
        if copy:
            say(f"{held}: its former data is kept in {copy}")
        systemd.turn_off(paths.unit)
        systemd.systemctl("reset-failed", paths.unit)
        say(f"{held}: its cluster has removed it; this machine is free for {name}")
    else:
        say(f"{held} claimed this machine but never joined; it is free for {name}")
    services.remove_all(paths)
    files.remove(*paths.member_files, *drift.list_checksum_files(paths))
