"""A change of the minor version: checks before the first member, and a check after the last."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd import survey
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.installation import software
from etcd_component.agent.runtime import markers
from etcd_component.agent.system import systemd
from etcd_component.agent.upgrade import downgrade
from etcd_component.etcd_api.versions import is_older, minor_of
from etcd_component.shared.io.output import doing, refuse, say, warn
from etcd_component.shared.machine.finding import format_sentences
from etcd_component.shared.members.version import (
    VersionChange,
    follows,
    is_change,
    join_objection,
    list_silent,
    objection,
    skip_objection,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import VersionOptions
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.machine.paths import Paths


def check(
    run: Run[VersionOptions], instance: Instance | None, state: NodeState
) -> VersionChange | None:
    """Return the change of the minor version that `--version` requests, or None.

    This is called before anything is written, and queries the members without a login. The result
    is also None if this machine has no instance. Raises Refusal if etcd would reject the change.
    """
    version = run.options.version
    if instance is None or not version:
        return None
    paths = instance.paths
    if not state.has_joined:
        return None
    # If the link to etcd's program already points to this version, repeat the checks only while the
    # version change is unfinished and the member runs. Skip them for a member that is down, because
    # they must not block its repair.
    if software.is_linked(paths, version) and not (
        state.former_version and systemd.is_active(paths.unit)
    ):
        return None
    client = EtcdClient(paths.pki)
    mine = own_version(instance, state, client)
    if not is_change(mine, version):
        return None
    change = VersionChange(instance.name, mine, version)
    doing(f"checking whether the members can change to etcd {version}")
    skipped = skip_objection(change.begin, change.desired)
    if skipped:
        change.refuse(format_sentences(skipped))
    seen, fault = survey.await_survey(
        instance, client, run.waits.survey, run.options.peers, version
    )
    if fault:
        change.refuse(
            Text(
                "{fault}. {fix}",
                fault=fault,
                fix=Remedy(
                    "Fix that and run {up} again; for other edits meanwhile, keep {version}",
                    up=UP,
                    version=Edit("etcd_version", mine),
                ),
            )
        )
    change = replace(change, survey=seen)
    reason = format_sentences(objection(change))
    if reason:
        change.refuse(reason)
    if seen.broken_learners:
        warn(
            f"{instance.name}: the version change continues without a learner that does not answer:"
            f" {' '.join(seen.broken_learners)}"
        )
    return change


def own_version(instance: Instance, state: NodeState, client: EtcdClient) -> str:
    """Return the etcd version of this member, or "none" if it is unknown.

    Use the first of these that is known:

    1. The version that the running member reports.
    2. The version before an unfinished version change.
    3. The last started version, but only while the member's unit is active.
    4. The linked version. It comes last because the link may have been changed by hand.
    """
    running = client.versions_or_none(instance.peer_url)
    if running is not None:
        return running.server
    version = state.former_version
    if not version and systemd.is_active(instance.paths.unit):
        version = state.started_version
    return version or software.linked_version(instance.paths) or "none"


def keep_configuration(paths: Paths, state: NodeState, mine: str) -> str:
    """Save etcd's configuration for a rollback to version `mine`, and return it.

    If an earlier run has saved it, return that text instead.
    """
    if state.former_version == mine:
        return state.former_configuration
    text = paths.configuration.read_text(encoding="utf-8")
    markers.begin_version_change(paths, mine, text)
    return text


def refuse_to_join_another_minor(
    run: Run[VersionOptions], instance: Instance, client: EtcdClient, members: Sequence[Member]
) -> None:
    """Raise Refusal if the voters run another minor version than this member would."""
    version = run.options.version
    if not version:
        return
    voters = survey.query_voter_versions(client, members, instance.peer_urls)
    own = instance.find_own_entry(tuple(members))
    reason = join_objection(instance.name, version, voters, rejoins=bool(own and own.started))
    if reason:
        refuse(reason)
    if list_silent(voters):
        warn(
            f"{instance.name}: these voters do not report their version:"
            f" {' '.join(list_silent(voters))}"
        )


def confirm(
    run: Run[VersionOptions],
    instance: Instance,
    state: NodeState,
    client: EtcdClient,
    version: str,
    open_session: Callable[[], Session],
) -> None:
    """Wait until the cluster version follows, once the last member has the new version.

    That takes some seconds. Return at once if the minor version did not change.
    """
    desired = minor_of(version)
    reached = downgrade.cluster_minor(instance, client)
    if reached == desired:
        was = minor_of(state.former_version)
        if not was or was == desired:
            return
    elif not reached or not follows(reached, desired):
        return
    seen, fault = survey.await_survey(instance, client, run.waits.survey, run.options.peers)
    if fault:
        warn(f"the cluster version cannot be checked yet: {fault}")
        return
    if seen.minors != [desired]:
        return
    doing(f"waiting until the cluster is at etcd {desired}")
    if is_older(reached, desired) and downgrade.is_enabled(instance, client):
        downgrade.cancel(instance, open_session())
    downgrade.await_cluster_minor(run, instance, client, desired, "all members")
    run.result.all_run_version = True
    say(f"{instance.name}: all members run {version}, the cluster is at {desired}")
