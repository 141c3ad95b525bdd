"""A model of a cluster, on which tests check the decisions of the agent.

As in etcd, a voter is healthy if it runs and a quorum of the current voters is available.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from etcd_component.agent.decide.admission import objection_to_removal
from etcd_component.etcd_api import quorum
from etcd_component.etcd_api.members import Member, MemberStatus
from etcd_component.shared.members import gate
from etcd_component.shared.members.leaving import decide_leave, decide_remove_lost
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import Proceed
from tests.unit.agent.fake_etcd import member
from tests.unit.helpers.etcd.observed import with_health


@dataclass(frozen=True)
class Machine:
    number: int
    learner: bool = False
    runs: bool = True
    has_data: bool = True

    @property
    def is_voter(self) -> bool:
        return not self.learner

    @property
    def votes(self) -> bool:
        """Whether the machine is a voter that can vote now."""
        return self.is_voter and self.runs and self.has_data


@dataclass(frozen=True)
class Cluster:
    machines: tuple[Machine, ...]

    @property
    def voters(self) -> int:
        return sum(machine.is_voter for machine in self.machines)

    @property
    def voting(self) -> int:
        return sum(machine.votes for machine in self.machines)

    @property
    def has_quorum(self) -> bool:
        return self.voters > 0 and self.voting >= quorum.quorum(self.voters)

    def is_healthy(self, machine: Machine) -> bool:
        return machine.votes and self.has_quorum

    def others(self, machine: Machine) -> dict[Member, bool]:
        """The other members as the agent observes them."""
        return {
            member(other.number, learner=other.learner): self.is_healthy(other)
            for other in self.machines
            if other.number != machine.number
        }

    def healthy_others(self, machine: Machine) -> int:
        return sum(self.others(machine).values())

    def may_leave(self, machine: Machine) -> bool:
        own = member(machine.number, learner=machine.learner)
        return isinstance(
            decide_leave(ObservedMember.from_entry(own), with_health(self.others(machine))), Proceed
        )

    def may_be_removed_as_lost(self, machine: Machine) -> bool:
        lost = member(machine.number, learner=machine.learner)
        return isinstance(
            decide_remove_lost(ObservedMember.from_entry(lost), with_health(self.others(machine))),
            Proceed,
        )

    def may_rejoin(self, machine: Machine) -> bool:
        """Whether a member that lost its data may be removed and added again."""
        healthy = self.healthy_others(machine)
        return not objection_to_removal("etcd-1", self.voters, healthy, ())

    def may_restart(self, machine: Machine) -> bool:
        return isinstance(gate.decide(self.view(machine)), gate.Pass)

    def view(self, machine: Machine) -> gate.View:
        """The cluster as observed by the member that is about to restart."""
        own = member(machine.number, learner=machine.learner)
        status = MemberStatus(0, 7, machine.number, 3, 40, 40, 20480, (), "")
        seen = ObservedMember.from_entry(own).with_status(status)
        others = with_health(self.others(machine))
        answers = tuple(each.with_status(status) if each.healthy else each for each in others)
        return gate.View(own.name, seen, seen, answers, alarms=())

    def without(self, machine: Machine) -> Cluster:
        return Cluster(tuple(other for other in self.machines if other.number != machine.number))

    def with_changed(self, machine: Machine, **changes: bool) -> Cluster:
        return Cluster(
            tuple(
                replace(each, **changes) if each.number == machine.number else each
                for each in self.machines
            )
        )

    def with_learner(self, number: int) -> Cluster:
        return Cluster((*self.machines, Machine(number, learner=True)))
