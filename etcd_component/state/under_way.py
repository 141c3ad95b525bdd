"""The operations that updates have begun and not finished, as far as the state shows them. Pure.

A defragmentation and a hand-back leave no trace in the state; only the nodes know of them.
"""

from collections.abc import Iterator, Mapping

from etcd_component.etcd_api.versions import minor_of, numbers
from etcd_component.model import resource_names, resource_types
from etcd_component.shared.operations.operations import Operation
from etcd_component.state import adoption, release_0_1, root_password
from etcd_component.state.applied import Applied
from etcd_component.state.last_update import LastUpdate

_Members = Mapping[str, Applied]
"""The members that are not lost, by name."""


def operations(
    previous: LastUpdate, cluster: str, applied: Mapping[str, Applied], *, is_restoring: bool
) -> frozenset[Operation]:
    """What is under way in a cluster whose instances have `applied`."""
    if release_0_1.is_pending(previous, cluster):
        return frozenset()  # A converted state has only placeholders for the steps.
    # These lack, or have deleted, the steps from which the others are read.
    if adoption.is_pending(previous, cluster):
        return frozenset({Operation.ADOPTION} if adoption.has_begun(previous, cluster) else ())
    if previous.is_partly_destroyed(cluster):
        return frozenset({Operation.DESTROY})
    found = {Operation.RESTORE} if is_restoring else set()
    if not previous.is_stashed(resource_names.record(cluster, "certified")):
        return frozenset({Operation.CREATE, *found} if previous.installed(cluster) else found)

    members = {name: applied[name] for name in previous.present(cluster)}
    found |= {*_of_counters(members), *_of_version(previous, members)}
    if _changes_trust(previous, cluster, members):
        found.add(Operation.CA_ROTATION)
    # Each of the above changes the rollout too.
    if not found and any(each.rollout and not each.is_rolled_out for each in members.values()):
        found.add(Operation.RESTART)
    if root_password.is_changing(previous, cluster):
        found.add(Operation.PASSWORD_ROTATION)
    return frozenset({*found, *_of_membership(previous, cluster)})


def _of_membership(previous: LastUpdate, cluster: str) -> Iterator[Operation]:
    """A leaving instance loses its steps, just as a joining one lacks them. Their place differs.

    The engine lists what an update no longer registered after all that it did register, of which
    the safeguard is the last. If the order is unknown, a member that has left passes for a joining
    one, and an update that does not declare it takes that join back.
    """
    order = previous.order
    safeguard = previous.exported.get((resource_types.SAFEGUARD, resource_names.safeguard(cluster)))
    last = safeguard["urn"] if safeguard else ""
    left_out = set(order[order.index(last) :]) if last in order else set()
    for instance in previous.installed(cluster):
        if previous.exported[resource_types.INSTANCE, instance.name]["urn"] not in left_out:
            if not instance.joined:
                yield Operation.GROW
        elif previous.step(instance.name, "rollout") is None:
            yield Operation.SHRINK


def _of_counters(members: _Members) -> Iterator[Operation]:
    """The claim is the first step that gets a new number, and the rollout is the last."""
    for each in members.values():
        if each.move.count != each.move.announced:
            yield Operation.MOVE
        if each.claim and each.claim.counters.rejoin > each.joined_with.rejoin:
            yield Operation.REJOIN
        if (
            each.claim
            and each.rollout
            and each.claim.counters.repair > each.rollout.counters.repair
        ):
            yield Operation.REPAIR


def _of_version(previous: LastUpdate, members: _Members) -> Iterator[Operation]:
    """A version that is only wanted is no change yet: the nodes may have refused it."""
    steps = (step for each in members.values() for step in (each.binary, each.rollout))
    minors = {minor_of(step.version) for step in steps if step and step.version}
    if len(minors) > 1:
        wanted = {minor_of(_desired(previous, name).get("version", "")) for name in members}
        is_upgrade = max(minors, key=numbers) in wanted
        yield Operation.UPGRADE if is_upgrade else Operation.DOWNGRADE


def _changes_trust(previous: LastUpdate, cluster: str, members: _Members) -> bool:
    """Whether a member lacks the CAs, or the certificate of the CA, that it is to get."""
    bundle = previous.text_output(resource_types.PKI, cluster, "bundle")
    has_several = bundle.count("-----BEGIN") > 1
    for name, each in members.items():
        if not (bundle and each.pki):
            continue
        if each.pki.get("ca.crt", "").strip() != bundle.strip():
            return True
        issued = previous.text_output(resource_types.CERTIFICATE, name, "certPem").strip()
        if has_several and issued and each.pki.get("server.crt", issued).strip() != issued:
            return True
    return False


def _desired(previous: LastUpdate, instance: str) -> Mapping[str, str]:
    return previous.output(resource_types.INSTANCE, instance, "desired") or {}
