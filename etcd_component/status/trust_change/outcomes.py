"""These exceptions say why a change of TLS stops, or goes on without proof."""

from collections.abc import Sequence

from etcd_component.advice.remedy import UP, Action, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.model.words import join_words, some_of
from etcd_component.shared.diagnosis.rejections import NO_SUITE, NO_VERSION
from etcd_component.shared.patroni.scope import Scope

_COPY = (
    "write the client's files as before (`etcd-cluster client STACK NAME DIR`), copy them over"
    " those on each database server, and reload Patroni; do the same for any vip-manager, and"
    " restart it"
)
UNLOGGED = "etcd's log level hides whether they do"
"""The detail of a rejection that is only inferred from a connection that came back."""


class UnprovenError(Exception):
    """The members cannot show whether Patroni survives the change, so the update goes on."""


class StopError(Exception):
    """The next member must not change, because these scopes may depend on it."""

    def __init__(self, scopes: Sequence[Scope], evidence: str, step: Manual) -> None:
        """After the `step`, the update can go on."""
        super().__init__(evidence)
        self.scopes, self.evidence, self.step = scopes, evidence, step

    def message(self, member: str, *, restarts: bool) -> str:
        """Return the error of an update that stops before this member."""
        names = join_words(each.name for each in self.scopes)
        return Text(
            "the update stops before {member} {changes}, or Patroni demotes its primary in scope"
            " {names}: {evidence}.{caution} Fix: {fix}",
            member=member,
            changes="restarts" if restarts else "gets its new certificate files",
            names=some_of(each.name for each in self.scopes),
            evidence=self.evidence,
            caution=" Restart no member by hand." if restarts else "",
            fix=Remedy("{step}. Then run {up} again", step=self.step, up=UP)
            + Text(". To go on regardless, add {names} to {etcd_accept_demotion}", names=names),
        )


class RejectedError(StopError):
    """Handshakes between a changed member and database servers fail."""

    def __init__(
        self, scopes: Sequence[Scope], member: str, hosts: Sequence[str], detail: str
    ) -> None:
        """`detail` is that of a `Rejection`."""
        step = Manual(Action.OTHER, _COPY)
        if detail in {NO_VERSION, NO_SUITE}:
            step = Manual(Action.UNDO_EDIT, Text("undo the edit of {etcd_options}"))
        fail = "may fail" if detail == UNLOGGED else "fail"
        evidence = f"handshakes of {some_of(hosts)} with {member} {fail} ({detail})"
        super().__init__(scopes, evidence, step)


class SilentError(StopError):
    """Scopes have stopped renewing since the first member changed."""

    def __init__(self, scopes: Sequence[Scope]) -> None:
        """Their leaders renewed when the change began."""
        look = "correct what Patroni's log reports, until `patronictl list` shows a leader"
        super().__init__(
            scopes, "its leader has stopped renewing its lease", Manual(Action.LOOK, look)
        )


def unproven(member: str, reason: Exception) -> str:
    """Return the warning of an update that goes on with this member."""
    return (
        f"{member} changes without proof that Patroni can connect afterwards ({reason}). If it"
        " cannot, it demotes its primary. Check with `patronictl list` on each database server"
    )
