"""The advice that leads from a cluster's current CAs to the declared ones."""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import join
from etcd_component.model import EXTERNAL, Authority, Cluster
from etcd_component.plan.access.client_commands import recipients
from etcd_component.plan.pki import cas_in_use
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord

_EXCHANGE: Final = Remedy(
    "an external CA is not exchanged for another in place: restore the old {ca_cert}, {rotate}. A"
    " renewal needs no rotation if it keeps key, subject and subjectKeyIdentifier",
    ca_cert=Edit("etcd_ca_cert", EditKind.REVERT),
    rotate=by_hand(Action.OTHER, "rotate to a generated CA, and then to the new one"),
)


def advise(plan: ClusterPlan, *, may_sign: bool) -> Remedy:
    """Return the updates to run instead of an edit that skips steps of a rotation.

    `may_sign` says whether all members run with the declared signer among their trusted CAs.
    """
    settings, signer = plan.cluster.settings, _present_signer(plan.previous)
    if signer == EXTERNAL == settings.signer and not may_sign:
        return _EXCHANGE
    updates = _updates(plan, signer, may_sign=may_sign)
    if EXTERNAL in _needed_cas(plan, signer) and not settings.ca_cert:
        return Remedy(
            "restore {ca_cert} and any {ca_key}; {updates}",
            ca_cert=Edit("etcd_ca_cert", EditKind.REVERT),
            ca_key=Edit("etcd_ca_key", EditKind.REVERT),
            updates=join("; ", updates),
        )
    return Remedy("{updates}", updates=join("; ", updates))


def _updates(plan: ClusterPlan, signer: Authority, *, may_sign: bool) -> Iterator[Remedy]:
    previous, settings, needed = plan.previous, plan.cluster.settings, _needed_cas(plan, signer)
    whom = recipients(plan)
    files = [by_hand(Action.OTHER, f"give {whom} their files")] if whom else []
    is_default = not (settings.ca_trusted or settings.ca_signing or settings.ca_cert)
    if is_default and signer not in {1, EXTERNAL} and 1 not in previous.pki.generated_cas:
        # The CA settings were deleted after a rotation, so the default asks for CA 1 again. A new
        # CA 1 would gain nothing, so advise restoring the settings.
        yield _advise_update(needed, signer) + Coded(
            "rotation-already-done", ". CA 1 no longer exists, so keep these settings"
        )
        return
    if settings.keeps_certificates and previous.has_issued_certificates:
        *first, last = (
            _advise_update(_choose_trusted_list(previous, needed), max(needed, key=_number)),
            *files,
        )
        yield from first
        yield last + Coded(
            "rotation-not-revertible",
            ". Members cannot return to a CA without its key, so keep these settings",
        )
        return
    if plan.access.cert_logins.turns_on or plan.access.cert_logins.turns_off:
        # `etcd_cert_logins` can change only in an update that adds no CA, so advise such an update
        # first.
        yield _advise_update(needed, signer)
    missing = (each for each in needed if each not in settings.authorities)
    listed = _choose_trusted_list(previous, (*missing, *settings.authorities))
    if not (may_sign and listed in _trusted_lists(previous)):
        yield from (_advise_update(listed, signer), *files)
    yield from (_advise_update(listed, settings.signer), *files)
    if {*listed} != {*settings.authorities}:
        yield _advise_last_update(plan.cluster)


def _advise_update(listed: tuple[Authority, ...], signer: Authority) -> Remedy:
    return Remedy(
        "set {trusted} and {signing}, and run {up}",
        trusted=Edit("etcd_ca_trusted", listed),
        signing=Edit("etcd_ca_signing", signer),
        up=UP,
    )


def _advise_last_update(cluster: Cluster) -> Remedy:
    """Return the last step, which repeats the refused edit."""
    settings = cluster.settings
    if settings.ca_trusted:
        trusted = Edit("etcd_ca_trusted", settings.ca_trusted)
        return Remedy("then set {trusted}, and run {up}", trusted=trusted, up=UP)
    return Remedy(
        "then repeat this edit, without {trusted} and {signing}, and run {up}",
        trusted=Edit("etcd_ca_trusted", EditKind.DELETE),
        signing=Edit("etcd_ca_signing", EditKind.DELETE),
        up=UP,
    )


def _trusted_lists(previous: ClusterRecord) -> list[tuple[Authority, ...]]:
    """Return each list of several CAs that all members have run with."""
    return [tuple(map(cas_in_use.parse_label, labels)) for labels in sorted(previous.pki.trusted)]


def _choose_trusted_list(
    previous: ClusterRecord, needed: tuple[Authority, ...]
) -> tuple[Authority, ...]:
    """Return a list of trusted CAs that includes `needed`.

    Prefer a list that the members already run with, because a new list restarts them.
    """
    fitting = (each for each in _trusted_lists(previous) if {*needed} <= {*each})
    return next(fitting, needed)


def _needed_cas(plan: ClusterPlan, signer: Authority) -> tuple[Authority, ...]:
    return tuple(dict.fromkeys((signer, *cas_in_use.find_all(plan))))


def _present_signer(previous: ClusterRecord) -> Authority:
    """Return the CA that last signed all certificates.

    The state names no such CA while members keep the certificates from before their adoption. Then
    return the external CA if there is one, and otherwise CA 1.
    """
    unrecorded: Authority = EXTERNAL if previous.pki.external_ca else 1
    return max(map(cas_in_use.parse_label, previous.pki.signing), key=_number, default=unrecorded)


def _number(authority: Authority) -> int:
    return authority if isinstance(authority, int) else 0
