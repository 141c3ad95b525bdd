"""The check that all members can listen where the option `listen-metrics-urls` says."""

import ipaddress
from collections.abc import Iterator, Sequence
from typing import Final

from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.model import Instance
from etcd_component.model.errors import Diagnostics
from etcd_component.render import yaml_text
from etcd_component.shared.adoption.adoption import endpoint
from etcd_component.text.words import join_words

_KEY: Final = "listen-metrics-urls"
_FIX: Final = "use the address 127.0.0.1, or 0.0.0.0 for all addresses of each machine"


def check(clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics) -> None:
    """Report an address in `listen-metrics-urls` that not all members have.

    If the address belongs to one member, and the option is new for another member, report an error.
    Otherwise only warn: members that already have the option may be running well, because
    `ip_nonlocal_bind` lets them bind to an address that their machine lacks.
    """
    for cluster in clusters:
        urls, members = cluster.settings.options.get(_KEY, ""), cluster.cluster().present
        for address in _specific_addresses(urls) if len(members) > 1 else ():
            location = cluster.option_location(_KEY)
            others = [each for each in members if not _has_address(each, address)]
            if not others:
                continue
            names = join_words([each.name for each in others])
            problem = (
                f"all members get this option, but {address} is not the address of {names}, and"
                " etcd does not start on a machine without it"
            )
            is_of_a_member = len(others) < len(members)
            if is_of_a_member and any(_installed_urls(cluster, each) != urls for each in others):
                diagnostics.error(location, problem, _FIX)
            else:
                diagnostics.warn(f"{location}: {problem}; {_FIX}")


def _specific_addresses(urls: str) -> Iterator[str]:
    """Yield the IP addresses in the URLs, except loopback and unspecified ones."""
    for host in dict.fromkeys(endpoint(url.strip())[0] for url in urls.split(",")):
        try:
            address = ipaddress.ip_address(host)
        except ValueError:
            continue
        if not (address.is_loopback or address.is_unspecified):
            yield host


def _has_address(member: Instance, address: str) -> bool:
    return address in {member.node.address, member.listen_address}


def _installed_urls(cluster: ClusterBuilder, member: Instance) -> object:
    config = cluster.previous.instance(member.name).etcd_config
    return config and yaml_text.load(config).get(_KEY)
