"""Sentences on what an update does to the instances of a cluster."""

from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import minor_of
from etcd_component.model.releases import number
from etcd_component.plan.operations import has_reached_version
from etcd_component.plan.settings.types import Switch
from etcd_component.plan.types import ClusterPlan, MemberAction, MemberPlan, StackPlan
from etcd_component.preview.changes.certificates import changed_trust
from etcd_component.preview.changes.phrases import names_with_addresses
from etcd_component.preview.changes.settings import differences
from etcd_component.remote_agent import agent_file
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.members.configuration import url_form_in
from etcd_component.text.words import inflect, join_words, sentence


class _Change(NamedTuple):
    """The predicate of a sentence about one instance or several."""

    template: str
    detail: str = ""
    """Text that is appended unchanged, because it may quote the inventory."""


def describe_joins(plan: ClusterPlan) -> Iterator[str]:
    """Name the instances that join, or that form a new cluster."""
    reinstalled = plan.unfinished_destroy.uninstalled if plan.unfinished_destroy else ()
    new = [each.instance for each in plan.joining if each.instance not in reinstalled]
    if plan.members_to(MemberAction.FOUND) and not reinstalled:
        names, version = join_words(names_with_addresses(new)), plan.cluster.settings.version
        yield f"a new cluster of {names} with etcd {version}, TLS and authentication"
        return
    if voters := names_with_addresses(instance for instance in new if not instance.learner):
        yield sentence(voters, "join<s|>")
    if learners := names_with_addresses(instance for instance in new if instance.learner):
        yield sentence(learners, "<joins as a learner|join as learners>")


def describe_moves(plan: ClusterPlan) -> Iterator[str]:
    """Name the members whose machines have new addresses."""
    cluster, destroy = plan.cluster, plan.unfinished_destroy
    # An unfinished destroy has deleted the resources of earlier moves. They run again and find
    # nothing to do, so name only the moves that begin in this update.
    moved = [each.instance for each in plan.moving if each.begins_move or not destroy]
    if not moved:
        return
    names = [f"{each.name} (to {each.node.address})" for each in moved]
    text = sentence(
        names,
        "move<s|> with <its|their> data and <is|are> started there first; nothing is done at the"
        " former <address|addresses>",
    )
    staying = [voter for voter in cluster.voters if voter not in moved]
    yield text if len(staying) >= cluster.quorum else f"{text}, and there is no quorum until then"


def describe_lost(plan: ClusterPlan) -> Iterator[str]:
    """Name the instances that another member removes, because their nodes are lost."""
    gone = [each.instance for each in plan.members_to(MemberAction.REMOVE_LOST)]
    if gone and plan.restore:
        yield sentence([each.name for each in gone], "<is|are> removed from the cluster")
    elif gone:
        yield sentence(
            names_with_addresses(gone),
            Text(
                "<is|are> removed from the cluster by another member; nothing changes on"
                " <its node|their nodes> ({etcd_lost})"
            ),
        )


def describe_changes(plan: ClusterPlan, up_to_date: Collection[str] = ()) -> Iterator[str]:
    """Describe the changes to existing members. Those with the same changes share a sentence."""
    names_by_changes: dict[tuple[_Change, ...], list[str]] = {}
    for member in plan.staying:
        if changes := tuple(_changes(plan, member, up_to_date)):
            names_by_changes.setdefault(changes, []).append(member.name)
    for changes, names in names_by_changes.items():
        predicates = (inflect(change.template, names) + change.detail for change in changes)
        yield f"{join_words(names)} " + join_words(predicates)


def outdated_agents(plan: StackPlan) -> list[str]:
    """Name the members whose nodes have another agent than this program."""
    program = agent_file.sha256()
    return [
        member.name
        for cluster in plan.clusters
        for member in cluster.staying
        if (claim := cluster.previous.instance(member.name).claim) and claim.agent != program
    ]


