"""The steps that make a member join, restart, leave, and remove other members."""

from collections.abc import Mapping, Sequence
from typing import Any

import pulumi

from etcd_component import render
from etcd_component.model import resource_names
from etcd_component.model.resource_names import Step
from etcd_component.plan.types import Removal
from etcd_component.remote_agent import agent_file
from etcd_component.remote_agent.command_line import without_sudo
from etcd_component.render.desired_state import SCHEMA, access_digest, passwords_digest
from etcd_component.resources.engine import ordering, placeholders
from etcd_component.resources.engine.rerun_triggers import Scripts
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.steps.instance import Instance
from etcd_component.resources.steps.instance.steps import Steps


def join(
    instance: Instance,
    bootstrap: pulumi.Stash,
    after: Sequence[pulumi.Resource],
    wait: pulumi.ResourceOptions | None = None,
) -> StepCommand:
    """Bootstrap the cluster, join it, or rejoin, once all in `after` are done and `wait` is over.

    The step ends when the member runs in the cluster. The `output` of `bootstrap` is a list of the
    cluster token and then the founders, each as `name=peer-url`.
    """
    steps, cluster = instance.steps, instance.steps.cluster
    learner = ["--learner"] if steps.model.learner else []
    version, peers = ("--version", cluster.settings.version), ("--peers", steps.member.peers)
    founding = bootstrap.output.apply(
        lambda record: [("--founders", ",".join(record[1:])), ("--token", record[0])]
    )
    if adopting := steps.plan.adopting:
        snapshot = ["--snapshot"] if steps.model == cluster.voters[0] else []
        adopt = ("--adopt", adopting.cluster_id)
        create = steps.command("join", *learner, version, peers, adopt, *snapshot)
    elif not steps.plan.bootstrap.is_allowed:
        create = steps.command("join", *learner, version, peers, "--new")
    else:
        create = steps.command("join", *learner, version, peers, more=founding)
    rejoin = [version, ("--peers", steps.member.rejoin_peers)] if steps.generation else []
    opts = steps.depending_on(
        instance.installed,
        # Ignore `create`, because it lists the peers at the time of the join. A later change of the
        # peers must not run the step again.
        ignore_changes=["create"],
        # If the whole cluster is destroyed, `bootstrap` is deleted too. Skip the script that leaves
        # the cluster in that case.
        deleted_with=bootstrap,
        protect=steps.is_protected,
    )
    # The `update` script names no founders, so it can join or rejoin, but never bootstrap.
    update, leave = steps.command("join", *learner, *rejoin), steps.command("leave")
    name, logins = steps.name("member"), steps.context.root.logins
    if steps.member.resumes_bootstrap:
        # This founder has waited for the others, and the token or the list of founders may have
        # been corrected meanwhile. After an interrupted update, only the agent knows which values
        # the member started with. So always pass both values again, by using `create` as `update`.
        update = create
    else:
        as_founder = Scripts(create, create, leave)
        update = steps.machine.reruns.choose_update_line(name, update, as_founder, logins)
    return steps.machine.run(
        name,
        create=create,
        update=update,
        delete=leave,
        stdin=logins,
        opts=ordering.after(after, opts).merge(wait),
    )


def remove(
    instances: Mapping[str, Instance],
    removal: Removal,
    reason: Step,
    after: Sequence[pulumi.Resource] = (),
) -> StepCommand:
    """Remove a member whose machine is gone, through the node of another member.

    `reason` is `lost`, or `former` for a member that never joined.
    """
    through, name, peer_url = instances[removal.through], removal.name, removal.peer_url
    steps, context = through.steps, through.steps.context
    options = [("--lost", f"{name}={peer_url}"), ("--peers", steps.cluster.peers_of(steps.model))]
    # Ignore all changes once the removal is done, or the step might run again through a node that
    # has not joined yet. Always ignore `create`, because it lists the peers at the time of the
    # removal.
    ignored = ["*" if removal.is_done else "create"]
    return steps.machine.run(
        resource_names.of_step(name, reason),
        # Omit the name of the instance whose node runs the step, because that name could become
        # wrong: `create` never changes, but the step moves to another node if that instance is
        # removed or lost in turn.
        create=context.owner.apply(
            lambda owner: steps.machine.agent_line(
                "remove-member", ("--cluster", steps.cluster.name, "--owner", owner), *options
            )
        ),
        stdin=context.root.logins,
        opts=steps.depending_on([*through.installed, *after], ignore_changes=ignored),
    )


