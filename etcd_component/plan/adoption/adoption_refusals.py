"""Refusals of edits before and after an adoption. `conflicts` refuses those during it."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import releases
from etcd_component.model.adoption import Adoption
from etcd_component.plan.adoption import adopted_cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.text.words import join_words


def refuse_from_state(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse the edits that the state alone rules out, without observing the nodes."""
    previous = plan.previous
    recorded = previous.adoption.found
    if recorded and previous.adoption.is_finished:
        yield from _refuse_after_adoption(plan, recorded)
        return
    if plan.cluster.settings.adopt and not recorded:
        yield from _refuse_own_cluster(plan)
    if adopted_cluster.is_undecided(previous, plan.cluster):
        yield from _refuse_lost_members(plan)


def _refuse_own_cluster(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse to adopt a cluster that this stack has created, or has begun to create."""
    if plan.previous.members or plan.unfinished_destroy:
        yield Message.refusal(
            plan.place,
            Coded(
                "adoption-of-own-cluster",
                "{etcd_adopt} is set, but this stack has created the cluster and manages it"
                " already",
            ),
            Remedy(
                "delete {edit}; to adopt another cluster, use another stack",
                edit=Edit("etcd_adopt", EditKind.DELETE),
            ),
        )
    elif claimed := [
        each.name for each in plan.cluster.present if plan.previous.instance(each.name).claim
    ]:
        yield Message.refusal(
            plan.place,
            Coded(
                "adoption-after-installation",
                "{etcd_adopt} is set, but an earlier update has installed {claimed} for a new"
                " cluster",
                claimed=join_words(claimed),
            ),
            Remedy(
                "delete {edit} to create that cluster; to adopt one, use another stack",
                edit=Edit("etcd_adopt", EditKind.DELETE),
            ),
        )


def _refuse_lost_members(plan: ClusterPlan) -> Iterator[Message]:
    lost = [each.name for each in plan.cluster.instances if each.lost]
    if (
        lost
        and (decision := table.decide_during(Operation.ADOPTION, Operation.REMOVE_LOST)).is_refused
    ):
        yield Message.refusal(
            plan.place,
            Coded(
                "adoption-with-lost-members",
                "only running members can be adopted, but {etcd_lost} is set for {names}",
                names=join_words(lost),
            ),
            decision.append_rule(
                by_hand(
                    Action.OTHER,
                    Text(
                        "remove lost members with `etcdctl member remove`, and delete their {lines}"
                    ),
                )
            ),
        )


def _refuse_after_adoption(plan: ClusterPlan, recorded: Adoption) -> Iterator[Message]:
    settings = plan.cluster.settings
    if settings.adopt not in (None, recorded.cluster_id):
        yield Message.refusal(
            plan.place,
            Coded(
                "adoption-of-second-cluster",
                "{etcd_adopt} is {adopt}, but this stack has adopted {cluster_id}",
                adopt=settings.adopt,
                cluster_id=recorded.cluster_id,
            ),
            Remedy(
                "delete {edit}; to adopt another cluster, use another stack",
                edit=Edit("etcd_adopt", EditKind.DELETE),
            ),
        )
    new = [
        each.name for each in plan.cluster.present if not plan.previous.instance(each.name).binary
    ]
    if new and settings.install in {"archive", "upload"} and not settings.archive_sha256:
        yield Message.refusal(
            plan.place,
            Coded(
                "archive-checksum-unknown",
                "the checksum of etcd {version} is unknown, so it cannot be installed for {names}",
                version=settings.version,
                names=join_words(new),
            ),
            releases.missing_checksums_remedy(settings.version),
        )
