"""The closing lines of a recovery, which say whether each scope has a primary.

Nothing here performs I/O.
"""

from collections.abc import Collection

from etcd_component.advice.text import Text, join
from etcd_component.shared.io.printable import printable
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.status.output.primaries import MOST_SCOPES, describe_change, has_primary
from etcd_component.text.words import join_words

_FOLLOW_FIX = Text(
    "Patroni may need a minute to find etcd again. Run {etcd-cluster:status}, and follow its fix."
)
"""The step after any trouble. The status asks the servers, and so knows more than the keys show."""
_RESUME = Text("Run {etcd-cluster:status}, which says whether and how to resume.")
"""A resume can discard commits, so only the gate of the status advises it."""
_CHECK_REST = Text("Run {etcd-cluster:status} to check the rest.")


def describe_primaries(
    cluster: str,
    before: ScopesReading,
    after: ScopesReading,
    stopped: Collection[str],
    *,
    expects_patroni: bool,
) -> tuple[str, bool]:
    """Return a line for each scope and the one next step, and whether they warn.

    `stopped` has the prefixes of the scopes whose leader was not seen to renew its key after the
    recovery. `expects_patroni` says whether there is a sign of Patroni other than its keys. The
    text is empty if nothing suggests that a Patroni uses the cluster.
    """
    if not after.is_current:
        if not (expects_patroni or before.scopes or after.scopes):
            return "", False
        unknown = Text(
            "Cluster {cluster}: whether PostgreSQL has a primary is unknown: {doubt}. Run"
            " {etcd-cluster:status}, and follow its fix.",
            cluster=cluster,
            doubt=after.doubt,
        )
        return unknown, True
    troubles, paused, sound = [], [], []
    for scope in _list_scopes(before, after):
        old = None if before.is_stale else before.scope(scope.prefix)
        words, is_trouble = _describe_scope(old, scope, after, stopped)
        line = f"PostgreSQL cluster {scope.name} {words}"
        if is_trouble:
            troubles.append(f"{line}.")
        elif scope.has_pause:
            paused.append(f"{line}, but is paused, and so does not fail over.")
        else:
            sound.append(f"{line}.")
    lines = [*troubles, *paused, *sound][:MOST_SCOPES]
    if more := sum(each not in lines for each in (*troubles, *paused)):
        lines.append(f"{more} more {'need' if more > 1 else 'needs'} attention.")
    if more := sum(each not in lines for each in sound):
        lines.append(f"{more} more {'have' if more > 1 else 'has'} a primary.")
    if after.skipped and (lines or expects_patroni):
        lines.append(f"Other PostgreSQL clusters may exist: {after.doubt}.")
    if not lines:
        return "", False
    step = _FOLLOW_FIX if troubles else _RESUME if paused else _CHECK_REST
    return f"Cluster {cluster}: " + join("\n  ", [*lines, step]), bool(troubles or paused)


def _list_scopes(before: ScopesReading, after: ScopesReading) -> list[Scope]:
    """Return the current scopes, the blocked ones without other keys, and the vanished ones."""
    found = {each: Scope(each, name=printable(each)) for each in after.blocked}
    found |= {e.prefix: Scope(e.prefix, name=e.name) for e in before.scopes if e.servers}
    found |= {each.prefix: each for each in after.scopes}
    return [*found.values()]


def _describe_scope(
    old: Scope | None, new: Scope, after: ScopesReading, stopped: Collection[str]
) -> tuple[str, bool]:
    """Return what follows the scope's name, and whether it needs attention."""
    if not new.leading or new.prefix in stopped:
        return _describe_missing_leader(new, is_blocked=new.prefix in after.blocked), True
    if not has_primary(new):
        return f"has NO PRIMARY: its leader {new.leader} does not run as one", True
    role = "standby leader" if new.leading.role == "standby_leader" else "primary"
    claims = (e.name for e in new.servers if e.is_primary and e.is_running and not new.is_silent(e))
    if rivals := [name for name in claims if name != new.leader]:
        return f"has the {role} {new.leader}, but {join_words(rivals)} may be a primary too", True
    if old is None or not old.leading:
        return f"has the {role} {new.leader}", False
    if change := describe_change(old, new):
        return change, True
    return f"has the {role} {new.leader}, as before", False


def _describe_missing_leader(scope: Scope, *, is_blocked: bool) -> str:
    cause = "it has no leader"
    if scope.leading:
        cause = f"{scope.leader} has not renewed the leader's key"
    elif is_blocked:
        cause = "its election is blocked"
    if scope.has_pause:
        return f"may or may not have a primary: it is paused, and {cause}. Do not resume it yet"
    if scope.leading:
        return f"may or may not have a primary: {cause}"
    return f"has NO PRIMARY, unless one still runs without etcd: {cause}"
