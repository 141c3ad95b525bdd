"""The summary after an update, built from the results of the commands that it ran on nodes.

Nothing here performs I/O.
"""

from collections.abc import Iterable, Iterator, Mapping

from etcd_component.model import Cluster, resource_names
from etcd_component.plan.types import ClusterPlan, MemberAction, Mode, names_of
from etcd_component.shared.protocol.result import Result
from etcd_component.state import run_results
from etcd_component.text.words import join_words

_Results = Mapping[str, Result]
"""The results of one step, by instance name."""
_NOSPACE_ENDED = "the alarm NOSPACE has ended, and the cluster accepts writes again"


def build(
    plan: ClusterPlan,
    outputs: Mapping[str, str | None],
    *,
    is_over: bool = False,
    is_whole: bool = True,
    deletes: bool = True,
) -> str:
    """Summarize an update of one cluster; empty if no member changes and nothing is removed.

    `outputs` holds the outputs of the cluster's Commands after the update, by logical name. Pulumi
    deletes resources after the program has ended, and `is_over` puts those deletions in the past
    tense. `is_whole` is false for a partial update, as with `--target`, which may have skipped the
    certificates and the deletions. `deletes` is false if the deletions were prevented, and the
    summary then omits them.
    """
    previous, cluster = plan.previous, plan.cluster
    ran = run_results.read(previous, cluster, outputs)
    parts = [
        *_describe_new_ca(plan, ran.rollouts),
        *(_describe_renewals(plan) if is_whole else ()),
        *_describe_restore(plan, ran.restores),
        *_describe_lost(plan, outputs),
        *_describe_joins(plan, ran.joins, ran.rollouts),
        *_describe_resumed_joins(plan, ran.joins),
        *_describe_restarts(cluster, ran.rollouts),
        *([_NOSPACE_ENDED] if ran.has_ended_nospace else ()),
        *(_describe_removals(plan, is_over=is_over, is_whole=is_whole) if deletes else ()),
    ]
    return f"Done in cluster {cluster.name}: {'; '.join(parts)}." if parts else ""


def _describe_lost(plan: ClusterPlan, outputs: Mapping[str, str | None]) -> Iterator[str]:
    lost = names_of(plan.members_to(MemberAction.REMOVE_LOST))
    if names := [name for name in lost if outputs.get(resource_names.of_step(name, "lost"))]:
        yield f"{join_words(names)} {'were' if names[1:] else 'was'} removed as lost"


def _describe_removals(plan: ClusterPlan, *, is_over: bool, is_whole: bool) -> Iterator[str]:
    previous, cluster = plan.previous, plan.cluster
    # Pulumi also skips a targeted deletion if a resource that is left out depends on it.
    when = "at the end" if is_whole else "at the end, unless --target or --exclude skips that"
    declared = {instance.name for instance in cluster.instances}
    # Skip a recorded member whose address is now declared under another `etcd_seq`. Its machine did
    # not hold the recorded member, so no member leaves.
    used = {instance.node.address for instance in cluster.instances}
    undeclared = [
        each
        for each in previous.installed
        if each.name not in declared and each.address not in used
    ]
    if gone := [each.name for each in undeclared if not each.stays_member]:
        later = f"{'leave' if gone[1:] else 'leaves'} {when}"
        yield f"{join_words(gone)} {'left' if is_over else later}"
    if kept := [each.name for each in undeclared if each.stays_member]:
        yield f"{join_words(kept)} did not leave (retain_on_delete)"
    # Skip the roles that a credential rotation keeps valid. The code that writes the clients' files
    # reports whether it has removed them.
    held = plan.delivery.hold.roles
    if logins := [str(e) for e in plan.access.removed if e.kind == "user" or e.name not in held]:
        was, will = ("were", "are") if logins[1:] else ("was", "is")
        yield join_words(logins) + (f" {was} removed" if is_over else f" {will} removed {when}")


def _describe_new_ca(plan: ClusterPlan, rollouts: _Results) -> Iterator[str]:
    is_rolled_out = all(each.name in rollouts for each in plan.present)
    if is_rolled_out and plan.pki.replaces_expired_ca:
        yield "all members run with a valid CA"


def _describe_renewals(plan: ClusterPlan) -> Iterator[str]:
    certificates = plan.pki.certificates
    if plan.pki.trust.renewed:
        yield "renewed the CA"
    holders = certificates.by_holder(names_of(plan.present))
    if renewed := [name for name, each in holders.items() if each.reissue]:
        is_all = renewed == [*holders] and not certificates.adopted
        yield "renewed " + (
            "all certificates" if is_all else f"the certificates of {join_words(renewed)}"
        )


def _describe_restore(plan: ClusterPlan, switches: Iterable[tuple[str, Result]]) -> Iterator[str]:
    """Describe what the pending restore has done, in this update and in interrupted ones."""
    if not plan.restore:
        return
    wanted = plan.restore.wanted
    runs = [(name, result) for name, result in switches if result.number == wanted.number]
    if sources := [result.serves for _, result in runs if result.serves]:
        yield f"restored {sources[0]}"
        if keepers := sorted({name for name, result in runs if result.kept_data}):
            copy = f"member.before-restore-{wanted.number}"
            yield f"{join_words(keepers)} kept the former data as {copy}"


def _describe_joins(plan: ClusterPlan, members: _Results, rollouts: _Results) -> Iterator[str]:
    if plan.mode is Mode.ADOPT:
        if adopted := [name for name in members if name not in plan.previous.members]:
            yield f"{join_words(adopted)} {'were' if adopted[1:] else 'was'} taken over"
        return
    joined = [name for name, result in members.items() if result.member == "joined"]
    # A member of a new cluster reports "waiting" until enough others have started. If it also has a
    # result of the rolling restart (`rollouts`), it has joined since, because that step runs only
    # on members.
    founded = [
        name
        for name, result in members.items()
        if result.member == "running" or (result.member == "waiting" and name in rollouts)
    ]
    if founded and plan.unfinished_destroy:
        yield f"an unfinished destroy was taken back for {join_words(founded)}"
    elif founded and not plan.previous.is_formed:
        yield f"{join_words(founded)} formed a new cluster"
    if joined:
        yield f"{join_words(joined)} joined"


def _describe_resumed_joins(plan: ClusterPlan, joins: _Results) -> Iterator[str]:
    """Name the role of each member that was added before, and has now finished joining."""
    if plan.mode is Mode.ADOPT or plan.unfinished_destroy or not plan.previous.is_formed:
        return  # `_describe_joins` reports these members.
    for name, result in joins.items():
        if result.member != "running":
            continue
        role = "learner" if result.learner else "voter"
        if name in names_of(plan.joining):
            yield f"{name} finished joining as a {role}"
        elif plan.previous.instance(name).is_learner and not result.learner:
            yield f"{name} became a voter"
        elif name in names_of(plan.rejoining):
            # The member may have rejoined in an interrupted update, or have kept sound data.
            yield f"{name} runs as a {role}"


def _describe_restarts(cluster: Cluster, rollouts: _Results) -> Iterator[str]:
    if names := [name for name, each in rollouts.items() if each.restarted or each.new_leader]:
        yield f"{join_words(names)} restarted"
    if any(result.all_run_version for result in rollouts.values()):
        yield f"all members run etcd {cluster.settings.version}"
