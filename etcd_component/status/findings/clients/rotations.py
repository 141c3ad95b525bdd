"""The finding on a former login or certificate of a client that etcd still accepts.

A credential rotation keeps the former credentials valid until all of the client's servers use the
new ones.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import join
from etcd_component.plan.delivery.verification import uncovered_scopes
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.status.findings.clients.view import ClientsView
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import join_words

UNFINISHED = FindingType(
    "handover-unfinished",
    Section.CLIENTS,
    "A former password, user or certificate stays valid until all servers use the new one.",
)


def rotation_findings(view: ClientsView) -> Iterator[StatusFinding]:
    """Report each unfinished credential rotation in the state, even if no server answers."""
    cluster = view.observation.cluster
    for rotation in cluster.rotations.unfinished:
        held = {"login": rotation.hold.users, "certificate": rotation.hold.serials}
        what = join_words(word for word, values in held.items() if values) or "role"
        problem = f"etcd may still accept its former {what}, because no update has finished"
        problem += " the change on all servers and members"
        successors = [e.client for e in cluster.hosted if e.client.name in rotation.successors]
        first = join("; ", map(str, uncovered_scopes(rotation, successors, view.reading, ())))
        if successors and not first:
            names = join_words(rotation.successors)
            first = by_hand(Action.REFER, f"correct any other finding of {names}")
        yield StatusFinding(UNFINISHED, problem, view.advise_update(first), rotation.client)
