"""The steps for authentication, roles and users.

The first voter's node runs all of these steps, one after another, and each `steps` argument belongs
to that node. The order matters: etcd refuses a request that overlaps a change of authentication,
and a user needs its roles.

A user or role is held if a hold keeps it valid while a client's servers change to new credentials.
"""

import functools
import json
from collections.abc import Sequence

import pulumi

from etcd_component.model import Role, User, resource_names
from etcd_component.render import access
from etcd_component.resources import sdk
from etcd_component.resources.engine import local_files, ordering, random_values, rerun_triggers
from etcd_component.resources.guards import hold
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance.steps import Steps
from etcd_component.resources.steps.root_password import login_line
from etcd_component.shared.access.names import excluding


def enable_authentication(steps: Steps, opts: pulumi.ResourceOptions) -> pulumi.Resource:
    """Create user and role root, set root's password, and run `auth enable` unless it stays off."""
    cluster = steps.cluster
    # If root's password changes, the agent refuses to remove a role or user in the same update,
    # because the removal would log in with the previous password. So tell the agent which roles and
    # users remain.
    remaining = []
    if cluster.settings.root_password_generation > 1:
        remaining.append(("--peers", cluster.peers_of(steps.model)))
        remaining += (("--role", role.name) for role in cluster.all_roles)
        remaining += (("--user", user.name) for user in cluster.all_users)
    return steps.machine.run(
        resource_names.authentication(cluster.name),
        create=_command(steps, "access", *remaining, counters=_counters(steps)),
        stdin=steps.context.root.logins,
        opts=opts,
    )


def _counters(steps: Steps) -> list[tuple[str, str]]:
    """Return the repair and restore counters as options, so that a higher one runs a step again.

    A restored cluster needs that, because it has the users and passwords of the backup.
    """
    numbers = [("--repair", steps.model.repair), ("--restored", steps.context.plan.restore_number)]
    return [(flag, str(number)) for flag, number in numbers if number]


def _command(
    steps: Steps,
    subcommand: str,
    *options: str | Sequence[str],
    counters: Sequence[tuple[str, str]] = (),
) -> pulumi.Output[str]:
    """Return a command line for the agent on the first voter."""
    context, first, machine = steps.context, steps.model, steps.machine
    # Use `--instance`, because `--name` names the role or user here.
    subject = ("--cluster", first.cluster, "--instance", first.name, "--owner")
    off = [] if context.cluster.settings.requires_login else ["--auth-off"]
    return context.owner.apply(
        lambda owner: machine.agent_line(subcommand, (*subject, owner), *counters, *off, *options)
    )


