"""What the program asks of the members during a credential rotation, after the update's steps.

Each method blocks, may be repeated, and raises InspectionError.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict

from etcd_component.model import Instance
from etcd_component.plan.types import ClusterPlan
from etcd_component.remote_agent.command_line import proves
from etcd_component.resources.steps.root_password import login_line
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.access.names import besides
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.collect import nodes
from etcd_component.status.collect.facts import document_in

_SECONDS = 150
"""A timeout that exceeds the time limit of the agent's commands."""


class PartlyReleasedError(InspectionError):
    """The former logins have ended, but a member may still accept the former certificates."""


class HeldAccess:
    """The held logins and certificates of a cluster. All passwords are the new ones, by user."""

    def __init__(self, plan: ClusterPlan, owner: str, logins: str) -> None:
        """Take the stack's ID, and root's logins as the agent reads them."""
        self._cluster, self._owner, self._logins = plan.cluster, owner, logins

    def outdated(self, passwords: Mapping[str, str]) -> set[str]:
        """Return the users that lack their new password; all while authentication is off."""
        if not passwords:
            return set()
        return {
            *document_in(self._on_a_voter("outdated-logins", passwords), "outdated")["outdated"]
        }

    def admit_interim(self, passwords: Mapping[str, str]) -> dict[str, str]:
        """Return the name of an interim user for each user, with its roles and its new password."""
        if not passwords:
            return {}
        return {**document_in(self._on_a_voter("interim-users", passwords), "interim")["interim"]}

    def set_passwords(self, passwords: Mapping[str, str]) -> None:
        """End the former passwords. The interim users stay."""
        if passwords:
            self._on_a_voter("retire", passwords)

    def release(self, ended: Hold, passwords: Mapping[str, str]) -> None:
        """Carry out what this part of the hold has deferred. What is declared again stays.

        A member that fails does not keep the others from revoking.
        """
        cluster = self._cluster
        if ended.users or ended.roles:
            users = besides(ended.users, (each.name for each in cluster.all_users))
            roles = besides(ended.roles, (each.name for each in cluster.all_roles))
            named = {"--interim": ended.users, "--user": users, "--role": roles}
            flags = [word for flag in named for name in named[flag] for word in (flag, name)]
            due = {name: passwords[name] for name in ended.users if name in passwords}
            self._on_a_voter("retire", due, flags)

        def fault(member: Instance) -> str:
            try:
                self._run(member, ["release"], json.dumps(asdict(ended)))
            except InspectionError as error:
                return str(error)
            return ""

        if ended and (faults := [*filter(None, for_each(fault, cluster.present))]):
            raise PartlyReleasedError("; ".join(faults))

    def _on_a_voter(
        self, command: str, passwords: Mapping[str, str], flags: Sequence[str] = ()
    ) -> str:
        off = [] if self._cluster.settings.requires_login else ["--auth-off"]
        stdin = self._logins + "".join(login_line(*each) for each in passwords.items())
        faults = []
        for voter in self._cluster.voters:
            try:
                return self._run(voter, [command, *off, *flags], stdin)
            except InspectionError as error:
                faults.append(str(error))
        raise InspectionError("; ".join(faults))

    def _run(self, member: Instance, words: Sequence[str], stdin: str) -> str:
        if member.is_absent:
            raise InspectionError(f"{member.name}: this update leaves it out")
        subject = ["--cluster", member.cluster, "--instance", member.name, "--owner", self._owner]
        login = member.node.login
        try:
            output = nodes.run_agent(login, [*words, *subject], _SECONDS, stdin.encode())
        except (InspectionError, OSError) as error:
            raise InspectionError(f"{member.name}: {error}") from error
        if not proves(output):
            raise InspectionError(f"{member.name}: its login did not run the agent")
        return output
