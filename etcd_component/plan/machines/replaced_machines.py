"""Refusals of members on replaced machines, with the edit that brings them back."""

from collections.abc import Container, Iterator, Mapping, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api.quorum import quorum
from etcd_component.model import Instance
from etcd_component.plan.destroy import erased_members
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.text.words import NEW_ADDRESS, join_words


def is_replaced(previous: ClusterRecord, instance: Instance) -> bool:
    """Return whether Pulumi has replaced a recorded resource of the machine, or is about to."""
    before, now = previous.instance(instance.name).resource_ids, instance.node.resource_ids
    return bool(before.difference(now) and now - before) and not instance.lost


def check_upcoming(plan: ClusterPlan) -> Iterator[Message]:
    """Warn of machines that Pulumi is about to replace, or refuse if that costs the quorum."""
    replaced = [each for each in plan.cluster.instances if is_replaced(plan.previous, each)]
    coming = [each for each in replaced if None in each.node.resource_ids]
    names = [each.name for each in replaced]
    if coming and (cost := _describe_cost(plan, names)):
        advice = Text(
            "undo that change. Replace one of three or more machines in each update, or add new"
            " machines with a new {etcd_seq} each and remove the old ones. If the data disks are"
            " kept, run {pulumi:up --skip-preview}"
        )
        text = Coded(
            "machine-replacement-loses-quorum",
            "Pulumi would replace the machine of {names}, and {cost}",
            names=join_words(names),
            cost=cost,
        )
        yield Message.refusal(plan.place, text, by_hand(Action.UNDO_EDIT, advice))
        return
    for each in coming:
        if not plan.previous.reinstalls(each):
            advice = Text(
                "if the address stays, {rejoin}. Otherwise {new_member}",
                rejoin=_advise_rejoin(each),
                new_member=advise_new_member(each, each.node.address),
            )
            yield Message.warning(
                "",
                Coded(
                    "machine-replacement-ahead",
                    "Pulumi replaces the machine of {name}, and the update stops if its member is"
                    " gone then",
                    name=each.name,
                ),
                by_hand(Action.DECIDE, advice),
                afterwards="",
            )


def refusals(
    plan: ClusterPlan, gone: Mapping[str, str], empty: Container[str]
) -> Iterator[Message]:
    """Refuse the instances whose machine was replaced, and any loss of quorum through that.

    `gone` maps each such instance to the evidence. `empty` has all instances without data,
    including those that rejoin.
    """
    members = [each.name for each in _voters(plan)]
    # A destroy may have uninstalled a member and kept its data, which a repair then uses.
    names = [n for n in members if n in empty or (n in gone and not plan.unfinished_destroy)]
    if names and (cost := _describe_cost(plan, names)):
        left = [each for each in plan.cluster.voters if each.name in {*members} - {*names}]
        yield Message.refusal(
            plan.place,
            Coded(
                "replaced-machines-lose-quorum",
                "without {names}, {cost}",
                names=join_words(names),
                cost=cost,
            ),
            _advise_restore(plan, left),
        )
        if plan.unfinished_destroy:
            return  # No rejoin works without a quorum.
    for each in plan.cluster.instances:
        if each.name in gone:
            fix = Text(
                "if the machine was replaced or reinstalled, {rejoin}; {new_address}",
                rejoin=_advise_rejoin(each),
                new_address=NEW_ADDRESS,
            )
            if plan.unfinished_destroy:
                repair = Text("set {etcd_repair:{number}} on its node", number=each.repair + 1)
                way = _advise_rejoin(each) if each.name in empty else repair
                fix = Text("if the unfinished destroy has uninstalled it, {way}", way=way)
            text = Coded("member-gone-from-machine", "{evidence}", evidence=gone[each.name])
            yield Message.refusal(each.name, text, by_hand(Action.DECIDE, fix))


def _advise_restore(plan: ClusterPlan, left: Sequence[Instance]) -> Remedy:
    """Return the advice for a cluster in which only the voters `left` have their data."""
    number, source = plan.previous.restored + 1, left[0].name if left else "latest"
    if not plan.unfinished_destroy:
        words = Text(
            "correct addresses that have changed, or mount the former data disks; if that data is"
            " gone, set {etcd_restore} with `from` {source} and `number` {number}",
            source=source,
            number=number,
        )
        return by_hand(Action.DECIDE, words)
    copy = ""
    if not left and erased_members.infer_kept(plan.previous) is erased_members.Kept.FINAL_SNAPSHOT:
        copy = Remedy("{copy}, ", copy=erased_members.COPY_FINAL_SNAPSHOT)
        source = erased_members.FINAL_FILE
    return Remedy(
        "if the unfinished destroy has erased that data, {copy}set {restore} and run {up}",
        copy=copy,
        restore=Edit("etcd_restore", {"from": source, "number": number}),
        up=UP,
    )


def advise_new_member(instance: Instance, former_address: str) -> str:
    """Return the edit for a machine that is replaced by one with another address."""
    return Text(
        "give the node a new {etcd_seq}: the new member joins before {name} leaves, which needs"
        " {etcd_safeguard} to be off already. If it is on, and the others keep their quorum,"
        " switch the old machine off. If that is off or deleted, also add a node with the address"
        " {former_address}, {etcd_seq:{seq}} and {etcd_lost:true}",
        name=instance.name,
        former_address=former_address,
        seq=instance.seq,
    )


def _advise_rejoin(instance: Instance) -> str:
    return Text("set {etcd_rejoin:{number}} on its node", number=instance.rejoin + 1)


def _voters(plan: ClusterPlan) -> list[Instance]:
    """Return the current voters, including those just marked lost, but no new instances."""
    names = plan.previous.present
    return [each for each in plan.cluster.instances if each.name in names and not each.learner]


def _describe_cost(plan: ClusterPlan, names: Container[str]) -> str:
    """Describe what the loss of these members does to the cluster; empty if it can replace them."""
    voters = _voters(plan)
    left = sum(not (each.lost or each.name in names) for each in voters)
    if left == len(voters) or left >= quorum(len(voters)) or plan.restore:
        return ""
    if left:
        return f"the quorum is lost ({left} of {len(voters)} voters left)"
    return "no voter has the cluster's data any more"
