"""Authentication that is turned on, kept certificates that are replaced, and Pigsty's paths."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.model import EXTERNAL, ROOT, Cluster
from etcd_component.model.words import join_words
from etcd_component.state.records.cluster import ClusterRecord


def changes(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """A sentence for each such change to an existing cluster."""
    settings = cluster.settings
    if settings.requires_login and previous.adoption.is_auth_off:
        users = join_words([ROOT, *(user.name for user in cluster.all_users)])
        yield (
            Text(
                "authentication is turned on for good ({etcd_auth}), which CUTS OFF every client"
                " that does not log in as one of the users {users}, or as an unmanaged one",
                users=users,
            )
        )
    kept = previous.pki.kept_certificates
    if kept and not settings.keeps_certificates:
        cut_off = f" by CA {settings.signer}, which CUTS OFF every client that does not trust it"
        yield (
            f"the kept certificates of {join_words(kept)} are replaced for good with ones issued"
            + (Text(" with {etcd_ca_key}") if settings.signer == EXTERNAL else cut_off)
        )
    had = any(previous.of(each.name).has_pigsty_paths for each in cluster.present)
    if had != bool(settings.pigsty_paths):
        action = "no longer kept" if had else "kept"
        yield Text(
            "Pigsty's files in /etc/etcd are {action} up to date ({etcd_pigsty_paths})",
            action=action,
        )
