"""Whether a former instance with another number still matters on this machine."""

from __future__ import annotations

from dataclasses import replace

import pytest

from etcd_component.agent.decide.claiming import MachineUse
from etcd_component.agent.preflight.subject import Subject, classify_occupant
from etcd_component.agent.runtime import node_state
from etcd_component.shared.machine.finding import MachineFinding
from tests.unit.agent.claims import CLAIM, OPTIONS
from tests.unit.agent.fake_machine import Machine, machine

__all__ = ["machine"]


def test_state_of_former_instance_is_unknown_without_certificate(machine: Machine) -> None:
    """Its peers cannot be queried without a certificate, so it may still be a member."""
    machine.configure("membership\n")
    machine.write(machine.paths.pki / "server.key", "broken")
    assert (
        classify_occupant(machine.paths, node_state.read(machine.paths), "") == MachineUse.UNKNOWN
    )


@pytest.mark.parametrize(
    ("options", "holding", "flags"),
    [
        ({}, MachineUse.OURS, set()),
        ({"cluster": "other"}, MachineUse.FREE, set()),
        ({"name": "etcd-2"}, MachineUse.NEVER_JOINED, {"replaces"}),
        ({"peer_port": 1}, MachineUse.OURS, {"differs_from_claim", "is_corrected"}),
        ({"owner": "new"}, MachineFinding, {"is_occupied"}),
        ({"owner": "new", "adopt": "ab"}, MachineUse.OURS, {"succeeds"}),
    ],
)
def test_subject_is_compared_with_the_claim(machine: Machine, options, holding, flags) -> None:
    data = str(machine.root / "data")
    machine.configure()
    machine.write(machine.paths.claim, str(replace(CLAIM, data=data, real_data=data)))
    subject = Subject.from_options(OPTIONS.replace(data=data, **options))
    assert holding in {subject.holding, type(subject.holding)}
    names = ("replaces", "differs_from_claim", "is_corrected", "is_occupied", "succeeds")
    assert {name for name in names if getattr(subject, name)} == flags
