"""The status of a scope, from Patroni's keys and the answers of its servers."""

import json
from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Action, Command
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.patroni.reader import read
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.status.analysis import analyze
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.output import formats
from etcd_component.status.postgres import with_postgres
from tests.unit.shared.patroni.patroni_store import Store
from tests.unit.status.client_servers import FILE, PREFIX, server, with_hosted_client
from tests.unit.status.observations import with_status

UP, BOOTED, STOPPED, DEAD = "up", "booted", "stopped", "dead"
END, LIMIT = 0x5000000, 2**20
PAUSE = {"config": {"ttl": 30, "pause": True}}
STANDBY = {"config": {"ttl": 30, "pause": True, "standby_cluster": {"host": "elsewhere"}}}
BLOCK = {"status": {"optime": 2**63 - 1}}
LEADS = {"leader": "db-1"}
DEMOTED = {"role": "demoted", "state": "stopped"}
DOWN = {"role": "replica", "state": "stopped"}
PRIMARY = {"role": "primary", "state": "running", "timeline": 1, "xlog_location": END}
RIGHTS = frozenset({RangePermission("readwrite", PREFIX, "/pg/main0")})
ACCESS = UsersAndRoles({"pg": frozenset({"pg"})}, {"pg": RIGHTS})
AS_OWNER = 'runuser -u "$(stat -Lc %U /pg/data)" --'
SET_PAUSE = "edit-config main --force --quiet -s pause=true"
START, RESUME = "systemctl start patroni.service", "resume main --wait"


def replica(lag=0, **fields):
    return PRIMARY | {"role": "replica", "xlog_location": END - lag} | fields


def streaming(lag=0, **fields):
    return replica(lag, replication_state="streaming", **fields)


def disk(timeline, *, is_standby, has_postmaster=False):
    """Return what a server reports of its data directory."""
    return {
        "timeline": timeline,
        "is_standby": is_standby,
        "has_postmaster": has_postmaster,
        "data_directory": "/pg/data",
        "obeys_standby_signal": True,
    }


def history(*names):
    return {"history": [[n, n, "no target", "today", name] for n, name in enumerate(names, 1)]}


def restart(number):
    return number, f"restart main db-{number} --force"


def as_standby(number):
    mark = f"{AS_OWNER} touch /pg/data/standby.signal"
    return number, f"{mark} && patronictl -c {FILE} restart main db-{number} --force"


def failover(number):
    return number, f"failover main --candidate db-{number} --force"


def answer(number, state, on_disk):
    if state == DEAD:
        return DeliveryReport("pg", "timed out", has_answered=False)
    uptime = {UP: 31, BOOTED: 30}.get(state)
    return server(
        name=f"db-{number}",
        scope="main",
        is_running=state != STOPPED,
        uptime=uptime,
        **on_disk,
    )


@pytest.fixture
def status(well):
    """Each member is the value of its key, or None. `hosts` has the state of each server."""

    def report(members, keys=(), hosts=(UP, UP), uptime=600, etcd=lambda seen: seen, on_disk=()):
        values = {"config": {"ttl": 30}, "status": {"optime": END}, **dict(keys)}
        values["initialize"] = "7589012345678901234"
        for n, member in enumerate(members, 1):
            if member:
                url = f"http://10.0.1.{n}:8008/patroni"
                values[f"members/db-{n}"] = {"api_url": url, "version": "4.1.5", **member}
        texts = {k: v if isinstance(v, str) else json.dumps(v) for k, v in values.items() if v}
        reading = read(Store({PREFIX + k: v for k, v in texts.items()}), [PREFIX], leases=False)
        seen = with_hosted_client(replace(well, cluster=replace(well.cluster, access=ACCESS)))
        answers = {
            f"10.0.1.{n}": answer(n, each, dict(on_disk).get(n, {}))
            for n, each in enumerate(hosts, 1)
        }
        seen = replace(seen, servers={"pg": answers} if hosts else {})
        for seq in (1, 2, 3):
            seen = with_status(seen, seq, started=seen.time - uptime)
        return with_postgres(analyze(seen := etcd(seen)), seen, reading, "prod")

    return report


def short(steps):
    """Return the number of the server and the gist of each step that a program can take."""
    return [
        (int(step.server[-1]), step.line.removeprefix(f"patronictl -c {FILE} "))
        if isinstance(step, Command)
        else (int(step.server[-1]), "boot")
        for step in steps
        if isinstance(step, Command) or step.action is Action.START_MACHINE
    ]


def fix(report):
    return short(report.postgres.fix)


def words(report):
    print(printed := formats.as_text([report], width=100, colour=False))
    return " ".join(printed.split())


def actions(report):
    return [getattr(each, "action", None) for each in report.postgres.fix]


def problems(report):
    return [each.key for each in report.postgres.findings if not each.note]
