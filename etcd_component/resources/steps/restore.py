"""The steps that restore the whole cluster, once for each number of `etcd_restore`.

One member, the seed, restores the backup while the cluster serves. Then the others stop, the seed
switches to the restored data, and the others join it as new members. They do not restore the backup
themselves: a restore writes root's current password into the data, and members that each did so
would end up with different data.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import pulumi

from etcd_component.model import Cluster
from etcd_component.model.backup import Restore
from etcd_component.model.resource_names import RESTORE_STEPS, Step
from etcd_component.plan.types import ClusterPlan, RestorePlan
from etcd_component.remote_agent.command_line import DIRECTORY
from etcd_component.render import access, root_certificate
from etcd_component.render.backup import settings, store_arguments
from etcd_component.resources.engine import ordering
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.steps import restore_readings
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import Instance
from etcd_component.shared.access.hold import interim_user
from etcd_component.shared.restore.login import EtcdLogin
from etcd_component.shared.restore.sources import OWN


def _peers(cluster: Cluster) -> tuple[str, str]:
    return "--peers", ",".join(f"{each.name}={each.peer_url}" for each in cluster.present)


def register(
    context: ClusterContext,
    instances: Mapping[str, Instance],
    passwords: Mapping[str, pulumi.Output[str]],
    after: Sequence[pulumi.Resource],
) -> list[StepCommand]:
    """Register the steps of `etcd_restore`.

    Return the seed's `restore-switch` first, and then the last step of each other member. After
    these steps, members can join the restored cluster.

    Root and the users get the stack's passwords, whatever they were in the backup, and the users
    that the stack has removed stay removed. The steps of a finished restore stay in the state as
    they are, whatever happens to the machines.
    """
    cluster, restore, root = context.cluster, context.plan.restore, context.root
    if restore is None:
        if cluster.settings.restore:
            # Keep the steps of the finished restore. Otherwise a preview without any edit would
            # show deletions.
            for instance in instances.values():
                instance.steps.freeze(*RESTORE_STEPS, "restore-snapshot")
        return []
    first, wanted = instances[restore.seed], restore.wanted
    others = [instances[each.name] for each in cluster.present if instances[each.name] is not first]
    prepared = _prepare(first, restore, passwords, after)
    ready = [prepared, *_back_up(first, others, restore, prepared)]
    stopped = [_run(other, "restore-stop", wanted, ready) for other in others]
    # The step `restore-prepare` deletes any Patroni keys that were passed to the seed, so pass them
    # only after `ready`, which includes that step. Waiting for `stopped` is not enough: in a
    # repeated attempt, the other members have already stopped.
    passed = restore_readings.pass_to_seed(
        context, first.steps.model, wanted.number, [*ready, *stopped]
    )
    logins = pulumi.Output.all(root.logins, passed).apply(lambda known: known[0])
    options = [
        ("--others", str(len(others))),
        *(("--declared-scope", each) for each in restore.declared_scopes),
    ]
    switched = _run(first, "restore-switch", wanted, [*ready, *stopped], *options, stdin=logins)
    return [
        switched,
        *(_run(other, "restore-reset", wanted, [switched]) for other in others),
    ]


def _run(
    instance: Instance,
    step: Step,
    wanted: Restore,
    after: Sequence[pulumi.Resource],
    *options: Sequence[str],
    stdin: pulumi.Input[str] | None = None,
) -> StepCommand:
    opts = instance.steps.depending_on([*instance.installed, *after])
    return instance.steps.run(
        step, ("--number", str(wanted.number)), *options, stdin=stdin, opts=opts
    )


def _prepare(
    first: Instance,
    restore: RestorePlan,
    passwords: Mapping[str, pulumi.Output[str]],
    after: Sequence[pulumi.Resource],
) -> StepCommand:
    steps, model, context = first.steps, first.steps.model, first.steps.context
    cluster, wanted, root = context.cluster, restore.wanted, context.root
    source: list[Sequence[str]] = [
        ("--version", cluster.settings.version),
        ("--quota", str(cluster.settings.quota_bytes)),
        ("--request", restore.request),
        _peers(cluster),
    ]
    secrets: dict[str, Any] = {
        "identities": [key.identity for key in wanted.keys],
        "access": asdict(context.plan.access.removals.in_restore),
    }
    if wanted.file:
        # Relative to the login's home.
        path = f"{DIRECTORY}/{model.name}-{model.node.address}-restore-{wanted.number}.db"
        source.append(("--file", path))
        secrets["file"] = Path(wanted.file).name
        opts = steps.depending_on([first.claimed, *after])
        after = [steps.machine.upload(steps.name("restore-snapshot"), wanted.file, path, opts)]
    elif wanted.survivor:
        source.append(("--source", OWN))
        missed = context.plan.fencing.returning
        secrets["missed_restore"] = any(each.name == wanted.survivor for each in missed)
    else:
        source.append(("--source", restore.begun_source or wanted.backup or wanted.kept))
        backup = cluster.settings.backup
        secrets["targets"] = store_arguments(backup, cluster.settings) if backup else {}

    # `stdin` inherits the secret flag from root's password, so this document needs no marking.
    def document(password: str, key: str, now: int, of_users: Mapping[str, str]) -> str:
        users = [*map(asdict, _logins(context.plan, of_users))]
        login = {**root_certificate.issue(key, now), "password": password}
        # Pass this machine's time, because the clock of a freshly installed node may be far off.
        return json.dumps({**secrets, "root": login, "logins": users, "now": now})

    secret = first.identity.key if first.identity else context.pki.secret
    known = pulumi.Output.all(root.password, secret, context.now, dict(passwords))
    stdin = known.apply(lambda values: document(*values))
    return _run(first, "restore-prepare", wanted, after, *source, stdin=stdin)


def _logins(plan: ClusterPlan, passwords: Mapping[str, str]) -> list[EtcdLogin]:
    """Return the declared logins, and the former logins that clients may still use.

    A former login stays valid until the client's credential rotation ends. The step
    `restore-switch` corrects those logins from the members' current data, if any is left.
    """
    cluster = plan.cluster
    declared = access.logins(cluster.all_roles, cluster.all_users, passwords)
    logins = {each.name: each for each in declared}
    for rotation in plan.delivery.rotations.unfinished:
        if not rotation.passwords:
            continue
        user = rotation.client
        if user in logins:
            logins[interim_user(user)] = replace(logins[user], name=interim_user(user))
        heirs = [each for each in declared if each.name in {user, *rotation.successors}]
        roles = {role: granted for each in heirs for role, granted in each.roles.items()}
        logins[user] = EtcdLogin(user, {"password": rotation.passwords[0]}, roles)
    return [*logins.values()]


def _back_up(
    first: Instance, others: Sequence[Instance], restore: RestorePlan, prepared: StepCommand
) -> list[StepCommand]:
    """Back up the current data, one node after another, the seed last."""
    context = first.steps.context
    cluster, backup = context.cluster, context.cluster.settings.backup
    if backup is None or not restore.backs_up_first:
        return []

    def document(known: Sequence[str]) -> str:
        owner, logins, now = known
        text = settings(cluster, backup, cluster.voters[0], owner, password="")
        # The time makes each attempt run the Commands again, because the cluster may have accepted
        # writes since the last attempt.
        return json.dumps({"settings": text, "logins": logins, "attempt": now})

    known = pulumi.Output.all(context.owner, context.root.logins, context.now)
    # `stdin` inherits the secret flag from root's logins, so it needs no marking.
    stdin, flags = known.apply(document), (("--seed", first.steps.model.name), _peers(cluster))
    steps: list[StepCommand] = []
    for instance in [*(each for each in others if not each.steps.model.learner), first]:
        after = [prepared, *steps]
        steps.append(_run(instance, "backup-replaced", restore.wanted, after, *flags, stdin=stdin))
    return steps


def clean_up(
    cluster: Cluster, instances: Mapping[str, Instance], after: Sequence[pulumi.Resource]
) -> list[StepCommand]:
    """Delete the data from before a finished restore, if the inventory asks for that."""
    wanted = cluster.settings.restore
    if wanted is None or not wanted.rm_former_data:
        return []
    return [
        _run(instances[instance.name], "restore-clean", wanted, after)
        for instance in cluster.present
    ]


def record(
    context: ClusterContext, done: Sequence[pulumi.Resource], opts: pulumi.ResourceOptions
) -> list[pulumi.Resource]:
    """Record the restore's number and its declared source.

    The record waits for `done`, so it is written once all members are in the restored cluster.
    """
    number, wanted = context.plan.restore_number, context.cluster.settings.restore
    if not number:
        return []
    value = [number, wanted.source if wanted else ""]
    return [context.remember("restored", value, ordering.after(done, opts), permanent=False)]
