"""After each disaster, the Fixes of the status lead to a primary that has all rows."""

import json

import pytest

from dev.lab.postgres import PATRONI_5
from dev.pairs import messages
from dev.pairs.drill import DATA, Drills
from dev.walk.damage import number_of
from dev.walk.invariants import NO_ROW_LOST, Violation
from etcd_component.advice.database_servers import FIND_CONFIGURATION
from etcd_component.advice.remedy import Command
from tests.live import disasters

IN_CI = (disasters.primary_returns_with_an_older_disk, disasters.primary_outlives_its_patroni)
"""Quick drills in which wrong advice loses rows."""

STOP_POSTGRESQL = (
    "cd /var/lib/postgresql; runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl stop -D pair"
)


def cases(table):
    return [
        pytest.param(each, id=each.__name__, marks=() if each in IN_CI else pytest.mark.slow)
        for each in table
    ]


@pytest.fixture(scope="module")
def drills(lab_of_file, tmp_path_factory, request):
    drills = Drills(lab_of_file, tmp_path_factory.mktemp("drills"), getattr(request, "param", 2))
    yield drills
    drills.close()


@pytest.fixture
def drill(drills, tmp_path, request):
    log = tmp_path / "commands.log"
    print(f"see {log}")
    with drills.start(log, getattr(request, "param", "")) as drill:
        yield drill


@pytest.mark.parametrize("disaster", cases(disasters.DISASTERS))
def test_fixes_end_the_disaster(drill, disaster):
    disaster(drill)
    print(f"{drill.recover()} Fixes")


@pytest.mark.slow
@pytest.mark.parametrize("drill", [PATRONI_5], indirect=True)
@pytest.mark.parametrize("disaster", disasters.WITH_PATRONI_5, ids=lambda each: each.__name__)
def test_fixes_end_it_with_patroni_5(drill, disaster):
    disaster(drill)
    print(f"{drill.recover()} Fixes")


@pytest.mark.parametrize("disaster", cases(disasters.BESIDE_A_LEADER))
def test_a_leader_alone_is_not_healthy(drill, disaster):
    disaster(drill)
    drill.pair.eventually("exit status 1", lambda: drill.scene.status().status == 1)
    print(f"{drill.recover()} Fixes")


def plant(monkeypatch, server, line):
    """Replace the first Fix for PostgreSQL by a wrong command. Later Fixes stay as they are."""
    wrong = Command(f"{FIND_CONFIGURATION}; {line}", server=server)
    read, planted = messages.closing_fix, [(wrong,)]

    def closing_fix(text, section=""):
        fix = read(text, section)
        return planted.pop() if fix and section == messages.POSTGRES and planted else fix

    monkeypatch.setattr(messages, "closing_fix", closing_fix)


@pytest.mark.slow
def test_failover_to_the_lagging_replica_fails_the_drill(drill, monkeypatch):
    disasters.primary_off(drill)
    address, name = drill.scene.machines.address(drill.replica), f"node{number_of(drill.replica)}"
    plant(monkeypatch, address, f"patronictl failover --candidate {name} --force")
    with pytest.raises(Violation, match=NO_ROW_LOST):
        drill.recover()


@pytest.mark.slow
def test_restart_of_the_stale_former_primary_fails_the_drill(drill, monkeypatch):
    disasters.power_outage_with_a_stale_former_primary(drill)
    address, name = drill.scene.machines.address(drill.primary), f"node{number_of(drill.primary)}"
    # The status would stop after the restart, so the resume is planted too.
    leads = "until patronictl list | grep -q Leader; do sleep 1; done"
    plant(
        monkeypatch, address, f"patronictl restart main {name} --force; {leads}; patronictl resume"
    )
    with pytest.raises(Violation, match=NO_ROW_LOST):
        drill.recover()


@pytest.mark.slow
def test_a_stale_leader_on_a_later_timeline_is_not_resumed(drill):
    stale, last = (f"node{number_of(each)}" for each in (drill.replica, drill.primary))
    drill.switch_over(drill.replica)
    drill.primary, drill.replica = drill.replica, drill.primary
    disasters.power_outage_with_a_stale_former_primary(drill)

    def start(server, name):
        restart = f"{FIND_CONFIGURATION}; patronictl restart main {name} --force"
        drill.pair.eventually(
            f"a start of {name}", lambda: "Success" in drill.scene.shell_on(server, restart).text
        )
        drill.wait_for_primary(server)

    drill.rows.stop()  # No advice could save the commits of both primaries.
    start(drill.primary, stale)
    # A leader deletes the later lines of `history`, so the keys no longer show its successor.
    drill.pair.eventually("a cut history", lambda: last not in drill.pair.patronictl("history"))
    assert f"do not resume yet: {stale} may be a stale primary" in drill.scene.status().text

    drill.run(drill.primary, STOP_POSTGRESQL)
    drill.wait_for_primary()
    drill.run(drill.primary, "cp -a /var/lib/postgresql/pair /var/lib/postgresql/stale")
    # Until it restarts, Patroni reports the stopped server as a primary, but `Pair` admits one.
    drill.run(drill.primary, "systemctl restart patroni")
    start(drill.replica, last)
    drill.recover()


@pytest.mark.slow
def test_an_election_that_cannot_happen_ends_with_advice(drill):
    pair, scene = drill.pair, drill.scene
    drill.rows.stop()

    def restart_after(script):
        for server in (drill.replica, drill.primary):
            drill.run(server, f"systemctl stop patroni; {script}")
        pair.run_on_both("systemctl start patroni")
        pair.wait_for_contact()

    def read_outage():
        status = scene.status()
        assert status.status == 1, status.text
        return status.text

    restart_after("echo 'watchdog: {mode: required, device: /missing}' >/etc/patroni/dog.yml")
    pair.eventually("two standbys", lambda: [e.state for e in pair.members()] == ["running"] * 2)
    pair.wait_for_contact()
    assert not pair.leader
    (cluster,) = json.loads(read_outage())["clusters"]
    (step,) = cluster["postgres"]["fix"]
    assert "journalctl -u patroni" in step["words"]

    restart_after(f"rm -r /etc/patroni/dog.yml {DATA}")
    pair.eventually("a way out", lambda: "etcdctl del /pg/main/initialize" in read_outage())
    assert not messages.closing_fix(read_outage(), messages.POSTGRES)


@pytest.mark.slow
@pytest.mark.parametrize("drills", [3], indirect=True)
@pytest.mark.parametrize("disaster", disasters.OF_THREE_SERVERS, ids=lambda each: each.__name__)
def test_fixes_end_it_with_three_servers(drill, disaster):
    disaster(drill)
    print(f"{drill.recover()} Fixes")
