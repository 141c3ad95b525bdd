"""The preflight check that diagnoses faults from the measurements of `agent.probes`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.message import Message
from etcd_component.agent.probes import survey
from etcd_component.agent.probes.target import ProbeTarget
from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.shared.machine.finding import MachineFinding, format_sentences
from etcd_component.shared.members.peer import parse_peers

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject


def causes(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Run the probes, and yield each diagnosed cause that would keep a member from working."""
    target = _target(subject)
    readings = survey.take_readings(target)
    for each in readings.unknown:
        yield Message(f"the probe {each.probe} has no result ({each.reason}), so that is unchecked")
    for cause in diagnose({target.name: readings}):
        problem = cause.problem if cause.member == target.name else cause.line
        finding = MachineFinding(problem, cause.remedy)
        # Only warn for an existing member, because this update may be the fix.
        yield (
            Message(format_sentences(finding)) if cause.is_note or subject.has_joined else finding
        )


def _target(subject: Subject) -> ProbeTarget:
    options = subject.options
    host = f"[{options.address}]" if ":" in options.address else options.address
    return ProbeTarget(
        subject.paths,
        options.name,
        subject.data,
        f"https://{host}:{options.peer_port}" if host else "",
        f"https://{host}:{options.client_port}" if host else "",
        tuple(peer for peer in parse_peers(options.peers) if peer.name != options.name),
        is_preflight=True,
        is_member=subject.has_joined,
    )
