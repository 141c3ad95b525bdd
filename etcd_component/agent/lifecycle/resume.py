"""Starting a member that has its data."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.etcd.session import Session
from etcd_component.agent.lifecycle import bootstrap, learner
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import client_url, config_file, software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.members import voter_urls
from etcd_component.shared.io.output import say

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import JoinOptions, VersionOptions


def restore_membership(run: Run[VersionOptions], instance: Instance, state: NodeState) -> None:
    """Restore the membership files of an instance that still has its own data."""
    software.link_version(instance.paths, run.options.version)
    config_file.write_joined(instance, state)
    data_directory.prepare(instance)
    systemd.require("daemon-reload")
    say(f"{instance.name}: found its own data in {instance.data} and rejoins with them")


def resume(run: Run[JoinOptions], instance: Instance, state: NodeState, session: Session) -> None:
    """Start a member that has its data, and promote it if it should vote. Raises Refusal."""
    if not systemd.is_active(instance.paths.unit):
        split_brain.require_safe_start(instance, run.options.peers)
    if not software.has_program(instance.paths):
        software.link_version(instance.paths, run.options.version)
    if bootstrap.has_begun(instance, state):
        founders = state.initial_cluster
        if not bootstrap.await_others(run, instance, session.client, founders):
            return
    else:
        # The last run may have been interrupted during the join. In that case, watch the member and
        # restart it if it is stuck.
        watcher = learner.LearnerWatcher(instance, session.client, None)
        watch = None if state.has_joined else watcher.check
        if state.was_joining:
            # Hide the learner from Patroni here too, because releases up to 0.9 began a join with
            # the real client URL.
            learner.hide_until_promotion(run, instance, software.linked_version(instance.paths))
        readiness.start_member(run, instance, session.client, run.waits.start, watch)
    if learner.must_be_promoted(run, instance, session.client):
        members = session.client.members_or_none(instance.peer_url, 10) or ()
        session.choose(voter_urls(members, instance.peer_urls))
        instance = learner.promote(run, instance, session)
    # Stop hiding the client URL from Patroni. If etcd still runs with the hidden URL, the command
    # `rollout` restarts it later, after a health check.
    client_url.end_hiding(instance.paths)
    run.result.member = "running"
    say(f"{instance.name}: runs, {bootstrap.query_role(instance, session.client)}")
