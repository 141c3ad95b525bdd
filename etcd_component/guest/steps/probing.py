"""Which voters, or which proxies, the programs of a client can reach from this server."""

from __future__ import annotations

import functools
from dataclasses import replace

from etcd_component.etcd_api import errors
from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import etcd_login
from etcd_component.guest.programs.access import ConnectionSettings, TlsPaths
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.programs.survey import ProgramSurvey
from etcd_component.guest.steps.placement import Placement
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.shared.protocol.delivery import DeliveryRequest, Probe, ProbeFailure

_AFTER_CONNECTING = (errors.HandshakeFailed, errors.ConnectionLost, errors.AnswerTimeout)


def probe(request: DeliveryRequest, survey: ProgramSurvey, place: Placement) -> tuple[Probe, ...]:
    """Test the connections to the request's `probed_endpoints`, and return the results.

    There is one result for each program, tested with that program's TLS files. Without a program,
    there is one result for the client's files in `place`.
    """
    if not request.probed_endpoints:
        return ()
    voters = tuple(f"https://{endpoint}" for endpoint in request.probed_endpoints)
    # Cache the results, because several Patronis often share their files, and each silent endpoint
    # costs a timeout.
    try_once = functools.cache(_try_endpoints)

    def probe_program(found: ProgramConfiguration) -> Probe:
        proxies = _proxies(found)
        urls = voters if proxies is None else proxies or found.access.urls
        return replace(
            try_once(found.installation.account, ConnectionSettings(urls, _paths(found))),
            member=f"{found.keys}members/{found.name}" if found.is_patroni else "",
            uses_proxies=proxies is not None,
            is_assumed=proxies == (),
        )

    # Include the programs that use this cluster although an update leaves their files alone,
    # because they still depend on the members.
    left_alone = [each.found for each in survey.others if each.found and not each.is_foreign]
    if programs := [*survey.ours, *left_alone]:
        return tuple(map(probe_program, programs))
    return (try_once(place.owner, ConnectionSettings(voters, place.paths)),)


def _proxies(found: ProgramConfiguration) -> tuple[str, ...] | None:
    """Return the only URLs that a Patroni uses; empty if they are unknown, None if it learns more.

    A running Patroni keeps those that it was started with, whatever its files say by now.
    """
    if not found.is_patroni:
        return None
    if not (process := found.installation.process):
        return found.access.urls if found.uses_proxies else None
    if found.uses_proxies:
        # The result may be the advice to delete the setting. Note it now, even in a preview, or the
        # next probe would not know that the process still has it.
        memory.note_start(found)
    return memory.recall(found, process).proxies


def _paths(found: ProgramConfiguration) -> TlsPaths:
    """Return the files for TLS. A running Patroni keeps the paths that it was started with."""
    process = found.installation.process
    if process and found.is_patroni and (loaded := memory.recall(found, process).paths).cert:
        return loaded
    return found.access.paths


def _try_endpoints(account: UnixAccount, access: ConnectionSettings) -> Probe:
    failures = etcd_login.try_endpoints(account, access)
    results = [(endpoint, failures[url]) for endpoint, url in zip(access.endpoints, access.urls)]
    return Probe(
        reached=tuple(endpoint for endpoint, error in results if error is None),
        failures=tuple(
            ProbeFailure(
                endpoint,
                str(error),
                is_connected=isinstance(error, _AFTER_CONNECTING),
                is_unresolved=isinstance(error, errors.Unresolved),
            )
            for endpoint, error in results
            if error is not None
        ),
    )
