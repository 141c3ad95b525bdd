"""What other nodes know about a member that may be unreachable from here."""

from collections.abc import Mapping

from etcd_component.shared.diagnosis.links import ANSWERED, BLOCKED, OPEN
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh.diagnosis.failures import Failure, Kind


def explain_unclear_failures(facts: Mapping[str, Facts | str]) -> dict[str, Facts | str]:
    """Return the facts, rewording each unclear SSH failure that the other nodes explain.

    An unclear failure may come from the SSH proxy or from the machine. If the other nodes cannot
    reach the machine either, the proxy is not at fault, so the failure becomes a plain text that
    says so.
    """
    inspected = (each for each in facts.values() if isinstance(each, Facts))
    links = [link for each in inspected for link in each.readings.network.links]
    settled = dict(facts)
    for name, failed in facts.items():
        if isinstance(failed, Failure) and failed.kind is Kind.UNCLEAR:
            outcomes = {link.outcome for link in links if link.name == name}
            if outcomes and outcomes.issubset(BLOCKED):
                settled[name] = failed.problem + ", and the other nodes cannot reach it either"
    return settled


def peers_reaching(name: str, facts: Mapping[str, Facts | str]) -> tuple[str, ...]:
    """Return the other instances whose nodes have just connected to a port of this member."""
    return tuple(
        other
        for other, seen in facts.items()
        if other != name and isinstance(seen, Facts)
        if any(
            link.name == name and link.outcome in {OPEN, ANSWERED}
            for link in seen.readings.network.links
        )
    )
