"""Detect the operations that updates have begun and not finished, as far as the state shows them.

A defragmentation and a hand-back (the return of an adopted cluster to the tool that managed it
before) leave no trace in the state; only the nodes know of them.
"""

from collections.abc import Iterator, Mapping

from etcd_component.etcd_api.versions import minor_of, numbers
from etcd_component.model import resource_names, resource_types
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.pki import PkiRecord

_Members = Mapping[str, InstanceRecord]
"""The members that are not lost, by name."""


def operations(
    state: LastUpdate, record: ClusterRecord, *, is_destroying: bool
) -> frozenset[Operation]:
    """Return the unfinished operations of a cluster, given the rest of its record."""
    found = {Operation.DESTROY} if is_destroying else set()
    if record.adoption.is_pending and record.adoption.has_begun:
        found.add(Operation.ADOPTION)
    # Stop here during a destroy, a pending adoption or a migration. The state then lacks the steps
    # from which the other operations are detected.
    if is_destroying or record.adoption.is_pending or record.is_migrating:
        return frozenset(found)
    if record.restoring:
        found.add(Operation.RESTORE)
    if not record.pki.is_certified:
        return frozenset({Operation.CREATE, *found} if record.installed else found)

    members = {name: record.instance(name) for name in record.present}
    found |= {*_counter_changes(members), *_version_changes(members)}
    if _changes_trust(record.pki, members):
        found.add(Operation.CA_ROTATION)
    # Each operation above also leaves rollouts (the members' restart steps) outstanding. So report
    # a plain restart only if no other operation was found.
    if not found and any(each.rollout and not each.is_rolled_out for each in members.values()):
        found.add(Operation.RESTART)
    if record.access.is_root_changing:
        found.add(Operation.PASSWORD_ROTATION)
    return frozenset({*found, *_membership_changes(state, record)})


def _membership_changes(state: LastUpdate, record: ClusterRecord) -> Iterator[Operation]:
    """Yield GROW for each instance that is joining, and SHRINK for each that is leaving.

    Both kinds of instance lack some of their steps, so only the position in the state tells them
    apart. The engine first lists the resources that the last update registered, which end with the
    cluster's Stash `ready`. An instance after that Stash was not registered, and so is leaving.

    If the order is unknown, a member that has left is taken for a joining member. An update that
    does not declare the member then undoes that join.
    """
    last = state.position(resource_types.STASH, resource_names.record(record.name, "ready"))
    if last is None:  # Release 0.2 had no such Stash.
        last = state.position(resource_types.SAFEGUARD, resource_names.safeguard(record.name))
    for instance in record.installed:
        own = state.position(resource_types.INSTANCE, instance.name)
        if own is None or last is None or own < last:
            if not instance.is_member:
                yield Operation.GROW
        elif instance.rollout is None:
            yield Operation.SHRINK


def _counter_changes(members: _Members) -> Iterator[Operation]:
    """Yield the unfinished moves, rejoins and repairs, by comparing the steps' counters.

    Each of these operations has a counter. The step that claims the node gets a new value first, so
    an operation is unfinished while a later step still has the previous value.
    """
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


def _version_changes(members: _Members) -> Iterator[Operation]:
    """Yield UPGRADE or DOWNGRADE if the members' steps have applied different minor versions.

    A version that is only declared does not count yet, because the nodes may have refused it.
    """
    steps = (step for each in members.values() for step in (each.binary, each.rollout))
    minors = {minor_of(step.version) for step in steps if step and step.version}
    if len(minors) > 1:
        wanted = {minor_of(each.declared.version) for each in members.values() if each.declared}
        is_upgrade = max(minors, key=numbers) in wanted
        yield Operation.UPGRADE if is_upgrade else Operation.DOWNGRADE


def _changes_trust(pki: PkiRecord, members: _Members) -> bool:
    """Return whether a member still lacks the new CA bundle, or its certificate from a new CA."""
    bundle = pki.bundle
    has_several = bundle.count("-----BEGIN") > 1
    for name, each in members.items():
        if not (bundle and each.pki):
            continue
        if each.pki.get("ca.crt", "").strip() != bundle.strip():
            return True
        issued = pki.certificate(name).pem.strip()
        if has_several and issued and each.pki.get("server.crt", issued).strip() != issued:
            return True
    return False
