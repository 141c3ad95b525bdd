"""The operations that an update asks for, such as a join, an upgrade or a restore.

`conflicts` looks them up in the table of operations (`shared/operations/table.py`), which says
which operations must wait for others.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import minor_of
from etcd_component.plan.members import moves
from etcd_component.plan.pki import ca_rotation
from etcd_component.plan.types import ClusterPlan, MemberAction, OperationRequest, names_of
from etcd_component.shared.members import version
from etcd_component.shared.operations.operations import DETAILS, Operation, minor_change
from etcd_component.text.words import join_words


def list_requested(plan: ClusterPlan) -> list[OperationRequest]:
    """Return the operations by which the declared cluster differs from the recorded one."""
    previous, cluster = plan.previous, plan.cluster
    requests = []
    if plan.restore:
        requests.append(
            OperationRequest(Operation.RESTORE, Text("{etcd_restore} cannot replace the data"))
        )
    if previous.adoption.has_begun and previous.adoption.is_pending:
        return [*requests, *_adoption_requests(plan), *_access_requests(plan)]
    if cluster.settings.adopt and not previous.adoption.is_finished:
        return [*requests, OperationRequest(Operation.ADOPTION, "the cluster cannot be adopted")]
    if not previous.members:
        return [*requests, OperationRequest(Operation.CREATE, "the cluster cannot be created")]
    return [
        *requests,
        *_member_requests(plan),
        *_version_requests(plan),
        *_setting_requests(plan),
        *_access_requests(plan),
    ]


def only_removes_clients(plan: ClusterPlan) -> bool:
    """Return whether the update revokes removed clients, and has no other operation.

    Such an update is safe even if a member misses it: once the users are deleted, their
    certificates give no access. That does not hold for a client that is declared again, so return
    False then.
    """
    previous, cluster = plan.previous, plan.cluster
    ending = plan.pki.revocations.ending
    if not ending or any(each.name in ending for each in cluster.settings.clients):
        return False
    operations = {each.operation for each in plan.operations}.difference(DETAILS)
    if all(each.changes_only_url_form for each in plan.restarting):
        # Ignore restarts that only change the form of a learner's client URL, because an update
        # that skips an unreachable machine postpones those restarts.
        operations.discard(Operation.RESTART)
    return not (previous.under_way or operations)


def find_reverted(plan: ClusterPlan) -> Iterator[OperationRequest]:
    """Yield a request for each unfinished operation whose edit the inventory has undone.

    Only operations that can block others are considered.
    """
    previous, settings = plan.previous, plan.cluster.settings
    adopted = previous.adoption.found
    denial: str
    if adopted and previous.adoption.is_pending:
        # Until the adoption has changed a node, the ID in `etcd_adopt` may be corrected. So another
        # ID counts as a revert only after that, but a deleted ID always does.
        is_bound = not settings.adopt or previous.adoption.has_begun
        if is_bound and settings.adopt != adopted.cluster_id:
            denial = Text('{etcd_adopt} must stay "{id}"', id=adopted.cluster_id)
            yield OperationRequest(Operation.ADOPTION, denial)
    if number := plan.abandoned_restore:
        denial = Coded(
            "restore-abandoned", "{etcd_restore} must stay, with number: {number},", number=number
        )
        yield OperationRequest(Operation.RESTORE, denial)
    if settings.root_password_generation < previous.access.root_generation:
        denial = Coded(
            "root-generation-lowered",
            "{etcd_root_password_generation} must stay {number}",
            number=previous.access.root_generation,
        )
        yield OperationRequest(Operation.PASSWORD_ROTATION, denial)
    is_tried = (each.name in previous.instances for each in plan.joining)
    if Operation.GROW in previous.under_way and not any(is_tried):
        yield OperationRequest(Operation.GROW, "the new member cannot be taken back")
    running = {minor_of(each) for each in _running_versions(plan)}
    for change in previous.under_way & {Operation.UPGRADE, Operation.DOWNGRADE}:
        if running == {settings.minor}:
            yield OperationRequest(change, Text("{etcd_version} cannot go back"))


def find_further_joins(plan: ClusterPlan) -> Iterator[OperationRequest]:
    """Yield a request for the joins of further instances, while another join is under way."""
    new = [each.name for each in plan.joining if each.name not in plan.previous.instances]
    if Operation.GROW in plan.previous.under_way:
        yield from _request_for(Operation.GROW, new, "cannot join")


def has_reached_version(plan: ClusterPlan) -> bool:
    """Return whether a member is known to run the declared minor version."""
    return plan.cluster.settings.minor in map(minor_of, _running_versions(plan))


def _request_for(operation: Operation, names: list[str], denial: str) -> Iterator[OperationRequest]:
    if names:
        text = Coded(
            "operation-denied",
            "{names} {denial}",
            names=join_words(names),
            denial=denial,
            operation=operation,
        )
        yield OperationRequest(operation, text, tuple(names))


def _adoption_requests(plan: ClusterPlan) -> Iterator[OperationRequest]:
    """Yield the operations during an adoption.

    Take the members from the adoption's record, because the state does not list all of them as
    members yet.
    """
    previous, cluster = plan.previous, plan.cluster
    adopted = previous.adoption.found
    assert adopted is not None
    declared = {each.name: each.node.address for each in cluster.instances}
    moved = [
        each.name
        for each in previous.instances.values()
        if each.is_claimed and each.address != declared.get(each.name, each.address)
    ]
    lost = names_of(plan.lost)
    yield OperationRequest(Operation.ADOPTION, "the cluster cannot be adopted")
    yield from _request_for(
        Operation.GROW, sorted(declared.keys() - adopted.members), "cannot join"
    )
    yield from _request_for(
        Operation.SHRINK, sorted(adopted.members - declared.keys()), "cannot leave"
    )
    yield from _request_for(Operation.MOVE, moved, "cannot get a new address")
    yield from _request_for(Operation.REMOVE_LOST, lost, "cannot be marked lost")
    if adopted.version:
        yield from _request_version_change(adopted.version, cluster.settings.version)


def _member_requests(plan: ClusterPlan) -> Iterator[OperationRequest]:
    moving = names_of(each for each in plan.staying if each.begins_move)
    repaired = names_of(each for each in plan.staying if each.repairs)
    lost = names_of(plan.members_to(MemberAction.REMOVE_LOST))
    if Operation.CREATE not in plan.previous.under_way:
        yield from _request_for(Operation.GROW, names_of(plan.joining), "cannot join")
    yield from _request_for(Operation.SHRINK, names_of(plan.undeclared), "cannot leave")
    yield from _request_for(Operation.MOVE, moving, "cannot get a new address")
    yield from _request_for(Operation.REJOIN, names_of(plan.rejoining), "cannot rejoin")
    yield from _request_for(Operation.REPAIR, repaired, "cannot be repaired")
    yield from _request_for(Operation.REMOVE_LOST, lost, "cannot be removed")


def _running_versions(plan: ClusterPlan) -> list[str]:
    rollouts = (plan.previous.instance(each.name).rollout for each in plan.present)
    return [rollout.version for rollout in rollouts if rollout and rollout.version]


def _version_requests(plan: ClusterPlan) -> Iterator[OperationRequest]:
    wanted = plan.cluster.settings.version
    behind = [each for each in _running_versions(plan) if version.is_change(each, wanted)]
    if behind:
        # Yield no request for a change that skips a minor version, because another check refuses
        # that change.
        if not version.skip_objection(minor_of(behind[0]), minor_of(wanted)):
            yield from _request_version_change(behind[0], wanted)
    elif release := plan.previous.release:
        yield from _request_version_change(release.version, wanted)


def _request_version_change(running: str, wanted: str) -> Iterator[OperationRequest]:
    denial = Text("{etcd_version} cannot change from {running}", running=running)
    if version.is_change(running, wanted):
        yield OperationRequest(minor_change(running, wanted), denial)
    elif running != wanted:
        yield OperationRequest(Operation.PATCH_RELEASE, denial)


def _setting_requests(plan: ClusterPlan) -> Iterator[OperationRequest]:
    previous, cluster = plan.previous, plan.cluster
    yield from _request_for(Operation.RESTART, names_of(plan.restarting), "cannot restart")
    if any(each.raises_quota for each in plan.present):
        yield OperationRequest(Operation.RAISE_QUOTA, Text("{etcd_quota} cannot be raised"))
    # Yield no request for an edit that skips steps of the CA rotation, because `ca_rotation`
    # refuses that edit and names all the steps.
    if plan.pki.rotation.takes_step and not ca_rotation.skips_steps(plan):
        yield OperationRequest(Operation.CA_ROTATION, "the CA cannot be rotated")
    if plan.access.cert_logins.turns_on:
        yield OperationRequest(
            Operation.CERT_LOGINS, Text("{etcd_cert_logins} cannot be turned on")
        )
    if moves.changes_peer_port(previous, cluster):
        yield OperationRequest(Operation.PORT_CHANGE, Text("{etcd_peer_port} cannot change"))


def _access_requests(plan: ClusterPlan) -> Iterator[OperationRequest]:
    if plan.access.cert_logins.turns_off:
        yield OperationRequest(
            Operation.END_CERT_LOGINS, Text("{etcd_cert_logins} cannot be turned off")
        )
    unfit = plan.access.cert_logins.unfit_cas
    if unfit and not ca_rotation.skips_steps(plan):
        yield OperationRequest(Operation.ORDINARY_CA, f"CA {unfit[0]} cannot be trusted")
    if plan.previous.members:
        if plan.access.root.changes:
            yield OperationRequest(Operation.PASSWORD_ROTATION, "root's password cannot change")
        removed = [*map(str, plan.access.dropped)]
        yield from _request_for(Operation.REMOVE_ACCESS, removed, "cannot be removed")
