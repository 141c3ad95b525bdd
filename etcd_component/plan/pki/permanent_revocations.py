"""The revocations that no edit lifts, so that an outdated stack file cannot undo them.

An entry of the revocation list is a serial number, or a client's generation as `CLIENT:NUMBER`. It
is *permanent* once the update that adds it has finished. Until then it can be undone, which is the
way back when that update stops because a Patroni still uses the certificate.

The state never forgets a permanent entry. It knows neither the issuer nor the expiry of a serial
number, and an old stack file can bring an external CA back.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.inventory.values import MAX_LIST_BYTES
from etcd_component.model import Client, Cluster, resource_names
from etcd_component.plan.pki.revocations import serials_of
from etcd_component.plan.pki.types import PermanentRevocations
from etcd_component.plan.types import ClusterPlan
from etcd_component.remote_agent.command_line import command_line
from etcd_component.shared.pki import certificates
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.pki import Issued
from etcd_component.text.words import some_of


def apply(previous: ClusterRecord, cluster: Cluster) -> tuple[Cluster, PermanentRevocations]:
    """Return the cluster as if it listed all permanent entries, and what that has added.

    The rest of the plan thus sees no edit where the configuration merely omits an entry.
    """
    settings, permanent = cluster.settings, _find_permanent(previous)
    serials = {entry for entry in permanent if ":" not in entry}
    clients = tuple(
        _with_revoked(each, previous.pki.issued_to(each.name), permanent)
        for each in settings.clients
    )
    completed = cluster
    if clients != settings.clients or not serials <= {*settings.revoked}:
        revoked = tuple(sorted({*settings.revoked, *serials}))
        completed = replace(cluster, settings=replace(settings, revoked=revoked, clients=clients))
    return completed, PermanentRevocations(
        entries=tuple(sorted(permanent & _entries(completed))),
        omitted=tuple(sorted(_entries(completed) - _entries(cluster))),
        ignored_generations={
            declared.name: declared.cert_generation
            for declared, kept in zip(settings.clients, clients, strict=True)
            if declared.cert_generation != kept.cert_generation
        },
    )


def warn_if_omitted(plan: ClusterPlan) -> Iterator[Message]:
    """Warn of the entries that this edit drops in vain, and of a return to a revoked generation.

    Deleting an entry is harmless, so only the update that first omits it warns.
    """
    permanent = plan.pki.revocations.permanent
    if omitted := sorted({*permanent.omitted} - {*plan.previous.pki.revocations.omitted}):
        text = Coded(
            "revocation-stays",
            "certificates {entries} are no longer listed as revoked, but a revocation is permanent",
            entries=some_of(omitted),
        )
        fix = (
            "if your copy of the project is outdated, pull the current one. If the revocation was a"
            " mistake, give the program that is locked out a new certificate: see"
            " `etcd-cluster help access/undo-a-revocation`"
        )
        remedy = by_hand(Action.DECIDE, fix)
        yield Message.warning(plan.place, text, remedy)
    for client in plan.cluster.settings.clients:
        if number := permanent.ignored_generations.get(client.name):
            text = Coded(
                "generation-revoked",
                "cert_generation of {client} is {number}, which is revoked for good, so the client"
                " keeps generation {kept}",
                client=client.name,
                number=number,
                kept=client.cert_generation,
            )
            fix = f"pull the current project, or set the generation to {client.cert_generation}"
            yield Message.warning(plan.place, text, by_hand(Action.DECIDE, fix))


def refuse_too_many(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse new serial numbers that do not fit on one command line with the permanent ones."""
    serials, permanent = plan.cluster.settings.revoked, plan.pki.revocations.permanent
    line = command_line([], [("--revoked", each) for each in serials])
    if len(line) > MAX_LIST_BYTES and (new := sorted({*serials} - {*permanent.entries})):
        text = Coded(
            "too-many-revocations",
            "the revocation list has no room for {new} beside the {count} serial numbers that are"
            " revoked for good",
            new=some_of(new),
            count=len(serials) - len(new),
        )
        fix = "leave the new ones out, and rotate the CA, which ends all its certificates"
        yield Message.refusal(plan.place, text, by_hand(Action.UNDO_EDIT, fix))


def _find_permanent(previous: ClusterRecord) -> set[str]:
    """Return the recorded permanent entries, and those that the last update has finished."""
    pki, recorded = previous.pki, previous.pki.revocations
    if not (installed := _find_installed(previous) - {*recorded.permanent}):
        return {*recorded.permanent}
    unreplaced = {*_find_unreplaced(previous)}
    finished = (entry for entry in installed if unreplaced.isdisjoint(serials_of(pki, entry)))
    return {*recorded.permanent, *finished}


def _find_installed(previous: ClusterRecord) -> set[str]:
    """Return the last update's entries that all members have, except those that it left out."""
    recorded = previous.pki.revocations
    if not previous.is_formed:
        return set()
    reached = (previous.instance(name) for name in previous.present if name not in recorded.absent)
    # A member has no recorded list after a failed destroy, although it still has the file.
    lists = (each.revoked for each in reached if each.revoked is not None)
    return {*recorded.labels}.intersection(*lists)


def _find_unreplaced(previous: ClusterRecord) -> Iterator[str]:
    """Yield the serial numbers of the certificates whose replacement has not finished."""
    pki = previous.pki
    yield from previous.access.rotations.hold.serials
    in_use = (*(each.pem for each in pki.certificates.values()), *pki.kept_certificates.values())
    yield from (f"{each.serial:x}" for each in map(certificates.first, in_use) if each)
    # Pulumi deletes a client's previous key only after all steps have succeeded.
    keys = [key.replace(CERT_SUFFIX, "") for key in pki.public_keys]
    for client, issued in pki.clients.items():
        name = resource_names.client(previous.name, client)
        numbers = [own for key in keys if (own := resource_names.key_generations(name, [key])[0])]
        if len(numbers) > 1:
            yield from (each for own in numbers for each in issued.generations.get(own, ()))


def _with_revoked(client: Client, issued: Issued, permanent: Collection[str]) -> Client:
    """Return the client with its permanently revoked generations, and with a valid current one."""
    known = (number for number in issued.generations if f"{client.name}:{number}" in permanent)
    revoked = tuple(sorted({*client.revoked, *known}))
    generation = client.cert_generation
    if generation in revoked:
        # A new certificate in that generation would be revoked from the start, and would lock the
        # client out. So keep the certificate that the client has.
        current = (n for n, serials in issued.generations.items() if issued.current in serials)
        generation = next((n for n in current if n not in revoked), max(revoked) + 1)
    return replace(client, revoked=revoked, cert_generation=generation)


def _entries(cluster: Cluster) -> set[str]:
    clients = cluster.settings.clients
    generations = (f"{each.name}:{number}" for each in clients for number in each.revoked)
    return {*cluster.settings.revoked, *generations}
