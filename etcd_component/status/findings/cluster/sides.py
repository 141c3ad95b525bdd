"""Detection of a split brain from the member lists that members and their nodes report.

A side is a group of members that acts as a cluster of its own. Nothing here performs I/O.
"""

from etcd_component.etcd_api.members import Membership
from etcd_component.model import quorum
from etcd_component.shared.members import sides
from etcd_component.shared.members.sides import Account, Side
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.collect.desired import DesiredMember
from etcd_component.status.findings.operations.restores import members_missing_restore
from etcd_component.status.results import Observation


def sides_of(observation: Observation) -> tuple[Side, ...]:
    """Return the sides of a split brain; empty if the members form one cluster.

    A split that this stack's restore has caused does not count, because it has its own findings.
    """
    if observation.cluster.restoring:
        return ()
    missed = members_missing_restore(observation)
    members = [
        each
        for each in observation.cluster.members
        if each.name not in missed and _may_have_data(observation, each)
    ]
    accounts = [_account(observation, each) for each in members]
    found = sides.find(accounts) or _infer_unseen_side(observation, members, accounts)
    return tuple(
        Side(tuple(each for each in accounts if _side_of(each, found) is side)) for side in found
    )


def _status(observation: Observation, member: DesiredMember) -> ObservedMember:
    return observation.members.get(member.client_url, ObservedMember())


def _may_have_data(observation: Observation, member: DesiredMember) -> bool:
    if not (member.files or member.login):
        return False  # Its host was already marked as lost when the cluster was created.
    facts = observation.inspected.get(member.name)
    if facts and member.files and facts.owner not in {"", member.files.owner}:
        return False
    if not _status(observation, member).error:
        return True
    # Skip a silent member that a shrink removes. It may have stopped before it learned of its
    # removal, and its outdated member list would look like another side.
    if member.is_changing and Operation.SHRINK in observation.cluster.situation.under_way:
        return False
    return facts is None or facts.stage == "joined"


def _account(observation: Observation, member: DesiredMember) -> Account:
    told = observation.status.memberships.get(member.client_url, Membership(0, ()))
    cluster_id, members = told.cluster_id, told.members
    runs = not _status(observation, member).error
    if facts := observation.inspected.get(member.name):
        cluster_id = cluster_id or facts.cluster_id
        # While a starting etcd replays its log, it answers with outdated member lists. So prefer
        # the list in its database then, which is the latest.
        is_starting = facts.unit == "activating"
        stored = facts.stored_members
        members = members or (stored if is_starting else ()) or facts.members or stored
        runs = runs or bool(facts.members)
    return Account(member.name, member.peer_url, cluster_id, members, runs)


def _infer_unseen_side(
    observation: Observation, members: list[DesiredMember], accounts: list[Account]
) -> tuple[Side, ...]:
    """Return two sides if members that no list contains may have taken writes; else none.

    The first side has the members that reported a member list. The second has the members that
    reported none and appear in none. It may have taken writes if it is a quorum of the declared
    voters, or has a healthy leader.
    """
    seen = tuple(each for each in accounts if each.id)
    listed = [entry for each in seen for entry in each.members]
    outside, voters, leads = [], 0, False
    for member, account in zip(members, accounts, strict=True):
        status = _status(observation, member)
        is_listed = (
            any(entry.id == status.id for entry in listed)
            if status.id
            else account.entry_in(listed) is not None
        )
        if not (is_listed or account.members):
            outside.append(account)
            voters += not (member.learner or member.is_changing)
            leads = leads or (status.is_leader and status.healthy)
    declared = sum(not each.learner for each in observation.cluster.members)
    if seen and (leads or voters >= quorum(declared or 1)):
        return Side(seen), Side(tuple(outside))
    return ()


def _side_of(account: Account, found: tuple[Side, ...]) -> Side | None:
    """Return the side of a member, or None if it belongs to none.

    A member that reported no list joins the side with the shortest list that contains it, because
    the longer lists may be stale.
    """
    if (side := sides.side_of(account.name, found)) or account.members:
        return side
    listing = (
        side
        for side in found
        if account.entry_in(side.members) and account.cluster_id in {0, side.cluster_id}
    )
    return min(listing, key=lambda side: len(side.members), default=None)
