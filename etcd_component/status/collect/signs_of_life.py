"""Evidence that a member runs although no SSH connection reaches its machine."""

from collections.abc import Mapping
from typing import Final
from urllib.parse import urlsplit

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.etcd_api.errors import Unreachable
from etcd_component.model import Login
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings import route
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.collect import members, relay
from etcd_component.status.collect.relay import NoRelayError

_SECONDS: Final = 1.0
_LOGIN_SECONDS: Final = 2


def find_for_machine(previous: StackRecord, host: str) -> str:
    """Return evidence that the machine with this address or SSH host runs; empty if none.

    A refused connection is no evidence, because a firewall or a NAT on the way may have sent the
    refusal.
    """
    logins = {
        name: login
        for name, each in previous.instances.items()
        if (login := each.pinned_login) and not each.lost
    }
    records = [previous.instances[name] for name in logins]
    tenants = [each for each in records if host in {each.address, logins[each.name].host}]
    if len({each.address for each in tenants}) != 1:
        return ""  # The machine is unknown, or several machines behind NAT share this SSH host.
    for own in tenants:
        if not (port := urlsplit(own.client_url or own.declared_client_url).port):
            continue
        # If SSH needs a proxy, the node's private address may belong to another machine when
        # dialled from here.
        if not route.is_proxied(logins[own.name]) and _accepts_connection(own.address, port):
            return f"its etcd accepts connections on port {port}"
        peers = (each.name for each in records if each.cluster == own.cluster and each is not own)
        if name := first_to_reach({each: logins[each] for each in peers}, own.address, port):
            return f"{name} reaches its etcd"
    return ""


def first_to_reach(nodes: Mapping[str, Login], address: str, port: int) -> str:
    """Return the name of one of these nodes that can connect to a port; empty if none can."""
    answers = for_each(lambda login: _can_reach(login, address, port), nodes.values())
    return next((name for name, reaches in zip(nodes, answers, strict=True) if reaches), "")


def _accepts_connection(address: str, port: int) -> bool:
    with ignoring(Unreachable, host=address), members.dial_directly(address, port, _SECONDS):
        return True
    return False


def _can_reach(login: Login, address: str, port: int) -> bool:
    return connect_error(login, address, port) == ""


def connect_error(login: Login, address: str, port: int) -> str | None:
    """Return why a node cannot connect to a port.

    The result is empty if the node can connect, and None if the node itself is unreachable.
    """
    try:
        with client.open_temporary(login, dial_seconds=_LOGIN_SECONDS) as node:
            relay.dial(node, address, port, _SECONDS).close()
    except (InspectionError, NoRelayError, OSError):
        log_ignored()
        return None
    except Unreachable as error:
        return str(error)
    return ""
