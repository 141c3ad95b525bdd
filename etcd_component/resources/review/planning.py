"""Build the plan of an update from the state and from the running program.

The plan is the input of the review, which is the set of checks before an update.
"""

import time
from dataclasses import replace
from pathlib import Path

import pulumi

from etcd_component.advice.text import Text
from etcd_component.command_lines import message_protocol
from etcd_component.etcd_api.versions import minor_of
from etcd_component.inventory import Configuration, secrets_provider
from etcd_component.inventory.building import recorded_choices
from etcd_component.model import Cluster
from etcd_component.plan.adoption import adopted_cluster
from etcd_component.plan.build import plan_cluster, plan_stack
from etcd_component.plan.run_context import RunContext
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.engine.registered_steps import RegisteredSteps
from etcd_component.resources.engine.run import EngineRun, stack_name
from etcd_component.resources.messages import display
from etcd_component.resources.review.result import ReviewedClusters, ReviewResult
from etcd_component.ssh.sudo import sudo_password
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.secrets_provider import SecretsProvider
from etcd_component.state.records.stack import StackRecord


def first_plan(configuration: Configuration, run: EngineRun) -> StackPlan:
    """Plan the clusters with their recorded version, choices and adoption; mark them reviewed."""
    clusters = tuple(
        _complete_from_record(run.previous.cluster(each.name), each)
        for each in configuration.clusters
    )
    run.state(ReviewedClusters).mark(cluster.name for cluster in clusters)
    for cluster in clusters:
        run.state(Declarations).set_model(cluster)
    plan = plan_stack(run.previous, replace(configuration, clusters=clusters), time.time())
    seen = replace(
        plan.observed, state_provider=run.secrets_provider, file_provider=_declared_provider(run)
    )
    return replace(plan, observed=seen)


def final_plan(result: ReviewResult, model: Cluster, previous: StackRecord) -> ClusterPlan:
    """Return the reviewed plan, or a new one if the model has changed since its review.

    A program may edit the model or add `protect=True`, and a preview may leave values unknown.
    """
    if result.plan and result.plan.cluster is model:
        return result.plan
    return plan_cluster(previous.cluster(model.name), model, time.time())


def context(run: EngineRun, *, whole_stack: bool) -> RunContext:
    """Return the facts about the run that the checks need, as they are at this moment.

    The result changes over time, because the program continues while a review waits for machines.
    """
    line, declarations = run.invoked.line, run.state(Declarations)
    recorded = {instance.cluster for instance in run.previous.instances.values()}
    handled = {*declarations.names, *declarations.reported_missing, *run.state(ReviewedClusters)}
    return RunContext(
        is_preview=pulumi.runtime.is_dry_run(),
        replaced=line.replaced,
        saved_plan=run.saved_plan if line.is_whole_update else None,
        needs_all_steps=line.is_whole_update and not line.is_on("continue-on-error"),
        is_update=line.is_update or not line.command,
        is_limited=line.is_update and not line.is_whole_update,
        targets=() if line.is_on("target-dependents") else line.values("target", "target-replace"),
        whole_stack=whole_stack,
        declared=declarations.models,
        undeclared=frozenset(recorded - handled),
        commands=frozenset(run.state(RegisteredSteps).names),
        has_prerequisites=declarations.has_prerequisites,
        can_check_restores=bool(run.previous.resources) or run.capabilities.has_local_files,
        has_sudo_password=sudo_password.is_given(),
        stack=stack_name(),
    )


def _declared_provider(run: EngineRun) -> SecretsProvider | None:
    if run.secrets_provider is None or message_protocol.runs_under_cli():
        return None
    project = Path(pulumi.get_root_directory() or ".").absolute()
    file = run.invoked.file("config-file")
    return secrets_provider.read_declared(pulumi.get_stack(), project, file)


def _complete_from_record(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    cluster = recorded_choices.keep(previous, _with_running_version(previous, cluster))
    return adopted_cluster.from_record(previous, cluster)


def _with_running_version(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    """Replace a cluster's default version with the version that the state records.

    A cluster has the default if it was loaded outside the program and sets no version. Raises
    RunError if its archive or its options, which were validated for the default, may not suit the
    recorded version.
    """
    settings = cluster.settings
    kept = previous.kept_release
    if not settings.version_is_default or kept is None or kept.version == settings.version:
        return cluster
    if not (kept.checksums and adopted_cluster.keeps_options(settings, minor_of(kept.version))):
        raise display.run_error(
            Text(
                "according to the state, cluster {name} runs etcd {version}, but was loaded with"
                " the default, {settings_version}. Set {etcd_version}, or call etcd_component.load"
                " in the program",
                name=cluster.name,
                version=kept.version,
                settings_version=settings.version,
            )
        )
    settings = replace(settings, version=kept.version, archive_sha256=kept.checksums)
    return replace(cluster, settings=settings)
