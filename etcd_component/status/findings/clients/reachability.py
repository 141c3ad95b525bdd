"""Findings on the voters, or etcd proxies, that a machine running a client cannot reach."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from etcd_component.advice.remedy import Remedy
from etcd_component.plan.delivery.reachability import has_real_proxy
from etcd_component.plan.delivery.reachability_problems import (
    advise_on_failures,
    advise_on_use_proxies,
    describe_failures,
)
from etcd_component.plan.delivery.verification import ServerObstacle
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Urgency
from etcd_component.shared.protocol.delivery import Probe, ProbeFailure
from etcd_component.status.findings.clients.view import ClientsView
from etcd_component.status.results import ServerRow, StatusFinding
from etcd_component.text.words import join_words

UNREACHABLE = FindingType(
    "server-unreachable",
    Section.CLIENTS,
    "A server cannot reach a voter that serves, or with `use_proxies` a proxy. It is a note if the"
    " server reaches two others, because a site may be closed on purpose.",
    urgency=Urgency.OTHER,
    severity=Severity.EITHER,
)
CUT_OFF = FindingType(
    "server-cut-off",
    Section.CLIENTS,
    "A server reaches none of the voters that serve, or none of its proxies.",
    urgency=Urgency.OUTAGE,
)

_ENOUGH = 2
"""A server that reaches this many endpoints stays connected to etcd while one restarts."""


@dataclass(frozen=True)
class _Reach:
    """What one probe shows about the endpoints that should answer."""

    reached: Sequence[str]
    """The names of the voters or proxies that the server can use."""
    failures: Mapping[str, ProbeFailure]
    """The voters or proxies that the server cannot use, by name."""
    has_real_proxy: bool
    unlisted: Sequence[str]
    """The voters that `use_proxies` hides from a Patroni that was started with other members."""


def reachability_findings(
    row: ServerRow, _obstacles: Sequence[ServerObstacle], view: ClientsView
) -> Iterator[StatusFinding]:
    """Report the endpoints that a server cannot reach, once for all programs that share them."""
    reaches = (each for each in _judge_probes(row, view) if each.failures or each.unlisted)
    findings = (_describe(row, each) for each in reaches)
    yield from {each.problem: each for each in findings}.values()


def list_unreachable(row: ServerRow, view: ClientsView) -> tuple[str, ...] | None:
    """Return the serving voters and proxies that a server cannot reach, as `host:port`.

    The result is None if no connection test can be judged, as without a quorum.
    """
    if not (reaches := _judge_probes(row, view)):
        return None
    failures = (failure for each in reaches for failure in each.failures.values())
    return tuple(dict.fromkeys(each.endpoint for each in failures))


def is_cut_off_by_network(row: ServerRow, view: ClientsView) -> bool:
    """Return whether the server could open no connection, which explains failed logins."""
    return not any(map(_has_connected, row.report.probes)) and bool(list_unreachable(row, view))


def _judge_probes(row: ServerRow, view: ClientsView) -> list[_Reach]:
    """Return what each probe shows about the network, leaving out failures with other causes."""
    if not view.has_quorum:
        return []  # Without a quorum even a proxy may refuse connections, so blame no network.
    probes = row.report.probes
    if any(each.login_error for each in row.settings):
        # If the login fails too, and TLS fails at every open port, the server's files are at fault
        # and not the network. Drop such probes, because the finding on the login reports that
        # fault.
        probes = tuple(each for each in probes if each.reached or not _has_connected(each))
    return [_judge_probe(each, view.serving_voters) for each in probes]


def _has_connected(probe: Probe) -> bool:
    return bool(probe.reached) or any(each.is_connected for each in probe.failures)


def _judge_probe(probe: Probe, serving_voters: Mapping[str, str]) -> _Reach:
    """Sort a probe's endpoints into reached and failed.

    Members that do not serve are left out, because their silence is no sign of a firewall.
    """
    failures = {each.endpoint: each for each in probe.failures}
    names, tried = serving_voters, (*probe.reached, *failures)
    if is_proxied := has_real_proxy(probe, serving_voters):
        names = {each: f"the proxy {each}" for each in tried}
    return _Reach(
        [name for endpoint, name in names.items() if endpoint in probe.reached],
        {name: failures[endpoint] for endpoint, name in names.items() if endpoint in failures},
        is_proxied,
        [name for endpoint, name in names.items() if probe.uses_proxies and endpoint not in tried],
    )


def _describe(row: ServerRow, reach: _Reach) -> StatusFinding:
    parts = [describe_failures(reach.failures)] if reach.failures else []
    if reach.unlisted:
        parts.append(f"{join_words(reach.unlisted)} (hidden by `use_proxies`)")
    missed = " or ".join(parts)
    is_note = len(reach.reached) >= _ENOUGH
    if is_note:
        consequence = f"but reaches {join_words(reach.reached)}"
    elif reach.reached:
        consequence = f"so it loses etcd if {reach.reached[0]} stops"
    else:
        consequence = "so it is cut off from etcd"
    if reach.failures:
        failures = reach.failures.values()
        remedy = advise_on_failures(row.address, failures, are_proxies=reach.has_real_proxy)
    else:
        remedy = advise_on_use_proxies([row.address])
    return StatusFinding(
        UNREACHABLE if reach.reached else CUT_OFF,
        f"{row.address} cannot reach {missed}, {consequence}",
        Remedy("unless that is on purpose, {remedy}", remedy=remedy) if is_note else remedy,
        row.client,
        note=is_note,
    )
