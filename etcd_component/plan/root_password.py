"""A generation of root's password that cannot follow on the last one. Pure."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster
from etcd_component.plan import adoption
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord


def unknown_password(plan: ClusterPlan) -> Iterator[Problem]:
    """Refuse an update that would not know root's current password."""
    previous, cluster = plan.previous, plan.cluster
    if adoption.is_undecided(previous, cluster):
        return  # No node has used what a refused update has recorded.
    number = cluster.settings.root_password_generation
    if previous.is_formed and max(number - 1, 1) not in previous.access.root_passwords:
        yield unknown_former(cluster)
    current = recorded(previous, cluster)
    if current and (problem := unannounced_change(cluster, current)):
        yield problem


def is_repeated(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether the configured password is known to be that of the generation before."""
    given, number = cluster.settings.root_password, cluster.settings.root_password_generation
    return number > 1 and given == recorded(previous, cluster, number - 1)


def recorded(previous: ClusterRecord, cluster: Cluster, generation: int = 0) -> str:
    """The password in the state for a generation, else the configured one; empty if unknown."""
    generation = generation or cluster.settings.root_password_generation
    return previous.access.root_passwords.get(generation, "")


def unknown_former(cluster: Cluster) -> Problem:
    """The error where root never had the password of the generation before."""
    number = cluster.settings.root_password_generation
    return Problem(
        f"cluster {cluster.name}",
        f"root never had a password of generation {number - 1}, so no login could set that of"
        f" generation {number}",
        by_hand(
            Action.OTHER,
            Text(
                "set {etcd_root_password_generation} to its value in the last successful `pulumi"
                " up`, run `pulumi up`, and raise it by one"
            ),
        ),
    )


def unchanged(cluster: Cluster, *, is_recorded: bool) -> Problem:
    """The warning where a generation has the password of the one before.

    One that `is_recorded` keeps its password, so only the next generation can have another.
    """
    number = cluster.settings.root_password_generation
    fix = Text("change {etcd_root_password}, or delete it to have one generated")
    if is_recorded:
        fix += Text(", and raise {etcd_root_password_generation} to {next}", next=number + 1)
    return Problem(
        f"cluster {cluster.name}",
        Text(
            "{etcd_root_password_generation} {number} has the same password as {former}, so root's"
            " password stays as it is",
            number=number,
            former=number - 1,
        ),
        by_hand(Action.OTHER, fix),
        is_warning=True,
    )


def unannounced_change(cluster: Cluster, current: str) -> Problem | None:
    """The error where the configured password is not `current`, that of its generation."""
    settings, number = cluster.settings, cluster.settings.root_password_generation
    if settings.root_password not in (None, current):
        return Problem(
            f"cluster {cluster.name}",
            Text("{etcd_root_password} changed without a new generation"),
            by_hand(
                Action.OTHER,
                Text(
                    "raise {etcd_root_password_generation} to {number} in the same edit: the"
                    " password before is needed to log in, and is kept under its generation",
                    number=number + 1,
                ),
            ),
        )
    return None
