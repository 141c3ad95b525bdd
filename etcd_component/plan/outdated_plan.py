"""Refusals of a saved plan that has assumed the last value of an output which then changed. Pure.

A plan cannot leave these values open. The engine would stop at the first resource that differs,
when it has already changed others.
"""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.inventory import Configuration
from etcd_component.model import Cluster, Login, Monitor, resource_names, resource_types
from etcd_component.model.errors import ConfigurationError
from etcd_component.state import given
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.saved_plan import SavedPlan


def refusals(
    previous: LastUpdate, configuration: Configuration, plan: SavedPlan
) -> Iterator[ConfigurationError]:
    """An error for each such value that differs from the state, although the plan keeps it."""
    found = [each for one in configuration.clusters for each in _of_cluster(previous, one, plan)]
    if configuration.monitor and not configuration.monitor.lost:
        found += _of_monitor(previous, configuration.monitor, plan)
    for subject, value in found:
        yield ConfigurationError(
            subject,
            Text("its {value} has changed since the plan was saved", value=value),
            "save a new plan, which will have the new value, or update without one",
        )


def _of_cluster(
    previous: LastUpdate, cluster: Cluster, plan: SavedPlan
) -> Iterator[tuple[str, str]]:
    for instance in (each for each in cluster.present if not each.is_absent):
        name, recorded = instance.name, previous.instances.get(instance.name)
        moves = recorded and recorded.address and recorded.address != instance.node.address
        # An interrupted update may have registered the new address already.
        is_new = (
            previous.text_output(resource_types.INSTANCE, name, "peer_url") != instance.peer_url
        )
        if moves and is_new and not plan.may_change(resource_types.INSTANCE, name, "peer_url"):
            yield name, "address"
        elif _has_unplanned_login(previous, name, instance.node.login, plan):
            yield name, "SSH login or host key"
        step = resource_names.of_step(name, "leader-zone")
        if instance.keeps_preference and plan.may_change(resource_types.COMMAND, step, "create"):
            yield name, "machine is down, and the leader's zone"
    before, now = given.ca_cert(previous, cluster.name), cluster.settings.ca_cert
    bundle = previous.text_output(resource_types.PKI, cluster.name, "bundle")
    differs = before and now and "".join(now.split()) not in "".join(bundle.split())
    if differs and not plan.may_change(resource_types.PKI, cluster.name, "bundle"):
        yield f"cluster {cluster.name}", Text("{etcd_ca_cert}")


def _of_monitor(
    previous: LastUpdate, monitor: Monitor, plan: SavedPlan
) -> Iterator[tuple[str, str]]:
    name, owner = resource_names.MONITOR, resource_names.monitor_on(monitor.node.address)
    url = previous.text_output(resource_types.MONITOR, name, "url")
    if not (given.first_login(previous, owner) or plan.may_change_login(owner)):
        yield name, "address"
    elif url != monitor.url and not plan.may_change(resource_types.MONITOR, name, "url"):
        yield name, "listen address"
    elif _has_unplanned_login(previous, owner, monitor.node.login, plan):
        yield name, "SSH login or host key"


def _has_unplanned_login(previous: LastUpdate, owner: str, today: Login, plan: SavedPlan) -> bool:
    before = given.first_login(previous, owner)
    if before is None or before == today or today.lacks_host_key:
        return False
    return not plan.may_change_login(owner)
