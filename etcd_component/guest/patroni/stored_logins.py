"""Tests of whether a running Patroni could log in to this cluster again once its token expires.

A reload changes only Patroni's user and password. It keeps the members and the TLS paths that it
was started with, so the endpoints in its file are irrelevant here.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.etcd_api import errors
from etcd_component.guest.patroni import memory
from etcd_component.guest.programs import configuration, etcd_login, identity, installations
from etcd_component.guest.programs.access import ConnectionSettings
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.patroni.compatibility import reads_any_login_variable
from etcd_component.shared.protocol.delivery import DeliveryRequest, StoredLogin
from etcd_component.shared.values.json_object import json_object


def probe_all(request: DeliveryRequest) -> Iterator[StoredLogin]:
    """Test the login of each of the request's `members` that runs here. Raises OSError."""
    missing, renamed, unreadable = {*request.local_members}, [], []
    for installation in installations.find(request) if request.members else ():
        process = installation.process
        try:
            found = configuration.read(installation)
        except Refusal as refusal:
            if process:
                is_loaded = memory.is_unchanged(installation.config, process)
                unreadable.append(StoredLogin("", is_loaded, str(refusal)))
            continue
        key = _member_key(found)
        missing.discard(key)
        if process:
            loaded = memory.recall(found, process)
            if key in request.members:
                yield _probe_login(request, key, found, loaded)
            elif not loaded.has_login or identity.has_scope(request, found):
                renamed.append((found, loaded))
    # A process keeps the member key that it was started with, whatever its files say now. So assign
    # the keys that no file names to the processes whose files are unreadable or name another key.
    unclaimed = iter(sorted(missing))
    for login, key in zip(unreadable, unclaimed):
        yield replace(login, member=key)
    for (found, loaded), key in zip(renamed, unclaimed):
        yield replace(_probe_login(request, key, found, loaded), renamed_to=_member_key(found))


def _member_key(found: ProgramConfiguration) -> str:
    return f"{found.keys}members/{found.name}"


def _probe_login(
    request: DeliveryRequest, key: str, found: ProgramConfiguration, loaded: memory.Loaded
) -> StoredLogin:
    account, variables = found.installation.account, found.installation.environment
    paths = loaded.paths if loaded.paths.cert else found.access.paths
    access = ConnectionSettings(identity.urls(request), paths, *_login(request, key, found))
    fixed = variables.get("PATRONI_ETCD3_USERNAME"), variables.get("PATRONI_ETCD3_PASSWORD")
    # A login from environment variables cannot change while Patroni runs, so it counts as loaded.
    # Require the endpoints in a variable too, because older releases of Patroni otherwise ignore
    # the login variables.
    is_fixed = fixed == access.login and bool(variables.get("PATRONI_ETCD3_HOSTS"))
    result = StoredLogin(key, loaded.has_login or is_fixed)
    try:
        etcd_login.log_in(account, access, request.kind, key.rpartition("members/")[0])
    except errors.ApiError as error:
        if not (paths.ca and paths.cert):
            # Without TLS files, Patroni connects in another way, such as through a proxy, so this
            # failure proves nothing. Count it as a rejection only if Patroni may not have loaded
            # the login in its files.
            is_rejected = not loaded.has_login
        elif isinstance(error, errors.PermissionDenied):
            # A denial counts as a rejection only for a user other than the client's. For the
            # client's user, a new token has the same rights as the current one, and the update may
            # restore the missing rights.
            is_rejected = access.user != request.user
        elif isinstance(error, errors.ConnectionLost):
            is_rejected = _closes_again(account, access)
        else:
            is_rejected = etcd_login.is_rejection(error)
        return replace(result, error=str(error), is_rejected=is_rejected)
    return result


def _login(request: DeliveryRequest, key: str, found: ProgramConfiguration) -> tuple[str, str]:
    """Return the user and password that this release of Patroni finds in its settings."""
    if found.older_login != found.access.login:
        version = json_object(identity.read_key(request, key) or "").get("version")
        if reads_any_login_variable(str(version)) is False:
            return found.older_login
    return found.access.login


def _closes_again(account: UnixAccount, access: ConnectionSettings) -> bool:
    """Return whether a second TLS handshake fails too, which shows a rejected certificate.

    A member closes every connection that has a revoked certificate, whereas a member that is
    stopping closes only one.
    """
    refusals = (errors.ConnectionLost, errors.HandshakeFailed)
    again = etcd_login.handshakes(account, access).values()
    return any(isinstance(error, refusals) for error in again)
