"""The steps that check a node, claim it for an instance, and guard it against an uninstall.

A claim is a file that names the node's stack, so that no other stack can change the node. The steps
run the agent, our program on the node.
"""

from collections.abc import Sequence
from functools import partial

import pulumi

from etcd_component.model import resource_names, resource_types
from etcd_component.remote_agent import agent_file, yaml_reader
from etcd_component.remote_agent.command_line import if_present_script
from etcd_component.remote_agent.timing_flags import timing_flags
from etcd_component.render.services import preflight_flags
from etcd_component.resources.engine import ordering
from etcd_component.resources.engine.rerun_triggers import Scripts
from etcd_component.resources.guards import immutable_fields_guard
from etcd_component.resources.steps import agent_delivery, fenced_machines
from etcd_component.resources.steps.commands import persist_value
from etcd_component.resources.steps.instance import unfinished_destroy
from etcd_component.resources.steps.instance.steps import Steps


def claim(steps: Steps, after: Sequence[pulumi.Resource]) -> pulumi.Resource:
    """Upload the agent, which checks the node and claims it for this instance."""
    model = steps.model
    # If the address is corrected before the instance has joined, the claim's resource is replaced,
    # so it must be neither protected nor kept unchanged.
    is_corrected = steps.member.node.corrects_address
    subject = _checked_subject(steps)
    own = pulumi.ResourceOptions(
        ignore_changes=None if is_corrected else ["create"],
        protect=steps.is_protected and not is_corrected,
    )
    # Store the password of etcd's user root before the claim. A state with a claimed node but
    # without that password would be taken for an unfinished destroy.
    password = [steps.context.root.stash] if steps.member.node.is_new else []
    return agent_delivery.claim(
        steps.machine,
        model.name,
        scripts=lambda path: _scripts(steps, path, subject),
        ready=subject,
        options=lambda needed: steps.depending_on([*needed, *after]),
        more=ordering.after([*password, *unfinished_destroy.guard_again(steps)], own),
        generation=steps.generation,
        first_address=steps.member.node.first_address,
        prelude=_export_pyyaml(steps),
    )


def _export_pyyaml(steps: Steps) -> str:
    """Return the line that gives the claim PyYAML during an adoption, or an empty string.

    A recorded line stays until the agent changes, so that it is never the reason for a rerun.
    """
    is_same_agent = steps.member.node.claimed_agent == agent_file.sha256()
    line = steps.machine.reruns.recorded_stdin(steps.name("node")).partition("\n")[0]
    if is_same_agent and line.startswith(yaml_reader.EXPORT):
        return f"{line}\n"
    return f"{yaml_reader.EXPORT}{yaml_reader.packed()}\n" if steps.plan.adopting else ""


def _checked_subject(steps: Steps) -> pulumi.Output[Sequence[str]]:
    """Return `steps.subject` as an Output that fails if an immutable field has changed."""
    member = steps.member
    recorded = persist_value(
        resource_names.origin(member.name),
        [*member.node.origin],
        permanent=not member.node.corrects_origin,
        opts=pulumi.ResourceOptions(parent=steps.parent),
    )

    def checked(subject: Sequence[str], stashed: Sequence[str] | None) -> Sequence[str]:
        immutable_fields_guard.require_match(member, stashed, steps.cluster)
        return subject

    return pulumi.Output.all(steps.subject, recorded.output).apply(lambda known: checked(*known))


def _scripts(
    steps: Steps, path: pulumi.Output[str], subject: pulumi.Output[Sequence[str]]
) -> Scripts:
    model, settings = steps.model, steps.cluster.settings

    ports = ("--client-port", str(model.client_port), "--peer-port", str(model.peer_port))
    desired = [
        *steps.counters,
        ("--address", model.node.address, *ports),
        *([("--listen-address", model.listen_address)] if model.listen_address else []),
        ("--data", model.data_dir),
        ("--method", settings.install),
        *([("--uninstall-remove", "data")] if settings.rm_data else []),
        *([("--uninstall-remove", "software")] if settings.rm_pkg else []),
        *(("--prune", name) for name in steps.member.node.prunes),
    ]
    names = [("--cert-name", name) for name in model.cert_names]
    if move := steps.member.move:
        desired += [("--moved-to", model.node.address), *steps.move, *names]
        names = []
        if former := move.expects_data_from:
            desired.append(("--moved-from", former))
    # Pass these options only to the first run, in `create`, whose later changes are ignored. The
    # agent uses the peers to ask whether old data on the node belongs to a removed member.
    once = ("--peers", steps.member.peers, "--quota", str(settings.quota_bytes))
    now = steps.context.now if steps.member.node.is_new else 0
    removal = [
        *steps.counters,
        *(["--remove-data"] if settings.rm_data else []),
        *(["--remove-software"] if settings.rm_pkg else []),
        *([] if settings.final_snapshot else ["--no-final-snapshot"]),
    ]
    first = [*desired, ["--clock", pulumi.Output.from_input(now).apply(str), *once], *names]
    first += preflight_flags(steps.cluster, model)
    first += timing_flags(steps.cluster)
    if steps.member.node.needs_age:
        first.append(("--needs-age",))
    if adoption := steps.plan.adopting:
        first.append(("--adopt", adoption.cluster_id, "--version", settings.version))
    line = partial(steps.machine.uploaded_agent_line, path, subject)
    return Scripts(
        line("claim", agent_file.sha256(), first),
        line("claim", agent_file.sha256(), desired),
        line("uninstall", f"/etc/etcd/{model.cluster}/claim", removal),
    )


