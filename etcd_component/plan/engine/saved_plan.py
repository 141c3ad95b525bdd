"""The refusal of `pulumi up --plan` if a value has changed that the saved plan relies on.

A saved plan cannot leave values such as a machine's address unknown, so it assumes those of the
last update. If such a value has changed, Pulumi would stop at the first resource that differs from
the plan, after changing other resources. Refusing beforehand avoids that half-done update.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Login, Monitor, resource_names, resource_types
from etcd_component.plan.types import StackPlan
from etcd_component.shared.machine.node_services import LEADER_ZONE
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.machine import MachineRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.state.saved_plan import SavedPlan


def refuse_changed_values(stack: StackPlan) -> Iterator[Message]:
    """Refuse each value that differs from the state, although the saved plan keeps it."""
    previous, configuration, plan = stack.previous, stack.configuration, stack.run.saved_plan
    if not plan or configuration.unknown:
        return
    found = [
        each
        for one in configuration.clusters
        for each in _cluster_changes(previous.cluster(one.name), one, plan)
    ]
    if configuration.monitor and not configuration.monitor.lost:
        found += _monitor_changes(previous, configuration.monitor, plan)
    for subject, value in found:
        yield Message.refusal(
            subject,
            Coded(
                "saved-plan-outdated",
                "its {value} has changed since the plan was saved",
                value=value,
            ),
            by_hand(
                Action.OTHER,
                "save a new plan, which will have the new value, or update without one",
            ),
        )


def _cluster_changes(
    previous: ClusterRecord, cluster: Cluster, plan: SavedPlan
) -> Iterator[tuple[str, str]]:
    for instance in (each for each in cluster.present if not each.is_absent):
        name, recorded = instance.name, previous.instance(instance.name)
        moves = recorded.address not in {"", instance.node.address}
        # An interrupted update may have recorded the new address already. The saved plan then has
        # that address too, so it is no change.
        is_new = recorded.declared_peer_url != instance.peer_url
        if moves and is_new and not plan.may_change(resource_types.INSTANCE, name, "peer_url"):
            yield name, "address"
        elif _has_unplanned_login(recorded, name, instance.node.login, plan):
            yield name, "SSH login or host key"
        step = resource_names.of_step(name, LEADER_ZONE)
        if instance.keeps_preference and plan.may_change_step(step, "create"):
            yield name, "machine is down, and the leader's zone"
    before, now = previous.pki.external_ca, cluster.settings.ca_cert
    bundle = previous.pki.bundle
    differs = before and now and "".join(now.split()) not in "".join(bundle.split())
    if differs and not plan.may_change(resource_types.PKI, cluster.name, "bundle"):
        yield f"cluster {cluster.name}", Text("{etcd_ca_cert}")


def _monitor_changes(
    previous: StackRecord, monitor: Monitor, plan: SavedPlan
) -> Iterator[tuple[str, str]]:
    name, owner = resource_names.MONITOR, resource_names.monitor_on(monitor.node.address)
    url = previous.monitor.url
    if not (previous.machine(owner).first_login or plan.may_change_login(owner)):
        yield name, "address"
    elif url != monitor.url and not plan.may_change(resource_types.MONITOR, name, "url"):
        yield name, "listen address"
    elif _has_unplanned_login(previous.machine(owner), owner, monitor.node.login, plan):
        yield name, "SSH login or host key"


def _has_unplanned_login(machine: MachineRecord, owner: str, today: Login, plan: SavedPlan) -> bool:
    before = machine.first_login
    if before is None or before == today or today.lacks_host_key:
        return False
    return not plan.may_change_login(owner)