class DeclaredAccess:
    """All declared roles and users, created by one Command.

    The official provider keeps each Command's SSH connection open until the run ends, so a Command
    per user would need a session each. Each role and user still has a Command of its own, which
    connects only when it is deleted.

    Pulumi saves the whole state twice for each Command that changes. So the Command of a role or
    user records only the stub, and has no input that its deletion does not need, such as a counter.
    """

    passwords: dict[str, pulumi.Output[str]]
    """The password of each user and client that has one. It resolves once etcd accepts it."""
    desired_passwords: dict[str, pulumi.Output[str]]
    """The same passwords, which resolve without waiting for etcd."""
    done: list[pulumi.Resource]
    """The Commands for the roles and users, in order."""
    enabled: pulumi.Resource
    """The earlier Command that sets root's password and enables authentication."""

    def __init__(
        self,
        steps: Steps,
        first: pulumi.Resource,
        enabled: pulumi.Resource,
        passwords: dict[str, pulumi.Output[str]],
        opts: pulumi.ResourceOptions,
    ) -> None:
        """Register the roles and then the users, so that a user is removed before its roles.

        `first` is the step that joins the first voter. Roles and users are removed through that
        member, so their removal must come before the member leaves.

        `enabled` is the step that turns authentication on. If it is deleted too, no role or user is
        removed. Only `pulumi destroy` deletes it, for the whole cluster or as a dependent of one
        member, and neither is a reason to remove a user.
        """
        cluster = steps.cluster
        self._steps, self.enabled = steps, enabled
        self._root_logins = ordering.without_dependencies(steps.context.root.logins)
        self._opts = pulumi.ResourceOptions.merge(
            opts, pulumi.ResourceOptions(depends_on=[first, enabled], deleted_with=enabled)
        )
        local_files.offer_launcher_to_deletions(rerun_triggers.stubs_of_deletions())
        self.passwords = {}
        self.done = []
        self.desired_passwords = passwords
        for role in cluster.all_roles:
            self._remove_on_delete("role", role.name, _role_line(role))
        for user in cluster.all_users:
            password = passwords.get(user.name, pulumi.Output.from_input(""))
            content = password.apply(functools.partial(_user_line, user))
            self._remove_on_delete("user", user.name, content)
        self._deletes_held = self._retire_held()
        if self.done or self._deletes_held or cluster.settings.unmanaged_access == "remove":
            created = self._create_all(passwords)
            # Make each password wait for the Command, so that no client gets it before etcd accepts
            # it.
            self.passwords = {
                name: pulumi.Output.all(password, created.urn).apply(lambda known: known[0])
                for name, password in passwords.items()
            }

    def _remove_on_delete(self, kind: str, name: str, content: pulumi.Input[str]) -> None:
        """Register a Command that removes a role or user when the Command is deleted.

        `content` serves only to make a preview show a change. It follows root's login on standard
        input, where the agent ignores it.
        """
        delete = _command(self._steps, f"drop-{kind}", ("--name", name))
        # `enabled` already depends on the stack's ID and root's password. Each dependency that is
        # repeated here would add a URN or two to the state.
        stdin = pulumi.Output.concat(self._root_logins, content)
        self._run(f"{kind}-{name}", stdin, delete=ordering.without_dependencies(delete))

    def _retire_held(self) -> bool:
        """Disarm the deletions of held users and roles that would run on a previous first voter.

        That node may leave with an older agent, so no hold would protect the users and roles there.
        Such a Command stays for this update without its delete script, and the release of the hold
        removes the user or role instead.

        Return whether the engine deletes the Command of a held user or role on the current first
        voter.
        """
        steps, cluster = self._steps, self._steps.cluster
        held = steps.plan.delivery.hold
        retired = {
            "role": excluding(held.roles, (each.name for each in cluster.all_roles)),
            "user": excluding(held.users, (each.name for each in cluster.all_users)),
        }
        names = [f"{cluster.name}-{kind}-{name}" for kind in retired for name in retired[kind]]
        here = {name: steps.machine.reruns.deletes_here(name) for name in names}
        for name in names:
            if here[name] is False:
                steps.machine.run(name, create=None, opts=self._opts)
        return any(here.values())

    def _create_all(self, passwords: dict[str, pulumi.Output[str]]) -> pulumi.Resource:
        cluster = self._steps.cluster
        remove = ["--remove"] if cluster.settings.unmanaged_access == "remove" else []
        options = access.options(cluster.all_roles, cluster.all_users)
        logins = [
            password.apply(functools.partial(login_line, name))
            for name, password in passwords.items()
        ]
        counters = _counters(self._steps)
        create = _command(self._steps, "declare", *remove, *options, counters=counters)
        stdin = pulumi.Output.concat(self._steps.context.root.logins, *logins)
        return self._run("declared", stdin, create=create)

    def _run(
        self,
        name: str,
        stdin: pulumi.Output[str],
        *,
        create: pulumi.Output[str] | None = None,
        delete: pulumi.Output[str] | None = None,
    ) -> pulumi.Resource:
        # Replacing the Command of a role or user runs its delete script, which removes that role or
        # user. So also replace the Command that creates all roles and users, to create it again.
        after = pulumi.ResourceOptions(
            depends_on=sdk.by_urn(self.done[-1:]),
            replace_with=None if create is None else list(self.done),
        )
        steps, held = self._steps, self._steps.plan.delivery.hold
        name = f"{steps.cluster.name}-{name}"
        if create is not None and (held.users or held.roles):
            after = after.merge(
                hold.place_before(
                    steps,
                    name,
                    create,
                    stdin,
                    after=self.enabled,
                    takes_away=True,
                    even_if_idle=self._deletes_held,
                )
            )
        # Releases up to 0.10 recorded the whole launcher for each role and user. Replacing it with
        # the stub runs nothing, but takes time, which a recovery does not have.
        shrinks = create is None and not steps.machine.reruns.has_stub(name)
        command = steps.machine.run(
            name,
            create=create,
            delete=delete,
            stdin=stdin,
            runs_in_destroy=False,
            keep_launcher=steps.context.plan.may_recover or not shrinks,
            opts=pulumi.ResourceOptions.merge(self._opts, after),
        )
        self.done.append(command)
        return command


def user_passwords(
    context: ClusterContext, opts: pulumi.ResourceOptions
) -> dict[str, pulumi.Output[str]]:
    """Return the password of each declared user that has one, by name.

    This registers resources, so call it only once for a cluster.
    """
    users = context.cluster.all_users
    return {user.name: _password(context, user, opts) for user in users if user.has_password}


def _password(
    context: ClusterContext, user: User, opts: pulumi.ResourceOptions
) -> pulumi.Output[str]:
    """Return the configured password, or one that is generated once per generation."""
    if user.password is not None:
        return pulumi.Output.secret(user.password)
    name = resource_names.user_password(context.cluster.name, user.name, user.password_generation)
    stash = random_values.stash(name, random_values.password, opts)
    return stash.output.apply(_require_password)


def _require_password(password: str | None) -> str:
    if password is None:
        raise ValueError("the state has lost a generated password")
    return password


def _role_line(role: Role) -> str:
    """Return a role as one line of JSON, in the same format as a login."""
    permissions = [access.permission_words(permission) for permission in role.permissions]
    return json.dumps({"name": f"role {role.name}", "permissions": permissions}) + "\n"


def _user_line(user: User, password: str) -> str:
    return json.dumps({"name": user.name, "password": password, "roles": list(user.roles)}) + "\n"
