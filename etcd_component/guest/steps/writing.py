"""Writing a client's files on a server, after a test login with the new files has worked."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from etcd_component.etcd_api import errors
from etcd_component.guest.files import file_edit, file_set, safe_files
from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import etcd_login, identity
from etcd_component.guest.programs.access import ConnectionSettings, TlsPaths
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.steps import reporting
from etcd_component.guest.steps.changes import Changes
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.shared.io import write_errors
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import DeliveryRequest


def apply(
    request: DeliveryRequest,
    changes: Changes,
    found: ProgramConfiguration | None,
    affected: Sequence[tuple[ProgramConfiguration, ProgramConfiguration]],
) -> None:
    """Write the client's files, then the settings that refer to them. Raises Refusal, OSError.

    Between the two writes, a program has the new certificate with its old login, which etcd
    accepts. `affected` holds the configuration of each of the client's programs before and after
    the change, because several programs may share these files.
    """
    running = [
        (before, memory.recall(before, process), before.access.login != after.access.login)
        for before, after in affected
        if before.is_patroni and (process := before.installation.process)
    ]

    def prepare(staged: Path) -> None:
        _verify_new_files(request, changes, found, staged)
        for before, loaded, is_new in running:
            times = memory.change_times(before) if loaded.has_login else None
            memory.remember(before, loaded, times, due=loaded.reload_is_due or is_new)

    path = directory = changes.place.directory
    try:
        if changes.stale:
            file_set.install(directory, changes.files, prepare)
        else:
            prepare(directory)
        if changes.edit and found and (result := changes.result):
            path = changes.edit.path
            differs = (found.access, found.keys) != (result.access, result.keys)
            file_edit.write(changes.edit, changes_settings=differs)
        if changes.link:
            path = changes.link
            _link(path, directory / f"{request.kind}.yml")
    except OSError as error:
        raise Refusal(
            f"{path} cannot be written ({error.strerror}), and keeps its former content."
            f" {write_errors.advice(path, error.errno)} and update again"
        ) from None


def _verify_new_files(
    request: DeliveryRequest, changes: Changes, found: ProgramConfiguration | None, staged: Path
) -> None:
    """Refuse the new files if their login fails, or a member accepts only the old ones."""
    place, result = changes.place, changes.result
    is_read = result is not None and (
        result is not found
        or any(
            safe_files.is_same(one, other) for one in result.access.paths for other in place.paths
        )
    )
    if not (is_read or Path(place.paths.key).exists()):
        return  # Skip the test: nothing uses these first files, and etcd may not be reachable yet.
    account, keys, former = place.owner, request.keys, changes.wanted
    access = changes.wanted
    if found and result and is_read:
        account, keys, former = found.installation.account, result.keys or keys, found.access
        # Test with the program's own endpoints and login only if this update changes its settings.
        # Otherwise wrong values, which the update cannot correct, would block a new certificate.
        if result.access != found.access:
            access = result.access._replace(urls=result.access.urls or access.urls)
    new = {os.path.realpath(path): str(staged / Path(path).name) for path in place.paths}
    access = access._replace(
        paths=TlsPaths(*(new.get(os.path.realpath(path), path) for path in access.paths))
    )
    try:
        etcd_login.log_in(account, access, request.kind, keys)
    except errors.ApiError as error:
        fix = result and reporting.why_not_delivered(request, changes, result)
        fix = (
            fix
            or "Fix: let the server reach etcd and that user read the directory, and update again"
        )
        if changes.wanted.urls != identity.urls(request):
            fix += (
                f". Patroni keeps {', '.join(changes.wanted.endpoints)} because of `use_proxies`;"
                f" if those are former members, add {request.endpoints[0]} to its endpoints"
            )
        raise Refusal(
            f"the files were not changed, because {account.name} cannot log in to etcd with the"
            f" new ones ({error}). {fix}"
        ) from None
    _check_members(account, access, former)


def _check_members(
    account: UnixAccount, access: ConnectionSettings, former: ConnectionSettings
) -> None:
    failures = etcd_login.handshakes(account, access)
    # With TLS 1.3, a refused certificate may show as a closed connection, so count that as a
    # refusal too.
    refusals = (errors.HandshakeFailed, errors.ConnectionLost)
    urls = tuple(url for url, error in failures.items() if isinstance(error, refusals))
    for url, error in etcd_login.handshakes(account, former._replace(urls=urls)).items():
        if error is None:
            raise Refusal(
                f"the files were not changed, because {url} works with the present certificate and"
                f" CAs, but not with the new ones ({failures[url]}). Fix: update again, so that"
                " this member gets its certificates"
            )


def _link(link: Path, target: Path) -> None:
    with safe_files.opened(link.parent) as inside:
        is_below = link.parent in target.parents
        safe_files.replace(
            inside / link.name, target.relative_to(link.parent) if is_below else target
        )
