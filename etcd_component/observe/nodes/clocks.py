"""Reading the nodes' clocks, to confirm that a CA has expired or is not valid yet.

This machine's clock alone is not trusted, because it may be wrong.
"""

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Login
from etcd_component.observe.connections import logins
from etcd_component.plan.types import StackPlan
from etcd_component.remote_agent.command_line import labelled_value
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError


def observe(stack: StackPlan) -> dict[str, int]:
    """Return the time on each member's node, if the CA is invalid by this machine's clock.

    Nodes that do not answer are left out.
    """
    asked = {
        each.name: each.instance.node.login
        for plan in stack.clusters
        if plan.pki.expired_ca and not stack.configuration.unknown
        for each in plan.staying
    }
    times = zip(asked, for_each(_read_time, asked.values()), strict=True)
    return {name: time for name, time in times if time}


def _read_time(login: Login) -> int:
    try:
        _, printed, _ = client.run_once(login, "sh -s", b"date '+etcd-time: %s'\n", logins.SECONDS)
        return int(labelled_value(printed, "etcd-time"))
    except (InspectionError, ValueError):
        log_ignored()
        return 0
