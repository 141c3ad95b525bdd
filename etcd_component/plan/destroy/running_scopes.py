"""The refusal of `etcd-cluster destroy` while Patroni depends on a cluster."""

from etcd_component.advice.text import Text
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.shared.patroni.acceptance import is_accepted
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.text.words import some_of

_MOST_NAMES = 8


def refusal(record: ClusterRecord, seen: PatroniView) -> str:
    """Return why the cluster must not be destroyed now; empty if it may be.

    A cluster that takes no writes is never refused, because it cannot store a pause.
    """
    if seen.write_obstacle:
        return ""
    accepted = record.declared.get("accept_demotion", ())
    names = [
        each.name
        for each in seen.live
        if not (each.stays_paused or is_accepted(each.prefix, accepted))
    ]
    if not names:
        return ""
    return Text(
        "Patroni uses cluster {cluster}, and a destroy would demote its primary in {noun} {names}."
        " No changes were made. Fix: pause it with `patronictl pause --wait`, or stop it and let"
        " its keys expire; to move it, see `etcd-cluster help move-patroni`. To accept the"
        " demotion, set {accept} and run {pulumi:up} first",
        cluster=record.name,
        noun="scopes" if names[1:] else "scope",
        names=some_of(names, _MOST_NAMES),
        accept=setting_to_accept(names, accepted),
    )
