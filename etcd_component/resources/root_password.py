"""Root's password: generated or configured, and remembered by generation.

To change it, a run needs the password before: it logs in with that one.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass

import pulumi

from etcd_component.advice.text import render
from etcd_component.model import ROOT, Cluster, resource_names
from etcd_component.plan import adoption
from etcd_component.plan.root_password import unannounced_change, unchanged, unknown_former
from etcd_component.resources import display, generated, ordering
from etcd_component.resources.commands import persisted_value
from etcd_component.state.records.cluster import ClusterRecord


@dataclass(frozen=True, slots=True)
class RootCredentials:
    """How to log in to etcd as root."""

    password: pulumi.Output[str]
    logins: pulumi.Output[str]
    """Standard input of the agent's commands: a line as in `login_line`. While the password
    changes, a second line has the one before, which is valid until the cluster has the new one."""
    stash: pulumi.Resource
    """Remembers the password."""


def root_credentials(
    previous: ClusterRecord,
    cluster: Cluster,
    owner: pulumi.Output[str],
    opts: pulumi.ResourceOptions,
) -> RootCredentials:
    """The configured password, or one that is generated once and kept in the state.

    `owner` is the stack's ID. Raises RunError, before anything is changed, if the password before
    is unknown.
    """
    settings = cluster.settings
    number = settings.root_password_generation
    name = resource_names.root_password(cluster.name, number)
    protected = opts.merge(pulumi.ResourceOptions(protect=settings.safeguard))
    begun = "" if previous.owner else owner
    given = settings.root_password
    recorded = previous.access.root_passwords.get(number)
    if given and recorded and recorded != given and adoption.is_undecided(previous, cluster):
        # An update that the nodes refused has left a password that the running cluster never had.
        current = persisted_value(name, _record(given, owner), permanent=False, opts=opts)
    elif given:
        current = persisted_value(name, _record(given, begun), opts=protected)
    else:
        current = generated.stash(
            name, lambda random: _record(generated.password(random), begun), protected
        )
    abandoned = resource_names.root_password(cluster.name, number + 1)
    if number + 1 in previous.access.protected_generations:
        # A change was taken back. The next update deletes its password, once it is unprotected.
        persisted_value(abandoned, _record(""), opts=opts)
    before: pulumi.Input[dict[str, str]] = {}
    if number > 1:
        # If it is created only now, it is empty: root never had that password.
        before = persisted_value(
            resource_names.root_password(cluster.name, number - 1),
            _record(""),
            opts=opts,
        ).output
    is_recorded = recorded is not None or not pulumi.runtime.is_dry_run()
    passwords = pulumi.Output.all(current.output, before, owner).apply(
        lambda known: _passwords(cluster, *known, is_recorded=is_recorded)
    )
    return RootCredentials(
        passwords.apply(lambda known: known[0]),
        passwords.apply(lambda known: "".join(login_line(ROOT, password) for password in known)),
        current,
    )


def _record(
    password: pulumi.Input[str], begun: pulumi.Input[str] = ""
) -> dict[str, pulumi.Input[str]]:
    """What is remembered of a generation. `begun` is the stack's ID for the cluster's first."""
    begun = ordering.awaited(pulumi.Output.from_input(begun))
    return {"password": pulumi.Output.secret(password), "begun": begun}


def login_line(name: str, password: str) -> str:
    """A login as the agent reads it: one line of JSON, in ASCII."""
    return json.dumps({"name": name, "password": password}) + "\n"


def _passwords(
    cluster: Cluster,
    current: Mapping[str, str],
    before: Mapping[str, str],
    owner: str,
    *,
    is_recorded: bool,
) -> list[str]:
    """The new password, then the one before if it differs. Raises RunError.

    `current` and `before` are the records of two generations. A cluster's first has none before.
    `is_recorded` says whether the state has the current one after this run.
    """
    passwords = [current["password"], before.get("password", "")]
    is_first = cluster.settings.root_password_generation == 1 or current["begun"] == owner
    is_known = passwords[0] and (passwords[1] or is_first)
    error = unannounced_change(cluster, passwords[0]) if is_known else unknown_former(cluster)
    if error:
        raise display.run_error(
            render(str(error) + ". Root's password stays as it is", cluster.terms)
        )
    if passwords[0] == passwords[1]:
        display.warn(render(str(unchanged(cluster, is_recorded=is_recorded)), cluster.terms))
    return [password for password in dict.fromkeys(passwords) if password]
