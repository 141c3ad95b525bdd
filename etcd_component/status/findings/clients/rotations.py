"""The finding on a former login or certificate of a client that etcd still accepts.

A credential rotation keeps the former credentials valid until all of the client's servers use the
new ones.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import NO_REMEDY, Action, by_hand
from etcd_component.advice.text import join
from etcd_component.plan.delivery.lasting_access import name_access, ways_to_lock_out
from etcd_component.plan.delivery.verification import uncovered_scopes
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.status.findings.clients.view import ClientsView
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import join_words

UNFINISHED = FindingType(
    "handover-unfinished",
    Section.CLIENTS,
    "A former password, user or certificate stays valid until all servers use the new one. A"
    " removed user or a revoked certificate fails the status without any flag.",
)


def rotation_findings(view: ClientsView) -> Iterator[StatusFinding]:
    """Report each unfinished credential rotation in the state, even if no server answers."""
    cluster, inspected = view.observation.cluster, view.observation.servers
    for rotation in cluster.rotations.unfinished:
        held = {"login": rotation.hold.users, "certificate": rotation.hold.serials}
        what = join_words(word for word, values in held.items() if values) or "role"
        what = f"its former {what}"
        if ending := cluster.ending_access.get(rotation.client):
            users, certificates = name_access(ending)
            what = f"access that was to end ({join_words([*users, *certificates])})"
        problem = f"etcd may still accept {what}, because no update has finished"
        problem += " the change on all servers and members"
        successors = [e.client for e in cluster.hosted if e.client.name in rotation.successors]
        uncovered = uncovered_scopes(rotation, successors, view.reading, ())
        first = join("; ", map(str, uncovered))
        if successors and not first:
            names = join_words(rotation.successors)
            first = by_hand(Action.REFER, f"correct any other finding of {names}")
        found = [e for each in successors if each.name in inspected for e in view.obstacles(each)]
        ways = ways_to_lock_out({rotation: [*found, *uncovered]}, view.reading, ())
        shortcut = join("; or ", ways) if ending else ""
        yield StatusFinding(
            UNFINISHED,
            problem,
            view.advise_update(first),
            rotation.client,
            alternative=by_hand(Action.OTHER, "if you cannot wait, " + shortcut)
            if shortcut
            else NO_REMEDY,
            is_critical=bool(ending),
        )
