"""The plan for root's password, and the refusal of a change that cannot work."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster
from etcd_component.plan.access.types import RootPasswordPlan
from etcd_component.plan.adoption import adopted_cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord

_GENERATION = "etcd_root_password_generation"


def build_plan(previous: ClusterRecord, cluster: Cluster) -> RootPasswordPlan:
    """Compare the declared generation and password with those in the state."""
    given, number = cluster.settings.root_password, cluster.settings.root_password_generation
    passwords = previous.access.root_passwords
    # An interrupted update may have recorded the new password without setting it in etcd, so an
    # unfinished rotation also counts as unset.
    is_unset = number not in passwords or Operation.PASSWORD_ROTATION in previous.under_way
    is_repeated = given == passwords.get(number - 1, "")
    is_edited = bool(given) and recorded(previous, cluster) not in {"", given}
    return RootPasswordPlan(
        changes=number > 1 and is_unset and not is_repeated,
        is_first=not previous.owner,
        is_recorded=number in passwords,
        is_corrected=is_edited and adopted_cluster.is_undecided(previous, cluster),
        releases_next=number + 1 in previous.access.protected_generations,
    )


def refuse_unknown_password(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse an update that would not know root's current password."""
    previous, cluster = plan.previous, plan.cluster
    if adopted_cluster.is_undecided(previous, cluster):
        # The adoption has not changed any node yet. A password that a refused update left in the
        # state was therefore never used, and may be changed freely.
        return
    number = cluster.settings.root_password_generation
    if previous.is_formed and max(number - 1, 1) not in previous.access.root_passwords:
        yield unknown_former_problem(cluster)
    current = recorded(previous, cluster)
    if current and (problem := check_against_current(cluster, current)):
        yield problem


def recorded(previous: ClusterRecord, cluster: Cluster) -> str:
    """Return the state's password of the declared generation. It is empty if unknown."""
    return previous.access.root_passwords.get(cluster.settings.root_password_generation, "")


def unknown_former_problem(cluster: Cluster) -> Message:
    """Return the refusal for a cluster whose root never had the previous generation's password."""
    number = cluster.settings.root_password_generation
    return Message.refusal(
        f"cluster {cluster.name}",
        Coded(
            "root-generation-skipped",
            "root never had a password of generation {former}, so no login could set that of"
            " generation {number}",
            former=number - 1,
            number=number,
        ),
        Remedy(
            "set {back} to its value in the last successful `pulumi up`, run {up}, and raise it by"
            " one",
            back=Edit(_GENERATION, EditKind.REVERT),
            up=UP,
            raised=Edit(_GENERATION, EditKind.RAISE),
        ),
    )


def unchanged_warning(cluster: Cluster, *, is_recorded: bool) -> Message:
    """Return the warning that a generation has the same password as the previous one.

    If the state has the generation already (`is_recorded`), its password is fixed, so the advice is
    to raise the generation again.
    """
    number = cluster.settings.root_password_generation
    fix = Text("change {etcd_root_password}, or delete it to have one generated")
    if is_recorded:
        fix += Text(", and raise {etcd_root_password_generation} to {next}", next=number + 1)
    return Message.warning(
        f"cluster {cluster.name}",
        Coded(
            "root-password-unchanged",
            "{etcd_root_password_generation} {number} has the same password as {former}, so root's"
            " password stays as it is",
            number=number,
            former=number - 1,
        ),
        by_hand(Action.OTHER, fix),
    )


def check_against_current(cluster: Cluster, current: str) -> Message | None:
    """Return a refusal if the configured password differs from its generation's `current` one."""
    settings, number = cluster.settings, cluster.settings.root_password_generation
    if settings.root_password not in (None, current):
        return Message.refusal(
            f"cluster {cluster.name}",
            Coded(
                "root-password-without-generation",
                "{etcd_root_password} changed without a new generation",
            ),
            Remedy(
                "raise {etcd_root_password_generation} to {number} in the same edit: the"
                " password before is needed to log in, and is kept under its generation",
                number=number + 1,
                edit=Edit(_GENERATION, number + 1),
            ),
        )
    return None
