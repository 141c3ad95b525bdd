"""Whether a running Patroni could log in at our members again, once its token has ended.

A reload changes only its user and password. It keeps the members and the paths that it was started
with, so the endpoints in its file say nothing here.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.etcd_api import errors
from etcd_component.guest import (
    accounts,
    configuration,
    etcd_login,
    identity,
    installations,
    memory,
)
from etcd_component.guest.access import ConnectionSettings
from etcd_component.guest.accounts import UnixAccount
from etcd_component.guest.configuration import ProgramConfiguration
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.patroni.compatibility import reads_any_login_variable
from etcd_component.shared.protocol.delivery import DeliveryRequest, StoredLogin
from etcd_component.shared.values.json_object import json_object


def tried(request: DeliveryRequest) -> Iterator[StoredLogin]:
    """Yield the result for each of the request's `members` that runs here. Raises OSError."""
    missing, changed = {*request.local_members}, []
    for installation in installations.find(request) if request.members else ():
        try:
            found = configuration.read(installation)
        except Refusal:
            missing.clear()  # It may be any of them. The report on the program has the reason.
            continue
        key = f"{found.keys}members/{found.name}"
        missing.discard(key)
        if installation.process:
            loaded = memory.recall(found, installation.process)
            if key in request.members:
                yield _try(request, key, found, loaded)
            elif not loaded.has_login:
                changed.append((found, loaded))
    # A process keeps the key that it was started with, whatever its files say now.
    for key, (found, loaded) in zip(sorted(missing), changed):
        yield replace(_try(request, key, found, loaded), is_renamed=True)


def _try(
    request: DeliveryRequest, key: str, found: ProgramConfiguration, loaded: memory.Loaded
) -> StoredLogin:
    account, variables = found.installation.account, found.installation.environment
    paths = loaded.paths if loaded.paths.cert else found.access.paths
    access = ConnectionSettings(identity.urls(request), paths, *_login(request, key, found))
    fixed = variables.get("PATRONI_ETCD3_USERNAME"), variables.get("PATRONI_ETCD3_PASSWORD")
    # Older releases ignore these variables unless the endpoints come from one too.
    is_fixed = fixed == access.login and bool(variables.get("PATRONI_ETCD3_HOSTS"))
    result = StoredLogin(key, loaded.has_login or is_fixed)
    if not result.is_loaded:
        result = replace(result, may_lead_elsewhere=_may_lead_elsewhere(request, found.access))
    try:
        etcd_login.log_in(account, access, request.kind, key.rpartition("members/")[0])
    except errors.ApiError as error:
        if not (paths.ca and paths.cert):
            # A Patroni that has started without them has another way, such as a proxy.
            is_rejected = not loaded.has_login
        elif isinstance(error, errors.PermissionDenied):
            # A token of the same user has no more rights, and the update may restore them.
            is_rejected = access.user != request.user
        elif isinstance(error, errors.ConnectionLost):
            is_rejected = _closes_only_for(request, account, access)
        else:
            is_rejected = etcd_login.is_rejection(error)
        return replace(result, error=str(error), is_rejected=is_rejected)
    return result


def _may_lead_elsewhere(request: DeliveryRequest, access: ConnectionSettings) -> bool:
    """Silent endpoints may be those of former members, but also of another etcd that is down."""
    if not access.urls or {*access.endpoints} & {*request.endpoints}:
        return False
    with identity.requested(request) as ours:
        return not etcd_login.cluster_ids(accounts.own(), ours._replace(urls=access.urls))


def _login(request: DeliveryRequest, key: str, found: ProgramConfiguration) -> tuple[str, str]:
    """Return the user and password that this release of Patroni finds in its settings."""
    if found.older_login != found.access.login:
        version = json_object(identity.value_of(request, key) or "").get("version")
        if reads_any_login_variable(str(version)) is False:
            return found.older_login
    return found.access.login


def _closes_only_for(
    request: DeliveryRequest, account: UnixAccount, access: ConnectionSettings
) -> bool:
    """A member closes the connection for a revoked certificate, but also when it stops."""
    with identity.requested(request) as ours:
        failures = etcd_login.handshakes(accounts.own(), ours)
    serving = access._replace(urls=tuple(url for url in failures if not failures[url]))
    refusals = (errors.ConnectionLost, errors.HandshakeFailed)
    again = etcd_login.handshakes(account, serving).values()
    return any(isinstance(error, refusals) for error in again)
