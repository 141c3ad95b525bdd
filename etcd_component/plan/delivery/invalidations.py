"""Invalidations: edits that make a CA or a certificate stop working at once.

Other changes of credentials keep the former ones valid until the client's servers (its `hosts`) use
the new ones. That is impossible for these edits, so the servers must be ready beforehand.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from etcd_component.advice.clients import PATRONI
from etcd_component.model import Client
from etcd_component.plan.delivery import coverage
from etcd_component.plan.delivery.verification import Successor
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.pki import ca_rotation, trust_change
from etcd_component.plan.types import ClusterPlan, Mode
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.delivery import FoundSettings
from etcd_component.text.words import join_words


@dataclass(frozen=True, slots=True)
class Invalidation:
    """An edit that ends a CA or a certificate at once, and what it needs on clients' servers."""

    event: str
    """A clause for messages that says what happens, such as "CA 1 is removed"."""
    successor: Successor
    """The new credentials that the servers must have before the edit."""
    spares: Callable[[FoundSettings], bool]
    """A test of whether a server's files still work after the edit, even if they are outdated."""
    suspects: tuple[Client, ...]
    """The clients whose servers must be shown to survive the edit.

    Any other client is checked only if one of its programs is seen with files that the edit breaks.
    """
    has_begun: bool
    """Whether some member already has the edit.

    A refusal would then leave the edit half applied, so the update only warns.
    """
    first_step: str = ""
    """The edit that creates the new credentials, as advice; empty if they exist."""


def may_wait_for_servers(plan: ClusterPlan) -> bool:
    """Return whether the update may wait for the servers of clients.

    It may if it changes an existing cluster, and some client has `hosts`. With an expired CA, all
    their files are outdated anyway, and after a destroy no record shows what the edit changes.
    """
    is_unknown = plan.unfinished_destroy or plan.pki.expired_ca
    return bool(plan.delivery.clients) and plan.mode is Mode.UPDATE and not is_unknown


def find_all(plan: ClusterPlan) -> list[Invalidation]:
    """Return the invalidations of an update.

    The renewal of a CA is not among them, because former files still work.
    """
    # An edit that skips steps of a CA rotation is refused by another check. New files on the
    # servers would not lift that refusal, so do not ask for them.
    if not may_wait_for_servers(plan) or ca_rotation.skips_steps(plan):
        return []
    return [*_find_signer_change(plan), *_find_removed_cas(plan), *_find_revocations(plan)]


def harm_of_cut_off(plan: ClusterPlan, prefix: str) -> Harm:
    """Return the harm of a TLS change that cuts off the scope with this prefix.

    The scope loses its login if the update changes the signing CA, removes a CA or revokes a
    certificate at once, and the scope's client has `hosts` before or after the edit.
    """
    had_hosts = any(
        each.kind == PATRONI and prefix.startswith(each.permission.key) and not each.delivery
        for each in plan.cluster.settings.clients
        if each.name in plan.previous.deliveries
    )
    trust = plan.pki.trust
    ends_files = trust.changes_signer or trust.removed or coverage.serials_revoked_at_once(plan)
    is_lost = ends_files and (had_hosts or coverage.delivering_clients(plan, prefix))
    return Harm.LOSS if is_lost else Harm.OPEN_GAP


def _clients_in_use(plan: ClusterPlan) -> tuple[Client, ...]:
    """Return the clients with `hosts` whose files a server may already use.

    A new client counts only if it replaces another or is Patroni's, because Patroni may already run
    with other files.
    """
    known, rotations = plan.previous.pki.clients, plan.delivery.rotations
    clients = plan.delivery.clients
    return tuple(
        c for c in clients if c.kind == PATRONI or c.name in known or rotations.waiting_for(c.name)
    )


def _find_signer_change(plan: ClusterPlan) -> Iterator[Invalidation]:
    signer = plan.cluster.settings.signer
    ca = certificates.first(plan.pki.trust.pems[signer])
    installed = (trust_change.installed_certificate(plan, each) for each in plan.staying)
    if ca and plan.pki.trust.changes_signer:
        yield Invalidation(
            f"CA {signer} begins to sign",
            Successor.TRUST,
            lambda seen: any(map(ca.is_same_ca, certificates.parse(seen.ca))),
            _clients_in_use(plan),
            has_begun=any(map(ca.may_have_signed, filter(None, installed))),
        )


def _find_removed_cas(plan: ClusterPlan) -> Iterator[Invalidation]:
    previous, trust = plan.previous, plan.pki.trust
    staying = certificates.parse("\n".join(trust.pems.values()))

    def spares(seen: FoundSettings) -> bool:
        own = certificates.first(seen.certificate)
        return own is not None and any(ca.may_have_signed(own) for ca in staying)

    def loses_valid_ca(bundle: str) -> bool:
        cas = (each for each in certificates.parse(bundle) if each.end > plan.now)
        return not all(any(map(ca.is_same_ca, staying)) for ca in cas)

    if trust.removed:
        bundles = filter(
            None, (previous.instance(each.name).pki.get("ca.crt") for each in plan.staying)
        )
        yield Invalidation(
            f"CA {join_words(map(str, trust.removed))} is removed",
            Successor.CERTIFICATE,
            spares,
            _clients_in_use(plan),
            has_begun=not all(map(loses_valid_ca, bundles)),
        )


def _find_revocations(plan: ClusterPlan) -> Iterator[Invalidation]:
    """Yield an invalidation if the update revokes certificates at once.

    If the stack has not issued one of them, all of Patroni's clients are suspects, because it may
    be the certificate that Patroni had before.
    """
    if not (revoked := coverage.serials_revoked_at_once(plan)):
        return
    holders, numbers = {*revoked.values()}, {int(each, 16) for each in revoked}
    keeping = [name for each, name in coverage.kept_certificates(plan).items() if each in revoked]
    labels = {
        label for each in plan.staying for label in plan.previous.instance(each.name).revoked or ()
    }
    yield Invalidation(
        "certificates are revoked",
        Successor.CERTIFICATE,
        lambda seen: seen.serial not in numbers,
        tuple(
            each
            for each in plan.delivery.clients
            if each.name in holders or ("" in holders and each.kind == PATRONI)
        ),
        has_begun={*plan.pki.revocations.labels} <= labels,
        first_step=f"raise the cert_generation of {join_words(keeping)}" if keeping else "",
    )
