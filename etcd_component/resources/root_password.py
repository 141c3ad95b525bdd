"""Root's password: generated or configured, and remembered by generation.

To change it, a run needs the password before: it logs in with that one.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass

import pulumi

from etcd_component.model import ROOT, Cluster, resource_names, resource_types
from etcd_component.model.errors import ConfigurationError
from etcd_component.plan.root_password import unannounced_change, unknown_former
from etcd_component.resources import generated
from etcd_component.resources.commands import persisted_value
from etcd_component.state.last_update import LastUpdate


@dataclass(frozen=True, slots=True)
class RootCredentials:
    """How to log in to etcd as root."""

    password: pulumi.Output[str]
    logins: pulumi.Output[str]
    """Standard input of the agent's commands: a line as in `login_line`. While the password
    changes, a second line has the one before, which is valid until the cluster has the new one."""


def root_credentials(
    previous: LastUpdate,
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
    begun = "" if previous.is_stashed(resource_names.record(cluster.name, "owner")) else owner
    if given := settings.root_password:
        current = persisted_value(previous, name, _record(given, begun), opts=protected)
    else:
        current = generated.stash(
            previous, name, lambda random: _record(generated.password(random), begun), protected
        )
    abandoned = resource_names.root_password(cluster.name, number + 1)
    if previous.is_protected(resource_types.STASH, abandoned):
        # A change was taken back. The next update deletes its password, once it is unprotected.
        persisted_value(previous, abandoned, _record(""), opts=opts)
    before: pulumi.Input[dict[str, str]] = {}
    if number > 1:
        # If it is created only now, it is empty: root never had that password.
        before = persisted_value(
            previous,
            resource_names.root_password(cluster.name, number - 1),
            _record(""),
            opts=opts,
        ).output
    passwords = pulumi.Output.all(current.output, before, owner).apply(
        lambda known: _passwords(cluster, *known)
    )
    return RootCredentials(
        passwords.apply(lambda known: known[0]),
        passwords.apply(lambda known: "".join(login_line(ROOT, password) for password in known)),
    )


def _record(
    password: pulumi.Input[str], begun: pulumi.Input[str] = ""
) -> dict[str, pulumi.Input[str]]:
    """What is remembered of a generation. `begun` is the stack's ID for the cluster's first."""
    return {"password": pulumi.Output.secret(password), "begun": begun}


def login_line(name: str, password: str) -> str:
    """A login as the agent reads it: one line of JSON, in ASCII."""
    return json.dumps({"name": name, "password": password}) + "\n"


def _passwords(
    cluster: Cluster, current: Mapping[str, str], before: Mapping[str, str], owner: str
) -> list[str]:
    """The new password, then the one before if it differs. Raises RunError."""
    passwords = [current["password"], before.get("password", "")]
    error = refusal(cluster, *passwords, founded=current["begun"] == owner)
    if error:
        raise pulumi.RunError(f"{error}. Root's password stays as it is")
    return [password for password in dict.fromkeys(passwords) if password]


def refusal(
    cluster: Cluster, current: str, before: str, *, founded: bool
) -> ConfigurationError | None:
    """Why root's password cannot change to what the settings say, and the fix; None if it can.

    `current` is the remembered password of the wanted generation, `before` that of the generation
    before; each is empty if there is none. `founded`: the cluster was created with the wanted
    generation.
    """
    settings = cluster.settings
    number = settings.root_password_generation
    if not current or (number > 1 and not before and not founded):
        return unknown_former(cluster)
    return unannounced_change(cluster, current)
