"""The resources that keep root's password, generated or configured, for each generation.

The user increments the generation to change the password. The previous generation's password is
kept too, because the update must log in with it to make the change.
"""

import json
from dataclasses import dataclass

import pulumi

from etcd_component.model import ROOT, Cluster, resource_names
from etcd_component.plan.access.types import RootPasswordPlan
from etcd_component.resources.engine import ordering, random_values
from etcd_component.resources.guards.root_password_guard import check_passwords
from etcd_component.resources.steps.commands import persist_value


@dataclass(frozen=True, slots=True)
class RootCredentials:
    """The credentials with which the agent logs in to etcd as root."""

    password: pulumi.Output[str]
    logins: pulumi.Output[str]
    """The `login_line` that the agent's commands read from standard input.

    While the password changes, a second line has the previous password, which is valid until the
    cluster has the new one.
    """
    stash: pulumi.Resource
    """The Stash that keeps the password."""


def root_credentials(
    cluster: Cluster,
    plan: RootPasswordPlan,
    owner: pulumi.Output[str],
    opts: pulumi.ResourceOptions,
) -> RootCredentials:
    """Register the configured password, or one that is generated once and kept in the state.

    `owner` is the stack's ID. Raises RunError, before anything is changed, if the previous password
    is unknown.
    """
    settings = cluster.settings
    number = settings.root_password_generation
    name = resource_names.root_password(cluster.name, number)
    protected = opts.merge(pulumi.ResourceOptions(protect=bool(settings.safeguard)))
    begun = owner if plan.is_first else ""
    given = settings.root_password
    if given and plan.is_corrected:
        current = persist_value(name, _record(given, owner), permanent=False, opts=opts)
    elif given:
        current = persist_value(name, _record(given, begun), opts=protected)
    else:
        current = random_values.stash(
            name, lambda random: _record(random_values.password(random), begun), protected
        )
    if plan.releases_next:
        abandoned = resource_names.root_password(cluster.name, number + 1)
        persist_value(abandoned, _record(""), opts=opts)
    before: pulumi.Input[dict[str, str]] = {}
    if number > 1:
        # Register the previous generation's Stash to read its recorded password. If the state has
        # no such Stash, root never had that generation, and the Stash gets an empty password.
        before = persist_value(
            resource_names.root_password(cluster.name, number - 1),
            _record(""),
            opts=opts,
        ).output
    is_recorded = plan.is_recorded or not pulumi.runtime.is_dry_run()
    passwords = pulumi.Output.all(current.output, before, owner).apply(
        lambda known: check_passwords(cluster, *known, is_recorded=is_recorded)
    )
    return RootCredentials(
        passwords.apply(lambda known: known[0]),
        passwords.apply(lambda known: "".join(login_line(ROOT, password) for password in known)),
        current,
    )


def _record(
    password: pulumi.Input[str], begun: pulumi.Input[str] = ""
) -> dict[str, pulumi.Input[str]]:
    """Return the value of a generation's Stash.

    `begun` is the stack's ID if the cluster was created with this generation, and otherwise empty.
    """
    begun = ordering.without_dependencies(pulumi.Output.from_input(begun))
    return {"password": pulumi.Output.secret(password), "begun": begun}


def login_line(name: str, password: str) -> str:
    """Return a login as the agent reads it: one line of JSON, in ASCII."""
    return json.dumps({"name": name, "password": password}) + "\n"
