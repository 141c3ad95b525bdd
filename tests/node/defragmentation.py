"""Fills and defragments members, and reads from their journals when they were away."""

from __future__ import annotations

import base64
import contextlib
import itertools
import json
import re
import subprocess
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

import pytest

from dev.nodes.machine_faults import etcd_process, strace
from dev.waiting import eventually
from etcd_component.model import Defrag
from etcd_component.render import defrag
from tests.node.members import PASSWORD, Members, credentials

MIB = 1024**2
QUOTA = {"quota-backend-bytes": 16 * MIB}
JOURNAL = "journalctl --sync; journalctl -u etcd -o cat"


def install_rule(members: Members, seq: int, **rule: object) -> None:
    """With root's login. The timer is stopped, so that the test decides when it runs."""
    settings = json.loads(defrag.settings(Defrag(**rule), PASSWORD))
    settings["login"]["name"] = "root"
    members.run(seq, "defrag-config", stdin=json.dumps(settings))
    members.shell(seq, "systemctl stop etcd_defrag.timer etcd_defrag.service")


def by_rule(members: Members, seq: int) -> str:
    done = members.run(seq, "defrag-if-due", check=False)
    return done.stdout + done.stderr


def on_request(members: Members, seq: int, command: str = "defrag", *options: str) -> str:
    done = members.run(seq, command, *options, stdin=credentials(), check=False)
    return done.stdout + done.stderr


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def fill(members: Members, key: str) -> None:
    """Write until the quota is reached; `key` may contain `{}` for a number."""
    # Larger values leave so many free pages that a defragmentation alone would make room.
    value, headers = encoded("x" * 30_000), {"Authorization": members.token(1)}
    with contextlib.closing(members.connect(1)) as connection:
        for number in range(2000):
            body = json.dumps({"key": encoded(key.format(number)), "value": value})
            connection.request("POST", "/v3/kv/put", body, headers)
            if b"space exceeded" in connection.getresponse().read():
                return
    pytest.fail("the quota was not reached")


def alarm(members: Members, action: str, **body: str) -> set[str]:
    answer = members.call(1, "maintenance/alarm", {"action": action, **body}, members.token(1))
    return {each["alarm"] for each in answer.get("alarms", ())}


def spans_in(log: str) -> list[tuple[datetime, datetime]]:
    found = re.findall(r'"ts":"([^"]+)".*"msg":"(finished )?defragmenting', log)
    return [
        (datetime.fromisoformat(begin), datetime.fromisoformat(end))
        for (begin, _), (end, is_end) in itertools.pairwise(found)
        if is_end
    ]


@contextlib.contextmanager
def hanging_defragmentation(members: Members, seq: int) -> Iterator[None]:
    """Hold etcd at the last step of a defragmentation, where it renames the new file."""
    calls, pid = "rename,renameat,renameat2", etcd_process(members.lab, members.node(seq))
    options = ["-f", "-qq", "-o/dev/null", f"-etrace={calls}", f"-einject={calls}:delay_enter=300s"]
    with subprocess.Popen([strace(), *options, f"-p{pid}"]) as tracing:
        try:
            status = Path(f"/proc/{pid}/status")
            eventually("it is traced", lambda: "TracerPid:\t0" not in status.read_text())
            yield
        finally:
            tracing.kill()


def absences_in(logs):
    """Begin and end of each restart and each defragmentation, in their order."""
    spans = []
    for log in logs:
        events = r'"ts":"([^"]+)".*"msg":"(received signal|ready to serve client requests)'
        found = re.findall(events, log)
        spans += spans_in(log) + [
            (datetime.fromisoformat(begin), datetime.fromisoformat(end))
            for (begin, event), (end, _) in itertools.pairwise(found)
            if event == "received signal"
        ]
    return sorted(spans)
