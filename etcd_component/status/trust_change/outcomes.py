"""Exceptions that say why a change of TLS stops, or goes on without proof that it is safe."""

from collections.abc import Sequence

from etcd_component.advice import database_servers
from etcd_component.advice.clients import PATRONI
from etcd_component.advice.remedy import UP, Action, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.plan.access.client_commands import ClientCommands
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.diagnosis.rejections import NO_SUITE, NO_VERSION
from etcd_component.shared.patroni.scope import Scope
from etcd_component.text.words import join_words, some_of


class UnprovenError(Exception):
    """The members cannot show whether Patroni survives the change, so the update goes on."""


class StopError(Exception):
    """The next member must not change, because Patroni may be unable to use any other member."""

    def __init__(self, scopes: Sequence[Scope], evidence: str, step: Manual | None) -> None:
        """Record the evidence, and the `step` after which the update can continue.

        Without a step, the fix is to give the clients their current files.
        """
        super().__init__(evidence)
        self.scopes, self.evidence, self.step = scopes, evidence, step

    def advise_on_new_files(self, plan: ClusterPlan, stack: str, *, is_shared: bool) -> str:
        """Describe how the scopes get their current files.

        `is_shared` says whether the stack has other clusters.
        """
        return ClientCommands(stack, plan.cluster.name if is_shared else "").renewal_advice(
            plan, self.scopes
        )

    def message(self, member: str, *, restarts: bool, new_files: str) -> str:
        """Return the error message for an update that stops before this member.

        `new_files` is the advice on renewing the clients' files.
        """
        names = join_words(each.name for each in self.scopes)
        return Text(
            "the update stops before {member} {changes}, or Patroni demotes its primary in scope"
            " {names}: {evidence}.{caution} Fix: {fix}",
            member=member,
            changes="restarts" if restarts else "gets its new certificate files",
            names=some_of(each.name for each in self.scopes),
            evidence=self.evidence,
            caution=" Restart no member by hand." if restarts else "",
            fix=Remedy(
                "{step}. Then run {up} again",
                step=self.step or Manual(Action.OTHER, new_files),
                up=UP,
            )
            + Text(". To go on regardless, add {names} to {etcd_accept_demotion}", names=names),
        )


class RejectedError(StopError):
    """Handshakes between a changed member and database servers fail."""

    def __init__(
        self, scopes: Sequence[Scope], member: str, hosts: Sequence[str], detail: str
    ) -> None:
        """Describe the failure. `detail` comes from a `Rejection`; empty if none was logged."""
        step = None
        if detail in {NO_VERSION, NO_SUITE}:
            step = Manual(Action.UNDO_EDIT, Text("undo the edit of {etcd_options}"))
        result = f"fail ({detail})" if detail else "may fail (etcd's log level hides that)"
        evidence = f"handshakes of {some_of(hosts)} with {member} {result}"
        super().__init__(scopes, evidence, step)


class SilentError(StopError):
    """Patroni leaders have stopped renewing their leases since the first member changed."""

    def __init__(self, scopes: Sequence[Scope]) -> None:
        """Describe the failure of scopes whose leaders still renewed when the change began."""
        look = (
            f"read {database_servers.LOG}, and correct what Patroni reports, until the status"
            " calls PostgreSQL healthy"
        )
        super().__init__(
            scopes, "its leader has stopped renewing its lease", Manual(Action.LOOK, look)
        )


def unproven_warning(member: str, reason: Exception, plan: ClusterPlan) -> str:
    """Return the warning that a member changes without proof that Patroni can connect."""
    clients = [each for each in plan.cluster.settings.clients if each.kind == PATRONI]
    check = (
        f"`{database_servers.TRY_LOGIN}` must print its table on each server."
        f" {database_servers.PREPARE}"
    )
    if clients and all(each.delivery for each in clients):
        check = database_servers.ASK_STATUS
    return Text(
        "{member} changes without proof that Patroni can connect afterwards ({reason}). If it"
        " cannot, it demotes its primary. Afterwards, {check}",
        member=member,
        reason=reason,
        check=check,
    )
