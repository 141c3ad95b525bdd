"""Finds the deletions that would fail because the SSH login in the state is outdated."""

from collections.abc import Collection, Sequence

from etcd_component.advice.remedy import UP, Command
from etcd_component.advice.text import Text, either, join
from etcd_component.agent.system.parallel import for_each
from etcd_component.model import Login
from etcd_component.model.words import join_words
from etcd_component.observe import logins
from etcd_component.state import deletions
from etcd_component.state.last_update import LastUpdate

RELOGIN = Command("etcd-cluster relogin")


def refusal(
    previous: LastUpdate,
    registered: Collection[str],
    today: Sequence[Login],
    clusters: Collection[str] | None,
) -> str:
    """Why the deletions of this run would fail; empty if they would not.

    `registered` are the names of all Commands of `clusters`; None stands for the whole stack.
    A machine that is off is no reason: it may be back when Pulumi connects.
    """
    deleted = deletions.by_login(previous, registered, clusters)
    if not deleted:
        return ""
    state = deletions.recorded_logins(previous)
    reasons = for_each(lambda login: logins.outdated(login, today, state), deleted)
    lines = [
        f"  {join_words(sorted(names))} on {login.user}@{login.host}, port {login.port}: {reason}"
        for (login, names), reason in zip(deleted.items(), reasons, strict=True)
        if reason
    ]
    if not lines:
        return ""
    return Text(
        "Pulumi deletes with the SSH login in the state, which no longer works, so nothing is"
        " deleted:\n{failed}\nFix: run {relogin}{flags}, and then {up}",
        failed=join("\n", lines),
        relogin=RELOGIN,
        flags=either("", " with --ssh-user or --ssh-key"),
        up=UP,
    )
