"""The steps of an instance's optional services, such as the timer for backups."""

from collections.abc import Mapping, Sequence
from types import MappingProxyType

import pulumi

from etcd_component.render import services
from etcd_component.render.service_input import ServiceInput, StepValue
from etcd_component.resources.steps.instance.steps import Steps
from etcd_component.shared.machine.node_services import SERVICES, Moment, NodeService

_Passwords = Mapping[str, pulumi.Output[str]]


def register(
    steps: Steps,
    moment: Moment,
    opts: pulumi.ResourceOptions,
    passwords: _Passwords = MappingProxyType({}),
) -> list[pulumi.Resource]:
    """Register the services that are installed at `moment` of an update, and return their steps.

    `passwords` is keyed by user name.
    """
    registered = []
    for service in services.list_due(steps.cluster, steps.model):
        if service.moment is moment:
            step_input = services.renderer(service).step_input(steps.cluster, steps.model)
            stdin = _stdin(steps, step_input, passwords)
            registered.append(
                register_step(steps, service, *step_input.flags, stdin=stdin, opts=opts)
            )
    return registered


def register_step(
    steps: Steps,
    service: NodeService,
    *flags: str | Sequence[str],
    opts: pulumi.ResourceOptions,
    stdin: pulumi.Input[str] | None = None,
) -> pulumi.Resource:
    """Register the step of a service, whose deletion runs the same command with `--remove`."""
    create = steps.command(service.command, *flags)
    delete = steps.command(service.command, "--remove")
    name = steps.name(service)
    return steps.machine.run(name, create=create, delete=delete, stdin=stdin, opts=opts)


def freeze(steps: Steps) -> None:
    """Keep the services of a lost machine in the state, because their deletion would connect.

    The services of `Moment.FILES` are skipped. They are registered with the machine's other files,
    which keeps them in the state too.
    """
    steps.freeze(*(each for each in SERVICES if each.moment is not Moment.FILES))


def _stdin(
    steps: Steps, step_input: ServiceInput, passwords: _Passwords
) -> pulumi.Input[str] | None:
    text = step_input.stdin
    if text is None:
        return None
    if not step_input.needs:
        # The text is not secret, so a preview shows which lines change.
        return text()
    known = {StepValue.OWNER: steps.context.owner, StepValue.ROOT_LOGINS: steps.context.root.logins}
    needed = [
        known[each] if isinstance(each, StepValue) else passwords[each.name]
        for each in step_input.needs
    ]
    return pulumi.Output.secret(pulumi.Output.all(*needed).apply(lambda values: text(*values)))
