"""Finds the machines that answer, but on which no step of an update could run."""

from collections.abc import Collection

from etcd_component.observe.connections import logins
from etcd_component.observe.nodes import machines
from etcd_component.plan.observations import HostingMachine
from etcd_component.plan.types import StackPlan
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.failures import Failure, Kind
from etcd_component.ssh.probe import RUNS_CLOUD_INIT


def observed(plan: StackPlan, names: Collection[str]) -> dict[str, Failure]:
    """Log in to the machines of these instances, or of the monitor, and return the failures.

    A machine that does not answer is left out: it may be back when Pulumi connects. So is one that
    may still boot, of which `CheckStage.MACHINES` has warned.
    """
    nodes = plan.configuration.nodes
    tried = [name for name in names if not nodes[name].login.lacks_host_key]
    reasons = for_each(logins.problem, [nodes[name].login for name in tried])
    return {
        name: failed
        for name, failed in zip(tried, reasons, strict=True)
        if isinstance(failed, Failure) and failed.remedy and failed.kind is not Kind.SLOW
        # If another login works, the proxy is likely to work too, and this machine to be down.
        if failed.kind is not Kind.UNCLEAR or all(reasons)
        if not any(each.name == name and _may_boot(each, failed) for each in machines.to_ask(plan))
    }


def _may_boot(machine: HostingMachine, failed: Failure) -> bool:
    """Whether the failure may end by itself, because cloud-init sets up keys and sudo."""
    login = machine.node.login
    if not (machine.is_replaced or (machine.is_new and login.boot_seconds)):
        return False
    if machine.node.resource_ids or failed.kind is not Kind.SUDO:
        return True
    try:
        script = f"test {RUNS_CLOUD_INIT}".encode()
        return client.run_once(login, "sh -s", script, logins.SECONDS)[0] != 1
    except InspectionError:
        return True
