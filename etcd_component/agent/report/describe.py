"""The lines of `etcd-node status` about an instance."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import config_file, software
from etcd_component.agent.member.process import start
from etcd_component.agent.preflight import leftovers
from etcd_component.agent.system import mounts
from etcd_component.shared.io import files
from etcd_component.shared.members.lifecycle import JOINED, JOINING, LOST, NOT_JOINED, REMOVED
from etcd_component.shared.pki import certificates
from etcd_component.shared.values.times import format_utc

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.systemd import UnitState
    from etcd_component.shared.machine.paths import Paths


def unit(paths: Paths, state: UnitState) -> str:
    """Describe the unit: its state, since when it is active, and whether it starts at boot."""
    text = f"{paths.unit} is {state.active} ({state.sub})"
    if state.is_active:
        text += f" since {state.since}"
    if state.restarts:
        text += f", restarted {state.restarts} times by systemd"
    if not state.enabled:
        text += "; does not start at boot"
    changes = leftovers.foreign_drop_ins(paths, state.drop_ins)
    return f"{text}; changed by {', '.join(changes)}" if changes else text


def version(instance: Instance, client: EtcdClient) -> str:
    """Describe the installed version, and the version that is running."""
    linked = software.linked_version(instance.paths) or "none"
    served = client.versions_or_none(instance.client_url)
    return f"{linked}, serving {served.server}, cluster at {served.cluster}" if served else linked


def file_state(paths: Paths, state: NodeState, unit: UnitState) -> str:
    """Describe whether the files were changed by hand, and whether the process uses them."""
    if not config_file.is_composed(paths, state):
        return (
            "differ from the installed ones: etcd.yaml was changed by hand, or a version change is"
            " in progress"
        )
    if not unit.is_active:
        return "will be used at the next start"
    if start.is_up_to_date(paths, state):
        return "are what the running process was started with"
    return "differ from what runs; `pulumi up` rolls them out"


def certificate(paths: Paths, now: float) -> str:
    """Describe when the certificate expires, in UTC. `now` is in seconds since 1970."""
    path = paths.pki / "server.crt"
    if not files.has_content(path):
        return "none"
    end = dict(certificates.read_expiry_dates(path)).get(1)
    if end is None:
        return Text(
            "cannot be read; {fix}",
            fix=Remedy(
                "raise {repair} on the {host} and run {up} to restore it",
                repair=Edit("etcd_repair", EditKind.RAISE),
                up=UP,
            ),
        )
    day = format_utc(end)
    return f"valid until {day}" if end > now else f"EXPIRED at {day}; `pulumi up` renews it"


def stage(instance: Instance, current: str) -> str:
    """Describe the state of the membership, and what to do about it."""
    if current == LOST:
        return _describe_lost_data(instance)
    return {
        NOT_JOINED: "not joined; `pulumi up` joins it",
        JOINING: "joining",
        JOINED: "joined",
        REMOVED: f"REMOVED: {instance.name} was removed from its cluster and stays down",
    }[current]


def _describe_lost_data(instance: Instance) -> str:
    if missing := mounts.find_missing_for_data(instance.data):
        return f"joined, but its data is away: {missing.point} is not mounted"
    whole = "" if data_directory.state(instance.data) == "none" else "whole "
    return (
        f"LOST: {instance.data} no longer contains a {whole}member; `etcd-cluster status`"
        " shows the fix"
    )


def next_step(instance: Instance, stage: str, state: UnitState, *, has_crashed: bool) -> str:
    """Return the user's next step if no other line shows it; empty if there is none."""
    name = instance.paths.unit
    if stage == REMOVED:
        return Remedy(
            "to let it join again, raise {rejoin} on its {host} and run {up}; to remove it, delete"
            " its {line} and run {up}",
            rejoin=Edit("etcd_rejoin", EditKind.RAISE),
            up=UP,
        )
    if stage == JOINED and not state.is_active and not has_crashed:
        return f"`journalctl -u {name}` shows why it is down, `systemctl start {name}` starts it"
    return ""
