"""Command `config`: write etcd's configuration and its unit."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.agent.install import etcdctl
from etcd_component.agent.member.checks import metrics_listeners
from etcd_component.agent.member.data import data_directory, space
from etcd_component.agent.member.installation.config_file import compose
from etcd_component.agent.member.installation.drift import record_checksums
from etcd_component.agent.member.process.start import restart_if_down
from etcd_component.agent.member.units import boot_drop_in, unit_names, unit_pin
from etcd_component.agent.pki.unsafe_logins import Trust, refuse_unsafe_logins
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.agent.system.service_account import make_user
from etcd_component.agent.upgrade import version_change
from etcd_component.etcd_api import hidden_urls
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.configuration import hides_client_url, quota_in
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, minor_change
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.shared.values.parsing import value_in, without_port

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import VersionOptions
    from etcd_component.shared.members.version import VersionChange

_PEER_URL_KEY = "initial-advertise-peer-urls"
_IDENTIFYING = ("name", "data-dir", _PEER_URL_KEY)
"""The keys that identify a member. With another value, etcd would run as a different member."""


def run(run: Run[VersionOptions]) -> None:
    """Install the configuration and the unit from standard input.

    A running member keeps its loaded configuration until the command `rollout` restarts it. A
    member that is down is restarted here. Raises Refusal.
    """
    paths, state = run.paths, node_state.read(run.paths)
    if not (files.is_ours(paths.unit_file) or _has_run_here(state)):
        unit_names.require_none([unit_names.member_conflict(paths, may_hide_dormant=True)])
    make_user()
    desired = split_sections(run.stdin)
    for name in ("etcd.yaml", paths.unit):
        if not desired.get(name):
            refuse(f"standard input has no section `--- {name}`")
    files.make_directory(paths.etc)
    present = Instance.find(paths)
    change = version_change.check(run, present, state)
    # Skip the quota check before a restore, which checks the size of the backup instead.
    if present and state.is_past_restore(run.options.restored):
        space.require_room_here(present, quota_in(desired["etcd.yaml"]))
    elif present and not state.is_stopped_for_restore:
        # Refuse now if the restore could not move the data. All members pass this step before a
        # restore stops the first one.
        data_directory.require_movable(present.data)
    _refuse_another_member(paths, state, desired["etcd.yaml"], change)
    trust = Trust(files.read_text(paths.settings), files.read_text(paths.pki / "ca.crt"))
    refuse_unsafe_logins(state, trust, trust._replace(configuration=desired["etcd.yaml"]))
    _refuse_unusable_listeners(paths, state, desired["etcd.yaml"])
    _note_new_endpoint(paths, desired["etcd.yaml"])
    _keep_learner_hidden(paths, desired["etcd.yaml"], run.options.version)
    files.atomic_write(paths.settings, desired["etcd.yaml"])
    # During a change of the minor version, leave the configuration that etcd reads as it is until
    # the member switches. The exception is a member with a new address: it cannot run with the old
    # one, so the command `binary` switches its version at once.
    if change is None or state.is_moving:
        compose(paths)
    instance = Instance.load(paths)
    state = node_state.read(paths)
    record = state.adoption
    if record and record.is_foreign:
        files.atomic_write(paths.staged_unit, desired[paths.unit])
        if record.awaits_switch:
            say(f"{instance.name}: configuration and unit are ready; {record.unit} is unchanged")
            return
        unit_pin.ensure(paths, record.unit)
    data_directory.prepare(instance)
    _write_unit(paths, desired[paths.unit])
    boot_drop_in.ensure(paths)
    record_checksums(paths, "config", (paths.settings, paths.unit_file))
    etcdctl.install()
    say(f"{instance.name}: configuration and unit are in place")
    # Start a member that is down, unless it has a new address: the command `move-start` starts that
    # one.
    if state.has_membership and instance.holds_member and not state.is_moving:
        restart_if_down(instance, state, run.options)


def _refuse_unusable_listeners(paths: Paths, state: NodeState, desired: str) -> None:
    """Raise Refusal if etcd could not open its listeners for metrics, unless nothing changes."""
    key, record = metrics_listeners.KEY, state.adoption
    if state.is_moving or value_in(desired, key) != value_in(files.read_text(paths.settings), key):
        unit = record.unit if record and record.awaits_switch else paths.unit
        metrics_listeners.require_usable(desired, unit)


def _note_new_endpoint(paths: Paths, desired: str) -> None:
    key = "advertise-client-urls"
    if value_in(files.read_text(paths.settings), key) not in {"", value_in(desired, key)}:
        markers.begin_endpoint_change(paths)


def _keep_learner_hidden(paths: Paths, desired: str, version: str) -> None:
    """Keep a learner hidden from Patroni when it gets the settings of a voter.

    It may restart before it has caught up, and must not be visible then. Its promotion reveals the
    URL. `version` is the release of etcd that the `desired` settings are for.
    """
    was_hidden = hides_client_url(files.read_text(paths.settings))
    if was_hidden and not hides_client_url(desired) and hidden_urls.must_hide(version):
        markers.begin_hiding(paths)


def _has_run_here(state: NodeState) -> bool:
    """Return whether the member has run on this machine, so that the existing unit is its own."""
    return state.has_membership or state.was_adopted


def _refuse_another_member(
    paths: Paths, state: NodeState, desired: str, change: VersionChange | None
) -> None:
    """Raise Refusal if the new configuration would change the member's identity.

    The port of its peer URL may change; the command `rollout` then announces it to the cluster. The
    address may change too, once the command `claim` has recorded the move to the new address.
    """
    if not state.has_membership or not files.has_content(paths.settings):
        return
    present = files.read_text(paths.configuration)
    for key in _IDENTIFYING:
        configured, declared = value_in(present, key), value_in(desired, key)
        if configured == declared or (key == _PEER_URL_KEY and state.is_moving):
            continue
        if key != _PEER_URL_KEY or without_port(configured) != without_port(declared):
            refuse(
                Coded(
                    "joined-member-setting-changed",
                    "a member that has joined cannot change its {key} from {configured} to"
                    " {declared}; no changes were made. Restore it, or give the instance a new"
                    " {etcd_seq}: the new member joins, then this one leaves",
                    key=key,
                    configured=configured,
                    declared=declared,
                )
            )
        if change is not None:
            _refuse_with_port_change(change)
        if not state.former_peer_url:
            markers.begin_port_change(paths, configured)


def _refuse_with_port_change(change: VersionChange) -> None:
    decision = table.decide_on_one_member(
        minor_change(change.mine, change.version), Operation.PORT_CHANGE
    )
    if decision.is_refused:
        change.refuse(
            decision.append_rule(
                "the peer port changes too. Make the two changes in separate updates"
            )
        )


def _write_unit(paths: Paths, text: str) -> None:
    """Install the unit. systemd reloads only if needed, since that takes a while."""
    unit_names.keep_mask(paths)
    if not paths.unit_file.exists():
        files.atomic_write(paths.unit_file, text)
        boot_drop_in.write(paths)
        systemd.load_new(paths.unit_file)
    elif files.read_text(paths.unit_file) != text:
        files.atomic_write(paths.unit_file, text)
        systemd.require("daemon-reload")
    elif systemd.show(paths.unit).needs_reload:
        systemd.require("daemon-reload")
