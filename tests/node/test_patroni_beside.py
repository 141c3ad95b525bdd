"""A real Patroni with `Requires=etcd.service`, on the machines of etcd."""

import json

import pytest

from dev.clients.patroni import NUMBERS, Pair
from dev.nodes import foreign
from tests.node.adoption import prepare, switch
from tests.node.members import PASSWORD, Members, in_parallel
from tests.support.instructions.dependents import follow_fixes

pytestmark = pytest.mark.slow

MACHINES = (*NUMBERS, NUMBERS[-1] + 1)
_PROCESSES = (
    "systemctl show -p MainPID --value patroni; head -1 /var/lib/postgresql/pair/postmaster.pid"
)


class Beside(foreign.Pigsty):
    def node(self, seq):
        return MACHINES[seq - 1]

    def address(self, seq):
        return self.lab.naming.address(self.node(seq))


@pytest.fixture
def pair(nodes):
    nodes.up_with_postgres(*MACHINES)
    yield Pair(nodes)
    for number in MACHINES:
        nodes.remove(number)


def start_patroni(pair, former):
    certificate, key = former.client_pair
    files = {"cacert": former.ca_cert, "cert": certificate, "key": key}
    etcd3 = {
        "hosts": [f"{former.address(seq)}:2379" for seq in former.seqs],
        "protocol": "https",
        "username": "root",
        "password": PASSWORD,
        **{name: f"/etc/patroni/{name}" for name in files},
    }
    files["etcd.yml"] = json.dumps({"scope": "main", "etcd3": etcd3})
    for number in NUMBERS:
        for name, text in files.items():
            script = f"mkdir -p /etc/patroni; cat >/etc/patroni/{name}"
            pair.lab.exec(number, "sh", "-c", script, stdin=text)
    lines = r"Requires=etcd.service\nAfter=etcd.service"
    pair.run_on_both(f"sed -i '1a {lines}' /etc/systemd/system/patroni.service")
    pair.start()


def test_postgresql_runs_through_adoption_rollout_and_hand_back(pair):
    former = Beside(pair.lab, password=PASSWORD).build()
    members = Members(pair.lab, 3, authority=former.authority, first_node=MACHINES[0])
    start_patroni(pair, former)
    before = pair.run_on_both(_PROCESSES)

    in_parallel(lambda seq: prepare(members, former, seq), members.seqs)
    for seq in members.seqs:
        assert "adopted with its data" in switch(members, former, seq).stdout
    assert pair.run_on_both(_PROCESSES) == before

    pids = members.pids()
    members.change(snapshot_count=20000)
    for seq in members.seqs:
        members.rollout(seq)
    assert not {*pids} & {*members.pids()}
    assert pair.run_on_both(_PROCESSES) == before

    _, advice = members.preflight("--owner", members.owner)
    back = members.by_hand(1, "hand-back", "--name", "etcd-1", "--yes")
    assert "runs under its former unit" in back.stdout, back.stderr
    assert pair.run_on_both(_PROCESSES) == before

    members.shell(1, f"{follow_fixes(advice)} && systemctl restart etcd")
    assert pair.run_on_both(_PROCESSES) == before
    assert pair.is_replicating
