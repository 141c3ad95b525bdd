"""The operations that updates have begun and not finished, as far as the state shows them.

A defragmentation and a hand-back leave no trace in the state; only the nodes know of them.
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
    """What is under way in a cluster, given the rest of its record."""
    found = {Operation.DESTROY} if is_destroying else set()
    if record.adoption.is_pending and record.adoption.has_begun:
        found.add(Operation.ADOPTION)
    # These lack, or have deleted, the steps from which the others are read.
    if is_destroying or record.adoption.is_pending or record.is_migrating:
        return frozenset(found)
    if record.restoring:
        found.add(Operation.RESTORE)
    if not record.pki.is_certified:
        return frozenset({Operation.CREATE, *found} if record.installed else found)

    members = {name: record.of(name) for name in record.present}
    found |= {*_of_counters(members), *_of_version(members)}
    if _changes_trust(record.pki, members):
        found.add(Operation.CA_ROTATION)
    # Each of the above changes the rollout too.
    if not found and any(each.rollout and not each.is_rolled_out for each in members.values()):
        found.add(Operation.RESTART)
    if record.access.is_root_changing:
        found.add(Operation.PASSWORD_ROTATION)
    return frozenset({*found, *_of_membership(state, record)})


def _of_membership(state: LastUpdate, record: ClusterRecord) -> Iterator[Operation]:
    """A leaving instance loses its steps, just as a joining one lacks them. Their place differs.

    The engine lists what an update no longer registered after all that it did register, of which
    the safeguard is the last. If the order is unknown, a member that has left passes for a joining
    one, and an update that does not declare it takes that join back.
    """
    last = state.position(resource_types.SAFEGUARD, resource_names.safeguard(record.name))
    for instance in record.installed:
        own = state.position(resource_types.INSTANCE, instance.name)
        if own is None or last is None or own < last:
            if not instance.is_member:
                yield Operation.GROW
        elif instance.rollout is None:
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


def _of_version(members: _Members) -> Iterator[Operation]:
    """A version that is only wanted is no change yet: the nodes may have refused it."""
    steps = (step for each in members.values() for step in (each.binary, each.rollout))
    minors = {minor_of(step.version) for step in steps if step and step.version}
    if len(minors) > 1:
        wanted = {minor_of(each.declared.version) for each in members.values() if each.declared}
        is_upgrade = max(minors, key=numbers) in wanted
        yield Operation.UPGRADE if is_upgrade else Operation.DOWNGRADE


def _changes_trust(pki: PkiRecord, members: _Members) -> bool:
    """Whether a member lacks the CAs, or the certificate of the CA, that it is to get."""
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
