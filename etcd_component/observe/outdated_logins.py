"""Finds the deletions that would fail because the SSH login in the state is outdated."""

from collections.abc import Collection, Mapping, Sequence

from etcd_component.advice.remedy import UP, Command, Remedy
from etcd_component.advice.text import Text, either, join
from etcd_component.model import Cluster, Login
from etcd_component.model.words import join_words
from etcd_component.observe import logins
from etcd_component.shared.io.parallel import for_each
from etcd_component.state import deletions, machines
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
    return _refusal(previous, deletions.by_login(previous, registered, clusters), today)


def refusal_to_leave(previous: LastUpdate, cluster: Cluster, today: Sequence[Login]) -> str:
    """The same for the members that leave in an update which takes back a destroy."""
    names = previous.leaving(cluster) if previous.is_partly_destroyed(cluster.name) else ()
    known = {login: [name] for name in names if (login := machines.claimed_with(previous, name))}
    return _refusal(previous, known, today)


def _refusal(
    previous: LastUpdate, deleted: Mapping[Login, Sequence[str]], today: Sequence[Login]
) -> str:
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
    flags = either("", " with --ssh-user or --ssh-key")
    return Text(
        "Pulumi deletes with the SSH login in the state, which no longer works, so nothing is"
        " deleted:\n{failed}\nFix: {fix}",
        failed=join("\n", lines),
        fix=Remedy("run {relogin}{flags}, and then {up}", relogin=RELOGIN, flags=flags, up=UP),
    )
