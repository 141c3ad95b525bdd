"""Which certificates of clients are revoked after an update. Pure.

A certificate names its user, and a new declaration or a restore brings that user back. So the
removal of a client, or a change of its login, ends its certificates: they stay revoked for good.
"""

from collections.abc import Iterator, Sequence

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import EXTERNAL, Client, Cluster, resource_names
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.pki import Revocations


def planned(previous: ClusterRecord, cluster: Cluster) -> Revocations:
    """The recorded revocations, and those that this update adds."""
    recorded = previous.pki.revocations
    names = sorted({*recorded.ended, *previous.pki.clients})
    by_client = {name: serials for name in names if (serials := ended(previous, cluster, name))}
    labels = [
        *(f"{name}:{number}" for name, number, known in _generations(previous, cluster) if known),
        *cluster.settings.revoked,
        *(label(name, serials) for name, serials in by_client.items()),
    ]
    return Revocations(by_client, labels, _incomplete_cas(previous, cluster))


def ended(previous: ClusterRecord, cluster: Cluster, client: str) -> list[str]:
    """The serial numbers of a client's certificates that have ended or end now, sorted."""
    serials = {*previous.pki.revocations.ended.get(client, ())}
    issued = previous.pki.issued(client)
    login = next((each.login for each in cluster.settings.clients if each.name == client), None)
    if login is None or (issued.login, login) == ("certificate", "password"):
        serials |= issued.serials
    elif (issued.login, login) == ("password", "certificate"):
        # The current certificate is no login, and the client needs it until the update ends. An
        # earlier one may be a login, because release 0.4 revoked none when the login changed.
        serials |= issued.serials - {issued.current}
    return sorted(serials)


def label(client: str, serials: Sequence[str]) -> str:
    """The entry for a client's ended certificates. Their count tells each end from the last."""
    return f"{client}:ended-{len(serials)}"


def key_name(previous: ClusterRecord, cluster: Cluster, client: Client) -> str:
    """The name of a client's private key. Another name makes a new key and a new certificate.

    It changes with the login, because a key that was harmless without its password must not become
    a login. It also changes when certificates end: if an interrupted removal is undone, the state
    still has the revoked certificate and its key.
    """
    serials, user = ended(previous, cluster, client.name), client.user.name
    owner = resource_names.client(cluster.name, label(user, serials) if serials else user)
    generations = client.cert_generation, cluster.settings.cert_generation
    return resource_names.certificate_key(owner, *generations)


def pending(previous: ClusterRecord, cluster: Cluster) -> tuple[list[str], list[str]]:
    """What some member does not refuse yet: clients whose certificates end, and other entries."""
    wanted, lists = planned(previous, cluster), _installed(previous, cluster)
    missing = [each for each in wanted.labels if any(each not in entries for entries in lists)]
    clients = {label(name, serials): name for name, serials in wanted.ended.items()}
    ending = [clients[each] for each in missing if each in clients]
    return ending, [each for each in missing if each not in clients]


def lifted(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """The installed entries whose certificates the members accept again."""
    wanted = planned(previous, cluster)
    staying = {*cluster.settings.revoked}.union(*wanted.ended.values())

    def serials(entry: str) -> Sequence[str]:
        client, _, number = entry.partition(":")
        if not number:
            return [entry]
        generations = previous.pki.issued(client).generations
        return generations.get(int(number), ()) if number.isdecimal() else ()

    dropped = {each for entries in _installed(previous, cluster) for each in entries}
    return sorted(each for each in dropped - {*wanted.labels} if {*serials(each)} - staying)


def may_miss_certificates(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether a trusted CA may have signed client certificates that the state does not know."""
    return bool({EXTERNAL, *_incomplete_cas(previous, cluster)} & {*cluster.settings.authorities})


def unknown_generations(plan: ClusterPlan) -> Iterator[Problem]:
    """Warn of revoked generations that revoke nothing, although their certificates may be valid."""
    for name, number, is_known in _generations(plan.previous, plan.cluster):
        if not is_known and may_miss_certificates(plan.previous, plan.cluster):
            advice = Text(
                "If there is one, add its serial number to {etcd_revoked}, or rotate the CA. Then"
                " delete the entry"
            )
            yield Problem(
                plan.place,
                f"generation {number} of client {name} is listed as revoked, but the state knows"
                " no certificate of it, so that entry revokes nothing",
                by_hand(Action.DECIDE, advice),
                is_warning=True,
                separator=". ",
            )


def _generations(previous: ClusterRecord, cluster: Cluster) -> Iterator[tuple[str, int, bool]]:
    """Client and number of each revoked generation, and whether the state has its serials."""
    for client in cluster.settings.clients:
        for number in client.revoked:
            issued = previous.pki.issued(client.name)
            yield client.name, number, bool(issued.generations.get(number))


def _installed(previous: ClusterRecord, cluster: Cluster) -> list[Sequence[str]]:
    lists = (previous.of(each.name).revoked for each in cluster.present)
    return [entries for entries in lists if entries is not None]


def _incomplete_cas(previous: ClusterRecord, cluster: Cluster) -> list[int]:
    recorded = previous.pki.revocations
    known = {*recorded.ended, *previous.pki.clients}
    existing = sorted(previous.pki.generated_cas)
    # `pulumi destroy --target` deletes the resources of a client without running the program.
    if {*previous.declared.get("clients", ())} - known:
        return existing
    # A new CA may have the number of a deleted one.
    new = {*cluster.settings.authorities} - {*existing}
    return [number for number in recorded.incomplete_cas if number not in new]
