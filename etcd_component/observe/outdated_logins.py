"""Finds the deletions that would fail because the SSH login in the state is outdated."""

from collections.abc import Collection, Mapping, Sequence

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, either, join
from etcd_component.model import Cluster, Login
from etcd_component.model.words import join_words
from etcd_component.observe import logins
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.operations.operations import Operation
from etcd_component.ssh.failures import RELOGIN, kind_of
from etcd_component.state.records.stack import StackRecord


def refusal(
    previous: StackRecord,
    registered: Collection[str],
    today: Sequence[Login],
    clusters: Collection[str] | None,
) -> str:
    """Why the deletions of this run would fail; empty if they would not.

    `registered` are the names of all Commands of `clusters`; None stands for the whole stack.
    A machine that is off is no reason: it may be back when Pulumi connects.
    """
    deleted: dict[Login, list[str]] = {}
    for each in previous.deletions:
        if each.name not in registered and (clusters is None or each.cluster in clusters):
            deleted.setdefault(each.login, []).append(each.name)
    return _refusal(previous, deleted, today)


def refusal_to_leave(previous: StackRecord, cluster: Cluster, today: Sequence[Login]) -> str:
    """The same for the members that leave in an update which takes back a destroy."""
    record = previous.cluster(cluster.name)
    names = record.leaving(cluster) if Operation.DESTROY in record.under_way else ()
    known = {login: [name] for name in names if (login := record.of(name).claimed_with)}
    return _refusal(previous, known, today)


def _refusal(
    previous: StackRecord, deleted: Mapping[Login, Sequence[str]], today: Sequence[Login]
) -> str:
    if not deleted:
        return ""
    reasons = for_each(lambda login: logins.outdated(login, today, previous.logins), deleted)
    lines = [
        f"  {join_words(sorted(names))} on {login.user}@{login.host}, port {login.port}: " + reason
        for (login, names), reason in zip(deleted.items(), reasons, strict=True)
        if reason
    ]
    if not lines:
        return ""
    if all(kind_of(reason) for reason in reasons if reason):
        return join("\n", ["These deletions would fail, so nothing is deleted:", *lines])
    flags = either("", " with --ssh-user or --ssh-key")
    return Text(
        "Pulumi deletes with the SSH login in the state, which no longer works, so nothing is"
        " deleted:\n{failed}\nThe state needs today's login. Fix: {fix}",
        failed=join("\n", lines),
        fix=Remedy("run {relogin}{flags}, and then {up}", relogin=RELOGIN, flags=flags, up=UP),
    )