def roll_out(
    instance: Instance, after: Sequence[pulumi.Resource], order: pulumi.ResourceOptions
) -> StepCommand:
    """Register the step that restarts the member if it runs with outdated files.

    The command line has the version and a fingerprint of the configuration, the unit, the CAs and
    the token key. A change of any of them makes Pulumi run the step again. The agent then decides
    whether a restart is needed and safe: see `agent/lifecycle/rollout.py`.

    The step depends on `after`. `order` makes it wait for further steps without depending on them.
    """
    steps, context = instance.steps, instance.steps.context
    model, pki, texts = steps.model, context.pki, steps.member.files
    keys = [pki.token_key.public_key_pem] if pki.token_key else []
    # Pass a hash of the files that etcd reads at its start as `--to`, so that a changed file runs
    # this Command again.
    fingerprint = pulumi.Output.all(pki.bundle, *keys).apply(
        lambda pems: [("--to", render.fingerprint(*texts, *pems))]
    )
    version = ("--version", steps.cluster.settings.version)
    create = steps.command("rollout", version, *steps.move, more=fingerprint)
    desired = _desired_state(steps, create)
    outputs: dict[str, Any] = {
        "client_url": model.client_url,
        "peer_url": model.peer_url,
        "desired": desired,
    }
    if ports := steps.member.former_peer_ports:
        outputs["former_peer_ports"] = list(ports)
    if model.node.resource_ids:
        outputs["resource_ids"] = _resource_ids(steps)
    if passwords := passwords_digest(steps.cluster):
        source = "".join(user.password or "" for user in steps.cluster.all_users)
        outputs["passwords"] = placeholders.mask_derived(source, pulumi.Output.secret(passwords))
    instance.register_outputs(
        {key: steps.machine.mask_if_host_unknown(each) for key, each in outputs.items()}
    )
    opts = steps.depending_on(after).merge(order)
    return steps.machine.run(
        steps.name("rollout"), create=create, stdin=context.root.logins, opts=opts
    )


def _desired_state(steps: Steps, rollout: pulumi.Output[str]) -> dict[str, Any]:
    """Return the instance's desired state, with which `status` compares node and member.

    The result is an output of the component that does not wait for the steps, so a failed update
    records it too. It includes the command line `rollout`: if the state has a Command with that
    line, the update has reached the member. The line is recorded without sudo, because the next
    person's login may differ in that.
    """
    model = steps.model
    return {
        "schema": SCHEMA,
        "cluster": steps.cluster.name,
        "name": model.name,
        "owner": steps.context.owner,
        "version": steps.cluster.settings.version,
        "quota": steps.cluster.settings.quota_bytes,
        "access": access_digest(steps.cluster),
        "learner": model.learner,
        "repair": model.repair,
        "rejoin": model.rejoin,
        "data_dir": model.data_dir,
        "client_url": model.client_url,
        "peer_url": model.peer_url,
        "program": agent_file.sha256(),
        "rollout": rollout.apply(without_sudo),
        # A rollout that is forced to run again has the same command line, and differs only in its
        # input `logging`. Record that input too, so that an outstanding repeat can be detected.
        "rollout_logging": steps.machine.reruns.desired_logging(steps.name("rollout")) or "",
    }


def _resource_ids(steps: Steps) -> Any:
    """Return the IDs of the machine's resources.

    New IDs are unknown in a saved plan, because a provider may invent them in a preview.
    """
    ids = steps.model.node.resource_ids
    if pulumi.runtime.is_dry_run() and steps.member.node.changes_resource_ids:
        return pulumi.Output.from_input(pulumi.UNKNOWN)
    return sorted(filter(None, ids))
