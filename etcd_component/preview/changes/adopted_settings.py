"""Sentences on changes to what an adopted cluster has kept from before its adoption.

These are disabled authentication, its former certificates, and Pigsty's files.
"""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.model import EXTERNAL, ROOT
from etcd_component.plan.settings.types import Switch
from etcd_component.plan.types import ClusterPlan
from etcd_component.text.words import join_words


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Yield a sentence for each change to authentication, kept certificates or Pigsty's files."""
    settings = plan.cluster.settings
    if plan.access.turns_on_auth:
        users = join_words([ROOT, *(user.name for user in plan.cluster.all_users)])
        yield (
            Text(
                "authentication is turned on for good ({etcd_auth}), which CUTS OFF every client"
                " that does not log in as one of the users {users}, or as an unmanaged one",
                users=users,
            )
        )
    kept = plan.pki.certificates.adopted
    if kept and not settings.keeps_certificates:
        cut_off = f" by CA {settings.signer}, which CUTS OFF every client that does not trust it"
        yield (
            f"the kept certificates of {join_words(kept)} are replaced for good with ones issued"
            + (Text(" with {etcd_ca_key}") if settings.signer == EXTERNAL else cut_off)
        )
    if switch := plan.settings.pigsty_paths:
        action = "no longer kept" if switch is Switch.OFF else "kept"
        yield Text(
            "Pigsty's files in /etc/etcd are {action} up to date ({etcd_pigsty_paths})",
            action=action,
        )
