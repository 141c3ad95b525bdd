"""These messages say what an update asks of clients."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from etcd_component.advice import clients as table
from etcd_component.advice.text import Text, join
from etcd_component.model.words import join_words
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.types import ClusterPlan


@dataclass(frozen=True, slots=True)
class Notice:
    """A notice words one row of `advice.clients` for a cluster."""

    need: table.Need
    text: str
    afterwards: str
    """The text without the steps before the update; empty if it has no others."""


def notices(plan: ClusterPlan, *, is_preview: bool, is_judged: bool = False) -> Iterator[Notice]:
    """Word each need of the plan. With `is_judged`, the checks have spoken for Patroni instead.

    An update omits the steps to take before it, unless a primary may depend on them.
    """
    for each in plan.client_needs:
        need = each.need
        if is_preview and plan.restore and need is table.SOME_ENDPOINTS:
            continue  # That can wait until the outage is over, and the update says it.
        may_demote = need in table.MAY_DEMOTE and table.PATRONI in each.kinds
        kinds = each.kinds - {table.PATRONI} if is_judged and may_demote else each.kinds
        before = need.before if is_preview or (may_demote and not is_judged) else ()
        if need is table.RESTORE and plan.restore and plan.restore.wanted.survivor:
            before = ()  # Such a cluster has no quorum, so it cannot store a pause.
        earlier = [*_lines("Before the update", before, kinds)]
        later = [*_lines("After the update", need.afterwards, kinds)]
        if not (earlier or later):
            continue
        hints = []
        if need.changes_files and each.clients:
            names = join_words(each.clients)
            hints.append(f"  `etcd-cluster client STACK NAME DIR` writes the files of {names}.")
        if need in {table.LOST_ACCESS, table.RETURNING_LOGIN}:
            count = plan.cluster.settings.snapshot_count + 1
            hints.append(Text("  That edit is {etcd_snapshot_count:{count}}.", count=count))
        head = Text(
            "Clients of cluster {name}: {edit}{users}.",
            name=plan.cluster.name,
            edit=need.edit,
            users=f" ({join_words(each.users)})" if each.users else "",
        )
        afterwards = join("\n", [head, *later, *hints]) if later else ""
        yield Notice(need, join("\n", [head, *earlier, *later, *hints]), afterwards)


def connection_resets(plan: ClusterPlan, seen: PatroniView | None) -> str:
    """Announce the check during a change of TLS; empty if it cannot disturb a database server."""
    change = plan.trust_change
    is_watched = change.voters[1:] and (change.at_install or change.at_restart)
    if not is_watched or (seen and not (seen.live or seen.reading.doubt)):
        return ""
    return (
        f"Cluster {plan.cluster.name}: to test whether Patroni accepts this change of TLS, the"
        " update resets the TCP connections from its database servers to etcd, also those of other"
        " programs there. They reconnect, and log a few failed requests."
    )


def _lines(when: str, steps: Sequence[table.Step], kinds: Collection[str]) -> Iterator[str]:
    if own := [step for step in steps if step.who == table.ALL or step.who in kinds]:
        yield f"  {when}:"
        yield from (Text("    {step}", step=step) for step in own)
