"""Detection, in the preview of a new cluster, of an etcd that already runs on its machines."""

import socket

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Instance
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.adoption.adoption import is_in_the_way
from etcd_component.shared.adoption.found import Found, InspectionRequest
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import dial
from etcd_component.ssh.settings import route
from etcd_component.status.discovery.inspection import inspect

_CONNECT_SECONDS, _INSPECT_SECONDS = 0.5, 15


def observe(plan: ClusterPlan) -> list[str]:
    """Return the instances that conflict with a running etcd.

    Only a new cluster that adopts nothing is checked.
    """
    if plan.cluster.settings.adopt or not plan.previous.available or plan.previous.instances:
        return []
    present = plan.cluster.present
    asked = [
        each for each, may in zip(present, for_each(_may_run_etcd, present), strict=True) if may
    ]
    answers = inspect([each.node for each in asked], InspectionRequest(), _INSPECT_SECONDS)
    return [
        instance.name
        for instance, answer in zip(asked, answers, strict=True)
        if any(_is_in_the_way(found, instance) for found in answer.running)
    ]


def _may_run_etcd(instance: Instance) -> bool:
    """Return whether an etcd may run on the machine, so that an SSH login is worth the time.

    On a new machine, the client port refuses the connection at once.
    """
    login = instance.node.login
    if not route.is_proxied(login):
        try:
            socket.create_connection(
                (instance.node.address, instance.client_port), _CONNECT_SECONDS
            ).close()
        except ConnectionRefusedError:
            return False
        except OSError:
            log_ignored(instance.node.address)  # A firewall may hide the port.
        else:
            return True
    return not dial.is_unreachable(login, _CONNECT_SECONDS)


def _is_in_the_way(found: Found, instance: Instance) -> bool:
    return is_in_the_way(found, (instance.client_port, instance.peer_port), instance.data_dir)
