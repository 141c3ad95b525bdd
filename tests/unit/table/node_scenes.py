"""Scenes for the cells of the table that only a node can see."""

import time

import pytest

from etcd_component.agent.decide.claiming import MachineUse, decide_use
from etcd_component.agent.defrag import at_start, usage
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.install import configure
from etcd_component.agent.preflight.machine import clock
from etcd_component.agent.runtime import markers, node_state
from etcd_component.shared.adoption.adoption import obstacles
from etcd_component.shared.adoption.adoption_record import NodeAdoption
from etcd_component.shared.diagnosis import links, reconnect
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members import gate, version
from etcd_component.shared.operations.operations import Operation as Op
from etcd_component.shared.operations.operations import Trouble
from etcd_component.shared.operations.row import OperationStage
from tests.unit.agent.adopting import HAND_BACK
from tests.unit.agent.claims import HERE, OTHER, subject
from tests.unit.agent.defrag.full_member import OWN
from tests.unit.agent.installed import settings_with
from tests.unit.helpers.etcd.running import found
from tests.unit.shared.members.views import voter, with_voters_away
from tests.unit.table.cells import Scenes

ON_NODES = Scenes()
VERSIONS = {Op.UPGRADE: "3.7.3", Op.DOWNGRADE: "3.5.35"}
GATED = (Op.RESTART, Op.RAISE_QUOTA, Op.DEFRAG)


def refusal(action, *arguments):
    with pytest.raises(Refusal) as raised:
        action(*arguments)
    return raised.value


@ON_NODES.of([Trouble.VOTER_AWAY], *GATED)
@ON_NODES.of([Trouble.NO_SPARE_VOTER], *GATED)
@ON_NODES.of([Trouble.NO_QUORUM], *GATED)
@ON_NODES.of([Trouble.NOSPACE_HISTORY], *GATED)
@ON_NODES.of([Trouble.DISK_FULL], *GATED)
def stop_at_the_gate(cell, _):
    (trouble,) = cell.row.when
    away = {Trouble.VOTER_AWAY: 1, Trouble.NO_SPARE_VOTER: 2, Trouble.NO_QUORUM: 3}.get(trouble, 0)
    wanted = 9000 if cell.asked is Op.RAISE_QUOTA else 8000
    view = with_voters_away(
        5, away, quota=8000, desired_quota=wanted, has_full_disk=trouble is Trouble.DISK_FULL
    )
    verdict = gate.decide(view, Op.DEFRAG if cell.asked is Op.DEFRAG else Op.RESTART)
    return (
        verdict.decision.append_rule(verdict.reason)
        if isinstance(verdict, gate.LacksVoter)
        else verdict
    )


@ON_NODES.of([Trouble.PEER_PORT_CLOSED], Op.RESTART)
def restart_behind_a_firewall(*_):
    link = links.Link("etcd-2", "10.0.0.2", 2380, links.REJECTED)
    return reconnect.objection("etcd-1", [link], 2, is_recovery=False)


@ON_NODES.of([Trouble.WRONG_CLOCK], Op.CLAIM)
def claim_with_a_slow_clock(*_):
    return [*clock(subject(clock=int(time.time()) + 86_400))]


@ON_NODES.of([Trouble.LOST_STATE], Op.CLAIM)
def claim_the_machine_of_another_stack(*_):
    return decide_use(HERE, "etcd-1", OTHER, MachineUse.TAKES_PART)


@ON_NODES.of([Trouble.LOST_STATE, Trouble.NOSPACE_HISTORY], Op.ADOPTION)
def adopt_a_full_member(*_):
    return [*obstacles(found(unhealthy="ALARM NOSPACE", alarms=("NOSPACE",)))]


@ON_NODES.of([Trouble.NOSPACE_LIVE], Op.DEFRAG)
def find_only_live_data(*_):
    return usage.advice(usage.count([(b"/app/key", 9, False)]), OWN)


@ON_NODES.of([Trouble.DISK_FULL], Op.HAND_BACK)
def hand_back_on_a_full_disk(_, fixture):
    node = fixture("adopted")
    node.free_mib = 0
    return refusal(node.run, HAND_BACK)


@ON_NODES.of([Op.MOVE], Op.HAND_BACK)
def hand_back_during_a_move(_, fixture):
    node = fixture("adopted")
    node.run("adopted")
    markers.begin_move(node.paths, "10.0.0.9")
    return refusal(node.run, HAND_BACK)


@ON_NODES.of([Op.HAND_BACK], Op.SHRINK)
def leave_during_a_hand_back(_, fixture):
    node = fixture("joined")
    markers.note_adoption(node.paths, NodeAdoption("ab", "returning", has_finished=True))
    return refusal(node.run, "leave --name etcd-1 --owner ours")


@ON_NODES.of([Op.RESTORE], Op.DEFRAG)
def defragment_during_a_restore(_, fixture):
    node = fixture("joined")
    node.write(node.paths.restore_prepared, "1\n")
    return refusal(fixture("etcd").run, "defrag")


@ON_NODES.of([Op.MOVE], Op.DEFRAG_BY_RESTART)
@ON_NODES.of([Op.PORT_CHANGE], Op.DEFRAG_BY_RESTART)
@ON_NODES.of([Op.ADOPTION], Op.DEFRAG_BY_RESTART)
def defragment_by_a_restart(cell, fixture):
    paths, etcd = fixture("joined").paths, fixture("etcd")
    mark, value = {
        Op.MOVE: (markers.begin_move, "10.0.0.9"),
        Op.PORT_CHANGE: (markers.begin_port_change, "https://10.0.0.1:2480"),
        Op.ADOPTION: (markers.note_adoption, NodeAdoption("ab")),
    }[cell.row.when[0]]
    mark(paths, value)
    return refusal(at_start.restart, etcd.instance, EtcdClient(paths.pki), 1)


@ON_NODES.of([Op.PORT_CHANGE], *VERSIONS, stage=OperationStage.SAME_MEMBER)
def configure_another_port_and_version(cell, fixture):
    machine = fixture("machine")
    machine.configure("membership\n")
    port = settings_with(machine, initial_advertise_peer_urls="https://10.0.0.1:2480")
    change = version.VersionChange("etcd-1", "3.6.16", VERSIONS[cell.asked])
    return refusal(
        configure._refuse_another_member,
        machine.paths,
        node_state.read(machine.paths),
        port,
        change,
    )


@ON_NODES.of([Op.RESTORE], *VERSIONS, stage=OperationStage.SAME_MEMBER)
def restore_with_another_version(cell, _):
    return version.restore_objection("etcd-1", "3.6.16", VERSIONS[cell.asked])


@ON_NODES.of([Op.REJOIN], *VERSIONS, stage=OperationStage.SAME_MEMBER)
def rejoin_with_another_version(cell, _):
    return version.join_objection(
        "etcd-2", VERSIONS[cell.asked], [voter(1, "3.6.16")], rejoins=True
    )
