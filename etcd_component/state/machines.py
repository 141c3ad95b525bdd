"""What the last update recorded about machines: host keys, and the resources that made them."""

from collections.abc import Mapping
from dataclasses import dataclass

from etcd_component.model import Instance, Monitor, resource_names, resource_types
from etcd_component.model.resource_names import Step
from etcd_component.ssh import Login
from etcd_component.ssh.login_settings import History
from etcd_component.state.last_update import Command, LastUpdate


def rejoins(previous: LastUpdate, instance: Instance, step: Step) -> bool:
    """Whether `etcd_rejoin` was raised since this step last succeeded."""
    return instance.rejoin > previous.result(instance.name, step).rejoin


def repairs(previous: LastUpdate, instance: Instance) -> bool:
    """Whether `etcd_repair` was raised since the node was last claimed."""
    return instance.repair > previous.result(instance.name, "node").repair


def moves(previous: LastUpdate, instance: Instance) -> bool:
    """Whether a member has another address than when its node was last claimed."""
    recorded = previous.instances.get(instance.name)
    if recorded is None or not recorded.joined or recorded.lost or instance.lost:
        return False
    return recorded.address not in {"", instance.node.address}


def has_moved(previous: LastUpdate, instance: Instance) -> bool:
    """Whether it moves now, or has come to its address by a move."""
    moved_to = previous.result(instance.name, "node").moved_to
    return moves(previous, instance) or moved_to == instance.node.address


@dataclass(frozen=True, slots=True)
class RecordedMonitor:
    """A monitor whose machine is claimed."""

    is_lost: bool
    """Whether its removal does nothing on its machine."""
    removes_data: bool
    files: Mapping[str, str]
    """Its units, targets and rules, by file name."""


def monitors(previous: LastUpdate) -> dict[str, RecordedMonitor]:
    """The monitors by name; after a failed update, there may be two."""
    return {
        monitor: RecordedMonitor(
            claim.retain_on_delete,
            "data" in claim.result.uninstall_removes,
            previous.files(monitor, "config"),
        )
        for name, claim in previous.commands.items()
        if (monitor := resource_names.owner_of(name, "node")) and resource_names.is_monitor(monitor)
    }


def other_monitor(previous: LastUpdate, monitor: Monitor) -> str:
    """The address at which the update would uninstall a monitor for this new one; else empty."""
    if monitor.lost or previous.step(resource_names.monitor_on(monitor.node.address), "node"):
        return ""
    for owner, recorded in monitors(previous).items():
        if not recorded.is_lost:
            return resource_names.address_of_monitor(owner)
    return ""


def claimed_with(previous: LastUpdate, instance: str) -> Login | None:
    """The login with which its node would be uninstalled; None if that cannot be decrypted."""
    return claim.login if (claim := previous.step(instance, "node")) else None


def ids(previous: LastUpdate, instance: str) -> frozenset[str]:
    """`Node.resource_ids` at the last update that was not refused."""
    outputs = previous.outputs.get((resource_types.INSTANCE, instance), {})
    return frozenset(outputs.get("resource_ids") or ())


def history(previous: LastUpdate, address: str, instance: Instance | None = None) -> History:
    """What is known of the machine of an instance, or else of the monitor."""
    monitor = resource_names.monitor_on(address)
    name = instance.name if instance else monitor
    tenants = [each.name for each in previous.instances.values() if each.address == address]
    tenants = sorted([*tenants, monitor], key=lambda tenant: tenant != name)
    is_moved = instance is not None and has_moved(previous, instance)
    if instance and moves(previous, instance):
        tenants = [name]  # The address may have been another member's.
    contacts = [command for tenant in tenants if (command := _contact(previous, tenant))]
    is_reinstalled = instance is not None and rejoins(previous, instance, "node")
    logins = [] if is_reinstalled else [each.login for each in contacts]
    everywhere = [*contacts, *(_contact(previous, each) for each in previous.instances)]
    bastions = (login.bastion for each in everywhere if each and (login := each.login))
    return History(
        is_complete=previous.available and None not in logins,
        is_new=is_reinstalled or name not in tenants or previous.step(name, "node") is None,
        host_key=next((login.host_key for login in logins if login and login.host_key), None),
        has_moved=is_moved,
        bastions=tuple(filter(None, bastions)),
    )


def _contact(previous: LastUpdate, name: str) -> Command | None:
    """The Command whose connection pins the host key."""
    return previous.step(name, "node") or previous.step(name, "login")
