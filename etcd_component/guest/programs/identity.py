"""Checks of whether a Patroni or vip-manager on this server belongs to the requested client.

It does if its keys are below the client's prefix, and it uses this etcd cluster.
"""

from __future__ import annotations

import contextlib
import os
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from etcd_component.etcd_api import errors
from etcd_component.guest.programs import configuration, etcd_login
from etcd_component.guest.programs.access import ConnectionSettings, TlsPaths
from etcd_component.guest.programs.configuration import DCS_SECTIONS, ETCD3, ProgramConfiguration
from etcd_component.guest.system import accounts
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.delivery import (
    CA_FILE,
    CERTIFICATE_FILE,
    KEY_FILE,
    DeliveryRequest,
)

_MIGRATE = "to change the DCS, follow `etcd-cluster help move-patroni`"


def urls(request: DeliveryRequest) -> tuple[str, ...]:
    """Return the URLs of this cluster's voters."""
    return tuple(f"https://{endpoint}" for endpoint in request.endpoints)


def has_scope(request: DeliveryRequest, found: ProgramConfiguration) -> bool:
    """Return whether the program's keys are within the client's prefix, or are not set yet."""
    config = found.installation.config
    if not found.dcs and config and config.is_dir():
        # A new Patroni takes a missing namespace or scope from the delivered file, so compute its
        # prefix with those.
        namespace, _, scope = request.keys.strip("/").rpartition("/")
        values = {"namespace": namespace or scope, "scope": scope, **found.values}
        if configuration.prefix(values).startswith(request.keys):
            return True
    return found.keys.startswith(request.keys) or not found.keys


def other_dcs_problem(request: DeliveryRequest, found: ProgramConfiguration) -> str:
    """Return why the program's DCS is not known to be this cluster.

    The result is empty if the DCS is this cluster, or if a new program has no DCS yet.
    """
    installation = found.installation
    is_new = not installation.process and found.former_uid is None
    if found.dcs not in {"", ETCD3}:
        fix = _fix_of_dcs(request, found, is_new=is_new)
        return f"{installation.title} has the DCS `{found.dcs}`, and was left alone. Fix: {fix}"
    if is_new and not found.dcs:
        return ""
    is_ours = is_this_cluster(request, installation.account, found.access)
    if is_ours or (is_ours is None and _has_used_this_cluster(request, found)):
        return ""
    listed, fix = ", ".join(found.access.endpoints) or "no endpoint", _MIGRATE
    if is_new or not found.is_patroni:
        fix = _fix_of_dcs(request, found, is_new=is_new)
    elif is_ours is None:
        fix += f"; if it does use this one, add {request.endpoints[0]} to its endpoints"
    if is_ours is False:
        return f"{installation.title} uses another etcd ({listed}), and was left alone. Fix: {fix}"
    return (
        f"{installation.title} lists {listed}, and nothing shows that it uses this cluster, so it"
        f" was left alone. Fix: {fix}"
    )


def _fix_of_dcs(request: DeliveryRequest, found: ProgramConfiguration, *, is_new: bool) -> str:
    if found.dcs == "patroni":
        return "it needs no etcd, so delete this server from the client's `hosts`"
    if not found.is_patroni:
        kind = "" if found.dcs in {"", ETCD3} else ", and `etcd` its DCS"
        return (
            f"once its Patroni uses this cluster, make {urls(request)[0]} its only endpoint{kind}"
        )
    names = [name for name in DCS_SECTIONS if name in found.values]
    if hides_ours := ETCD3 in names[1:]:
        del names[names.index(ETCD3) :]
    sources = (name for name, layer in found.layers.items() if layer.keys() & names)
    delete = f"delete the section `{'` and `'.join(names)}` ({', '.join(sources)})"
    if is_new:
        return f"if it has never run, {delete}; an update then fills in `{ETCD3}`"
    if hides_ours:
        return _MIGRATE + f"; if it already uses `{ETCD3}`, {delete}"
    return _MIGRATE


