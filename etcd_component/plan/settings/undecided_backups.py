"""The warning for a cluster that has no backups, and has not declined them."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.plan.types import ClusterPlan


def warn_if_unset(plan: ClusterPlan) -> Iterator[Message]:
    """Ask an existing or adopted cluster without backups for `true` or `false`."""
    settings = plan.cluster.settings
    if settings.backup_is_default and not settings.backup:
        remedy = Remedy(
            "set {backup} to true, or to false if something else takes them",
            backup=Edit("etcd_backup", EditKind.SET),
        )
        yield Message.warning(
            plan.place, Coded("backups-undecided", "no backups are taken"), remedy
        )
