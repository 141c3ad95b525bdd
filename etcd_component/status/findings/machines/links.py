"""Pure evaluation of the network links between nodes, and of the voters that they cut off."""

from dataclasses import replace
from hashlib import sha256
from itertools import combinations
from urllib.parse import urlsplit

from etcd_component.shared.diagnosis.links import TLS_FAILED, Network
from etcd_component.shared.diagnosis.network import broken_pairs
from etcd_component.status.results import Row


def networks(rows: tuple[Row, ...]) -> dict[str, Network]:
    """Return each instance's network readings, less the links that other findings explain."""
    members = [row for row in rows if not (row.is_unlisted or (row.facts and row.facts.is_fenced))]
    names = {row.name for row in members}
    certified = {row.name for row in members if _has_sound_certificates(row)}
    # Ignore links to the former address of a member that moves. The other members keep dialling
    # that address until its peer URL is updated in etcd.
    new_hosts = {
        row.name: urlsplit(row.declared.peer_url).hostname
        for row in members
        if row.declared and row.is_changing
    }

    def filter_links(name: str, network: Network) -> Network:
        kept = (
            link
            for link in network.links
            if {name, link.name} <= (certified if link.outcome == TLS_FAILED else names)
            and link.host == new_hosts.get(link.name, link.host)
        )
        return replace(network, links=tuple(kept))

    return {
        row.name: filter_links(row.name, row.facts.readings.network) for row in rows if row.facts
    }


def _has_sound_certificates(row: Row) -> bool:
    files, facts = row.declared.files if row.declared else None, row.facts
    if files is None or facts is None or row.observed.error:
        return False
    declared = [sha256(text.encode()).hexdigest() for text in (files.ca, files.certificate)]
    is_as_declared = [facts.ca, facts.certificate, facts.revoked] == [*declared, files.revoked]
    return is_as_declared and facts.runs_the_files


def unreliable_voters(rows: tuple[Row, ...]) -> frozenset[str]:
    """Return the smallest set of healthy voters that accounts for all broken links.

    Without these voters, the remaining healthy voters can all reach each other.
    """
    healthy = {row.name for row in rows if row.observed.is_voter and row.observed.healthy}
    pairs = [pair for pair in broken_pairs(networks(rows)) if pair <= healthy]
    names = sorted({name for pair in pairs for name in pair})
    choices = (frozenset(each) for n in range(len(names) + 1) for each in combinations(names, n))
    return next(choice for choice in choices if all(choice & pair for pair in pairs))
