"""Finds the machines that refuse the SSH login or sudo, so that an update could run nothing."""

from collections.abc import Collection
from dataclasses import replace

from etcd_component.debug_log.errors import log_ignored
from etcd_component.observe.connections import logins
from etcd_component.observe.nodes import machines
from etcd_component.plan.observations import HostingMachine
from etcd_component.plan.types import StackPlan
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import client
from etcd_component.ssh.connections.probe import RUNS_CLOUD_INIT
from etcd_component.ssh.diagnosis.failures import Failure, Kind, kind_of
from etcd_component.ssh.errors import InspectionError


def observe(plan: StackPlan, names: Collection[str]) -> StackPlan:
    """Log in to the machines in `names`, and return the plan with the failures recorded.

    `names` may include the monitor. A machine that does not answer does not count as refusing,
    because it may be back when Pulumi connects. Nor does a machine that may still be booting, of
    which `CheckStage.MACHINES` has warned.
    """
    nodes = plan.configuration.nodes
    tried = [name for name in names if not nodes[name].login.lacks_host_key]
    reasons = for_each(logins.problem, [nodes[name].login for name in tried])
    refused = {
        name: failed
        for name, failed in zip(tried, reasons, strict=True)
        if isinstance(failed, Failure) and failed.remedy and failed.kind is not Kind.SLOW
        # An unclear failure may come from the SSH proxy or from the machine. Count it only if all
        # logins fail; otherwise the proxy probably works, and this machine is down.
        if failed.kind is not Kind.UNCLEAR or all(reasons)
        if not any(
            each.name == name and _may_be_booting(each, failed)
            for each in machines.list_to_ask(plan)
        )
    }
    unanswered = {
        name: reason.problem if isinstance(reason, Failure) else reason
        for name, reason in zip(tried, reasons, strict=True)
        if reason and kind_of(reason) in {None, Kind.UNCLEAR} and name not in refused
    }
    seen = replace(plan.observed, refused_logins=refused, unanswered_logins=unanswered)
    return replace(plan, observed=seen)


def _may_be_booting(machine: HostingMachine, failed: Failure) -> bool:
    """Return whether the failure may end by itself, once cloud-init sets up keys and sudo."""
    login = machine.node.login
    if not (machine.is_replaced or (machine.is_new and login.boot_seconds)):
        return False
    if machine.node.resource_ids or failed.kind is not Kind.SUDO:
        return True
    try:
        script = f"test {RUNS_CLOUD_INIT}".encode()
        return client.run_once(login, "sh -s", script, logins.SECONDS)[0] != 1
    except InspectionError:
        log_ignored()
        return True
