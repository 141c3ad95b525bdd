"""The certificates of clients that are revoked after an update.

A certificate names its user, and a new declaration or a restore brings that user back. So the
removal of a client, or a change of its login, ends its certificates: they stay revoked for good.
So do those that the inventory lists, once their update has finished: see `permanent_revocations`.
"""

from collections.abc import Iterator, Mapping, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import EXTERNAL, Client, Cluster
from etcd_component.plan.pki.types import PermanentRevocations, RevocationPlan
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.pki import PkiRecord


def build_plan(
    previous: ClusterRecord, cluster: Cluster, permanent: PermanentRevocations
) -> RevocationPlan:
    """Add this update's revocations to the recorded ones, and compare with each member's list."""
    pki, settings = previous.pki, cluster.settings
    names = sorted({*pki.revocations.ended, *pki.revocations.of_generations, *pki.clients})
    ended = {
        name: serials for name in names if (serials := _ended_serials(previous, cluster, name))
    }
    ended_labels = {name: label(name, serials) for name, serials in ended.items()}
    known = (
        f"{name}:{number}" for name, number, has in _revoked_generations(previous, cluster) if has
    )
    declared = (*known, *settings.revoked)
    labels = (*declared, *ended_labels.values())
    lists = (previous.instance(each.name).revoked for each in cluster.present)
    installed = [entries for entries in lists if entries is not None]
    missing = {each for each in labels if any(each not in entries for entries in installed)}
    dropped = sorted({each for entries in installed for each in entries} - {*labels})
    still_revoked = {*settings.revoked}.union(*ended.values())
    incomplete_cas = _incomplete_cas(previous, cluster)
    return RevocationPlan(
        ended=ended,
        ended_labels=ended_labels,
        labels=labels,
        ending=tuple(name for name, entry in ended_labels.items() if entry in missing),
        added=tuple(entry for entry in declared if entry in missing),
        lifted=tuple(entry for entry in dropped if {*serials_of(pki, entry)} - still_revoked),
        permanent=permanent,
        of_generations={
            each.name: serials
            for each in settings.clients
            if (serials := sorted(_generation_serials(pki, each)))
        },
        absent=tuple(each.name for each in cluster.present if each.is_absent),
        locked_out=tuple(
            each.name for each in settings.clients if _is_locked_out(pki, each, ended)
        ),
        incomplete_cas=tuple(incomplete_cas),
        may_miss_certificates=bool({EXTERNAL, *incomplete_cas} & {*settings.authorities}),
    )


def label(client: str, serials: Sequence[str]) -> str:
    """Return the name of the revocation entry for a client's permanently revoked certificates.

    The name changes whenever more of them are revoked.
    """
    return f"{client}:ended-{len(serials)}"


def warn_of_unknown_generations(plan: ClusterPlan) -> Iterator[Message]:
    """Warn of revoked generations that revoke nothing, although their certificates may be valid."""
    for name, number, is_known in _revoked_generations(plan.previous, plan.cluster):
        if not is_known and plan.pki.revocations.may_miss_certificates:
            advice = Text(
                "if there is one, add its serial number to {etcd_revoked}, or rotate the CA. Then"
                " delete the entry"
            )
            yield Message.warning(
                plan.place,
                Coded(
                    "revoked-generation-unknown",
                    "generation {number} of client {client} is listed as revoked, but the state"
                    " knows no certificate of it, so that entry revokes nothing",
                    number=number,
                    client=name,
                ),
                by_hand(Action.DECIDE, advice),
            )


def _ended_serials(previous: ClusterRecord, cluster: Cluster, client: str) -> list[str]:
    """Return the serial numbers of a client's certificates that have ended or end now, sorted."""
    recorded, issued = previous.pki.revocations, previous.pki.issued_to(client)
    # `pulumi destroy --target` deletes the serial numbers of a client's generations. Those that
    # were revoked must stay so.
    forgotten = {*recorded.of_generations.get(client, ())} - issued.serials
    serials = {*recorded.ended.get(client, ()), *forgotten}
    login = next((each.login for each in cluster.settings.clients if each.name == client), None)
    if login is None or (issued.login, login) == ("certificate", "password"):
        serials |= issued.serials
    elif (issued.login, login) == ("password", "certificate"):
        # Keep the current certificate valid: it cannot log in without a password, and the client
        # needs it until the update ends. Revoke the earlier ones, which may log in by themselves,
        # because release 0.4 revoked none when the login changed.
        serials |= issued.serials - {issued.current}
    return sorted(serials)


def serials_of(pki: PkiRecord, entry: str) -> Sequence[str]:
    """Return the serial numbers behind an entry that the inventory has declared."""
    client, _, number = entry.partition(":")
    if not number:
        return [entry]
    return pki.issued_to(client).generations.get(int(number), ()) if number.isdecimal() else ()


def _is_locked_out(pki: PkiRecord, client: Client, ended: Mapping[str, Sequence[str]]) -> bool:
    revoked = {*ended.get(client.name, ()), *_generation_serials(pki, client)}
    return pki.issued_to(client.name).current in revoked


def _generation_serials(pki: PkiRecord, client: Client) -> set[str]:
    generations = pki.issued_to(client.name).generations
    return {serial for number in client.revoked for serial in generations.get(number, ())}


def _revoked_generations(
    previous: ClusterRecord, cluster: Cluster
) -> Iterator[tuple[str, int, bool]]:
    """Yield client and number of each revoked generation, and whether its serials are known."""
    for client in cluster.settings.clients:
        for number in client.revoked:
            issued = previous.pki.issued_to(client.name)
            yield client.name, number, bool(issued.generations.get(number))


def _incomplete_cas(previous: ClusterRecord, cluster: Cluster) -> list[int]:
    recorded = previous.pki.revocations
    known = {*recorded.ended, *previous.pki.clients}
    existing = sorted(previous.pki.generated_cas)
    # `pulumi destroy --target` deletes the resources of a client without running the program, so
    # the client's serial numbers are lost. Any existing CA may have signed those certificates, so
    # return all CAs.
    if {*previous.declared.get("clients", ())} - known:
        return existing
    # Drop the number of a CA that the update creates. It may reuse the number of a deleted CA, but
    # has signed nothing yet.
    new = {*cluster.settings.authorities} - {*existing}
    return [number for number in recorded.incomplete_cas if number not in new]