def _changes(
    plan: ClusterPlan, member: MemberPlan, up_to_date: Collection[str]
) -> Iterator[_Change]:
    previous, cluster, instance = plan.previous, plan.cluster, member.instance
    if member.is_promoted:
        if member.was_hidden:
            yield _Change("restart<s|> with <its|their> real client URL")
        yield _Change("<is|are> promoted from learner to voter")
    elif url_form_in(member.files.config) is not cluster.url_form_of(instance):
        yield _Change("keep<s|> <its|their> client URL until the next update")
    if member.is_rejoin_raised:
        yield _Change(
            "rejoin<s|> with the data of the other members if <its|their> own is lost or corrupt",
            Text(" ({etcd_rejoin} {rejoin})", rejoin=instance.rejoin),
        )
    if member.is_repair_raised:
        detail = Text(" ({etcd_repair} {repair})", repair=instance.repair)
        yield _Change("get<s|> all files, units and programs reinstalled", detail)
    if plan.unfinished_destroy:
        # The destroy may have deleted the record of the member's files, so compare only the
        # version.
        version = previous.version_of(instance)
        if version not in {"", cluster.settings.version}:
            yield _version_change(version, cluster.settings.version)
        return
    yield from _service_changes(plan.settings.services[member.name])
    if member.name in plan.settings.with_other_source:
        source = f" ({cluster.settings.install})"
        yield _Change("check<s|> <its|their> binary against another source", source)
    if instance.name not in up_to_date:
        has_begun = has_reached_version(plan) or any(
            each.name in up_to_date for each in cluster.present
        )
        yield from _restart_changes(plan, member, has_begun=has_begun)


def _service_changes(switches: Mapping[str, Switch]) -> Iterator[_Change]:
    for service in SERVICES:
        if (words := service.announcement) and (switch := switches.get(service.name)):
            said = {Switch.ON: words.on, Switch.OFF: words.off, Switch.RECONFIGURE: words.changed}
            yield _Change(said[switch])


def _restart_changes(
    plan: ClusterPlan, member: MemberPlan, *, has_begun: bool
) -> Iterator[_Change]:
    """Say whether the member restarts, and why.

    `has_begun` says that a member already runs the declared minor version, so no snapshot is taken.
    """
    previous, cluster, instance, files = plan.previous, plan.cluster, member.instance, member.files
    applied, desired_version = previous.instance(instance.name), cluster.settings.version
    if applied.rollout is None:
        yield _Change("continue<s|> the interrupted update")
        return
    if not member.restarts:
        if member.repeats_rollout and member.action is not MemberAction.SKIP:
            yield _Change("restart<s|> if <it has|they have> loaded the files of the last update")
        return
    version = applied.rollout.version
    reasons = (
        []
        if version == desired_version
        else [_version_change(version, desired_version, has_begun=has_begun)]
    )
    before = applied.etcd_config
    same_minor = minor_of(version) == minor_of(desired_version)
    if differing := differences(before, files.config, instance, same_minor=same_minor):
        reasons.append(
            _Change(
                "get<s|> a new configuration",
                Text(" ({differing})", differing=join_words(differing)),
            )
        )
    reasons += _url_form_changes(member, before)
    if (applied.config or {}).get(cluster.unit) != files.unit:
        reasons.append(_Change("get<s|> a new systemd unit"))
    if trust := changed_trust(plan.pki):
        reasons.append(_Change("get<s|> the new ", join_words(trust)))
    yield from reasons or [_Change("load<s|> the files of the last update")]
    at_once = plan.pki.trust.changes_bundle and plan.pki.replaces_expired_ca
    manner = "at the same time" if at_once else "one after another"
    yield _Change(f"<restarts|restart {manner}>")


def _url_form_changes(member: MemberPlan, before: str) -> Iterator[_Change]:
    """Say how a learner's advertised client URL differs from that in the configuration `before`."""
    if not member.is_hidden:
        if member.instance.learner and member.was_hidden:
            yield _Change("advertise<s|> <its|their> real client URL again")
    elif member.was_hidden and url_form_in(before) is not url_form_in(member.files.config):
        yield _Change("get<s|> another form of <its|their> hidden client URL")
    elif member.changes_only_url_form or not member.was_hidden:
        yield _Change("hide<s|> <its|their> client URL from Patroni")


def _version_change(before: str, after: str, *, has_begun: bool = False) -> _Change:
    try:
        up = number(after) > number(before)
    except ValueError:
        return _Change("change<s|>", f" to etcd {after}")
    verb = "upgraded" if up else "downgraded"
    snapshot = up and not has_begun and minor_of(before) != minor_of(after)
    note = " (after a snapshot)" if snapshot else ""
    return _Change(f"<is|are> {verb}", f" from etcd {before} to {after}{note}")