def removal_check(steps: Steps, claimed: pulumi.Resource) -> pulumi.Resource:
    """Register the check that refuses to uninstall a member which etcd still lists.

    The check is the Command's delete script. Pulumi skips that script if the whole cluster is
    deleted, and decides so anew in each run. No permission to uninstall is stored on the node, so a
    refused destroy leaves none behind.

    Return the resource that the other steps of the node depend on. A destroy therefore deletes this
    Command only after the `guard` Commands of all nodes, directly before the uninstalls.
    """
    model, machine, name = steps.model, steps.machine, steps.name("removal-check")
    if (model.lost or model.is_absent) and not machine.reruns.has_command(name):
        return claimed  # The node may keep the agent of a release that lacks the command.
    return machine.run(
        name,
        create=None,
        delete=steps.subject.apply(
            lambda subject: machine.first_contact_line(
                "removal-check", *subject, options=steps.counters
            )
        ),
        stdin=if_present_script(model.name),
        opts=steps.depending_on([claimed], deleted_with=steps.context.owner_record),
    )


def guard(steps: Steps, checked: pulumi.Resource, order: pulumi.ResourceOptions) -> pulumi.Resource:
    """Register the Command that makes the node refuse its uninstall until the Command is deleted.

    Other steps wait for this Command only in an adoption. That way, `etcd_safeguard` can be turned
    off while a machine is dead.
    """
    machine, settings = steps.machine, steps.cluster.settings

    def line(*flags: str | Sequence[str]) -> pulumi.Output[str]:
        options = [*steps.counters, *flags]
        return steps.subject.apply(
            lambda subject: machine.first_contact_line("guard", *subject, options=options)
        )

    snapshot = [] if settings.keeps_final_snapshot else ["--no-final-snapshot"]
    fenced = fenced_machines.guard_options(steps.context)
    return machine.run(
        steps.name("guard"),
        create=line(*(["--safeguard"] if settings.safeguard else []), *snapshot, *fenced),
        delete=line("--remove", *snapshot),
        stdin=if_present_script(steps.model.name),
        opts=pulumi.ResourceOptions.merge(steps.depending_on([checked]), order),
    )


def add_data_notice(steps: Steps, checked: pulumi.Resource, *, address_is_output: bool) -> None:
    """Register a resource whose name says whether deleting the instance deletes its data.

    The resource does nothing. It exists because `pulumi destroy` previews only types and names.
    """
    model, recorded = steps.model, steps.member.node.data_notices
    machine = f" on {resource_names.without_separator(model.node.address)}"
    if address_is_output and not any(f"{machine}, " in each for each in recorded):
        # A saved plan must know every resource name, but a new machine's address is unknown then.
        # So omit the address. Later updates keep the name as it is.
        machine = ""
    fate = "deleted with it" if steps.cluster.settings.rm_data else "kept"
    if steps.plan.adopting and steps.cluster.settings.rm_data:
        # The update that finishes the adoption keeps this name, so it must also be true afterwards.
        fate = "deleted with it only after a finished adoption"
    if model.lost:
        fate = resource_names.LOST_DATA
    elif steps.context.is_retained:
        fate = "kept"
    name = f"{model.name}: {model.data_dir}{machine}, {fate}"
    # List the recorded names as aliases, so that a changed name is a rename. Otherwise a preview
    # would show the data as deleted.
    aliases = [pulumi.Alias(name=former) for former in recorded if former != name]
    # Nothing depends on this resource, so a destroy reaches it first. Protect it while
    # `etcd_safeguard` is on, so that a refused destroy does not delete it.
    opts = steps.depending_on([checked], protect=steps.is_protected, aliases=aliases)
    pulumi.ComponentResource(resource_types.DATA_DIRECTORY, name, None, opts)
