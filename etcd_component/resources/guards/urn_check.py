"""The guard against a changed URN, which would make Pulumi delete and recreate a component."""

from collections.abc import Sequence

import pulumi
from pulumi.runtime.resource import all_aliases, collapse_alias_to_urn

from etcd_component.resources import sdk
from etcd_component.resources.messages import display
from etcd_component.state.records.stack import StackRecord


def with_same_urn_required(
    previous: StackRecord, kind: str, name: str, opts: pulumi.ResourceOptions | None
) -> pulumi.ResourceOptions:
    """Return `opts` that register a component only if its URN or an alias matches the state.

    Otherwise the program ends with a RunError that names the alias to add.
    """
    opts = opts or pulumi.ResourceOptions()
    recorded = [each.urn for each in previous.resources if (each.kind, each.name) == (kind, name)]
    if not recorded:
        return opts

    def check(urns: Sequence[str]) -> None:
        if not {*map(_path, urns)} & {*map(_path, recorded)}:
            raise display.run_error(
                f"{name} has another parent than in the last update, so Pulumi would delete it with"
                f" its data and create {urns[0]}. It was not changed. Fix: restore its parent, or"
                f' add aliases=["{recorded[0]}"] to its ResourceOptions'
            )

    aliases: Sequence[pulumi.Input[str]]
    if isinstance(opts.parent, pulumi.resource.DependencyResource):
        # The SDK knows only the URN of a parent in another process, so no aliases are inherited.
        aliases = [collapse_alias_to_urn(a, name, kind, opts.parent) for a in opts.aliases or ()]
    else:
        aliases = all_aliases(opts.aliases, name, kind, opts.parent)
    checked = pulumi.Output.all(pulumi.create_urn(name, kind, opts.parent), *aliases).apply(
        sdk.shown_once(check)
    )

    async def no_dependencies() -> list[pulumi.Resource]:
        await checked.future()
        return []

    waiting = pulumi.ResourceOptions(depends_on=pulumi.Output.from_input(no_dependencies()))
    return pulumi.ResourceOptions.merge(opts, waiting)


def _path(urn: str) -> str:
    """Return the types and the name in a URN, without the stack's type, which the engine omits."""
    return urn.split("::", 2)[-1].removeprefix("pulumi:pulumi:Stack$")
