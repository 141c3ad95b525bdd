"""Finds the machines that answer, but on which no step of an update could run."""

from collections.abc import Collection, Iterator

from etcd_component.inventory import Configuration
from etcd_component.model.errors import Diagnostics
from etcd_component.observe import logins, machines
from etcd_component.plan import requests
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.operations.operations import Operation
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.failures import Failure, Kind
from etcd_component.state.records.stack import StackRecord

_CURES = frozenset(
    {Operation.RESTORE, Operation.REMOVE_LOST, Operation.REJOIN, Operation.RAISE_QUOTA}
)
_CERTAIN = frozenset({Kind.HOST_KEY, Kind.SUDO})
"""These fail in Pulumi's plugin too. Other failures may be those of the system's `ssh` alone."""


def check(
    configuration: Configuration, previous: StackRecord, names: Collection[str], *, may_refuse: bool
) -> Diagnostics:
    """Log in to the machines of these instances, or of the monitor, and say what is to be fixed.

    A machine that does not answer is not reported: it may be back when Pulumi connects.
    """
    nodes, found = configuration.nodes, Diagnostics()
    tried = [name for name in names if not nodes[name].login.lacks_host_key]
    reasons = for_each(logins.problem, [nodes[name].login for name in tried])
    for name, failed in zip(tried, reasons, strict=True):
        if not (isinstance(failed, Failure) and failed.remedy):
            continue
        asked = machines.to_ask(configuration, previous)
        if any(each.name == name and _may_boot(each, failed) for each in asked):
            continue  # The wait for that machine has warned.
        if may_refuse and failed.kind in _CERTAIN and name in _essential(configuration, previous):
            found.error(name, "its steps would fail, because " + failed.problem, failed.remedy)
        else:
            found.warn(f"{name}: its steps will fail unless this is fixed: " + failed)
    return found


def _may_boot(machine: machines.Machine, failed: Failure) -> bool:
    """Whether the failure may end by itself, because cloud-init sets up keys and sudo."""
    login = machine.node.login
    if not (machine.is_replaced or (machine.is_new and login.boot_seconds)):
        return False
    if machine.node.resource_ids or failed.kind is not Kind.SUDO:
        return True
    try:
        script = f"test {machines.RUNS_CLOUD_INIT}".encode()
        return client.run_once(login, "sh -s", script, logins.SECONDS)[0] != 1
    except InspectionError:
        return True


def is_cure(configuration: Configuration, previous: StackRecord) -> bool:
    """Whether the update cures a cluster, which must not wait for the login to another machine."""
    for cluster in configuration.clusters:
        record = previous.cluster(cluster.name)
        operations = {each.operation for each in requests.asked(record, cluster)}
        if _CURES & (operations | record.under_way):
            return True
    return any(_cured(configuration, previous))


def _cured(configuration: Configuration, previous: StackRecord) -> Iterator[str]:
    for cluster in configuration.clusters:
        record = previous.cluster(cluster.name)
        operations = {each.operation for each in requests.asked(record, cluster)}
        for each in cluster.present:
            if Operation.RESTORE in operations or record.repairs(each) or record.rejoins(each):
                yield each.name


def _essential(configuration: Configuration, previous: StackRecord) -> Collection[str]:
    """All machines, unless the update cures a cluster: then only those that it cures."""
    if is_cure(configuration, previous):
        return {*_cured(configuration, previous)}
    return configuration.nodes