def is_this_cluster(
    request: DeliveryRequest, account: UnixAccount, access: ConnectionSettings
) -> bool | None:
    """Return whether the endpoints belong to this cluster; None if that is unknown.

    A member of this cluster may have taken over the address of another etcd's member, so the other
    endpoints are checked first.
    """
    others = access._replace(urls=tuple(url for url in access.urls if url not in urls(request)))
    if etcd_login.answers_without_tls(others):
        return False
    if theirs := etcd_login.cluster_ids(account, others):
        with requested_settings(request) as ours:
            if own := etcd_login.cluster_ids(accounts.own(), ours):
                return theirs <= own
    if {*access.endpoints} & {*request.endpoints}:
        return True
    # Try the endpoints in parallel, because those of former members may all time out.
    alone = (others._replace(urls=(url,)) for url in others.urls)
    return False if any(for_each(partial(_is_other_etcd, request), alone)) else None


def _is_other_etcd(request: DeliveryRequest, access: ConnectionSettings) -> bool:
    """Return whether the endpoints belong to an etcd with another CA or other users.

    A certificate that only fails the host name check does not count as proof of another CA.
    """
    with requested_settings(request) as ours:
        try:
            etcd_login.read(accounts.own(), ours._replace(urls=access.urls), [])
        except errors.WrongPassword:
            return bool(etcd_login.cluster_ids(accounts.own(), ours))
        except errors.ApiError as error:
            return type(error) is errors.CertificateUntrusted and "mismatch" not in str(error)
    return False


def _has_used_this_cluster(request: DeliveryRequest, found: ProgramConfiguration) -> bool:
    """Return whether a program has used this cluster, although none of its endpoints shows it.

    A common CA alone proves nothing, because two clusters may share one.
    """
    account, keys = found.installation.account, found.keys or request.keys
    is_running = found.is_patroni and found.installation.process
    if is_running and _has_key(request, f"{keys}members/{found.name}"):
        return True
    if found.former_uid is not None:
        if not _has_key(request, f"{keys}initialize"):
            return False  # Its database belongs to a scope that this cluster does not have.
        if not (found.dcs or is_running):
            return True  # It has run in this scope, and has only lost its etcd settings.
    if found.access.password:
        with contextlib.suppress(errors.ApiError):
            etcd_login.log_in(
                account, found.access._replace(urls=urls(request)), request.kind, keys
            )
            return True
    certificate = accounts.read_as(account, found.access.paths.cert)
    if certificate and certificate == request.files[CERTIFICATE_FILE]:
        return True
    # The client's password or certificate may have been replaced since the program last ran. So
    # accept a stopped program that has the client's user and a certificate from this cluster's CAs,
    # if this cluster has its keys.
    return (
        not is_running
        and found.access.user.partition("+")[0] in {request.client, *request.former_names}
        and certificates.issuer_end(certificate, request.files[CA_FILE]) is not None
        and _has_key(request, f"{keys}initialize" if found.is_patroni else keys)
    )


def _has_key(request: DeliveryRequest, key: str) -> bool:
    return read_key(request, key) is not None


def read_key(request: DeliveryRequest, key: str) -> str | None:
    """Return the value of a key in this cluster; None if it is missing or cannot be read."""
    with contextlib.suppress(errors.ApiError), requested_settings(request) as ours:
        return etcd_login.read(accounts.own(), ours, [key])[0]
    return None


@contextlib.contextmanager
def requested_settings(request: DeliveryRequest) -> Iterator[ConnectionSettings]:
    """Yield the request's connection settings, with its TLS files in anonymous temporary files."""
    with contextlib.ExitStack() as stack:
        paths = []
        for name in (CA_FILE, CERTIFICATE_FILE, KEY_FILE):
            file = stack.enter_context(
                os.fdopen(os.memfd_create(name))
                if hasattr(os, "memfd_create")
                else tempfile.TemporaryFile("r")  # noqa: SIM115
            )
            paths.append(f"/proc/self/fd/{file.fileno()}")
            Path(paths[-1]).write_text(request.files[name], encoding="utf-8")
        yield ConnectionSettings(urls(request), TlsPaths(*paths), request.user, request.password)
