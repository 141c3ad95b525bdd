"""The printed commands work on database servers whose Patroni reads one file, as Pigsty's does."""

import re

import pytest

from dev.clients.gateway import Access
from dev.clients.patroni import CERTIFICATES, SHORT_TIMES
from dev.clients.patroni_layouts import AUTOBASE, PIGSTY
from etcd_component.advice.database_servers import TRY_LOGIN
from tests.live.patroni_operator import UNTOUCHED, Operator
from tests.live.patroni_pair import (
    CLIENTS,
    leader_and_replica,
    pair,
    same_primary,
    start_cluster_and_pair,
)
from tests.support.instructions.database_servers import is_as_demanded

__all__ = ["pair"]

pytestmark = pytest.mark.slow

FILE = "/etc/patroni/patroni.yml"
WRITE = f"cat /root/own.yml {CERTIFICATES}/patroni.yml >{FILE}"


def move_to_one_file(pair):
    """The link to the client's file stays beside it, where Patroni no longer reads it."""
    pair.run_on_both(f"mv {FILE} /root/own.yml")
    pair.configure((PIGSTY, AUTOBASE))
    pair.run_on_both(WRITE)
    for name in leader_and_replica(pair):
        pair.restart_patroni(name)


def test_a_new_login_is_checked_where_patroni_reads_it(pair, project, connect, tmp_path):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES)
    operator, servers = Operator(stack, pair, connect, tmp_path), leader_and_replica(pair)
    with same_primary(pair):
        operator.up(etcd_clients=CLIENTS | {"pg-next": CLIENTS["pg-main"]}, etcd_backup=True)
        stack.action("backup")
        stack.edit(etcd_restore={"from": "latest", "number": 1})
        operator.follow(re.search("`patronictl pause[^`]*`", stack.preview(check=False).text)[0])
        assert "patronictl pause" not in stack.preview().text
        operator.undo()
        move_to_one_file(pair)
        operator.follow("`patronictl resume` until it prints Success")

        operator.client = "pg-next"
        advice = operator.warned("it logs in as pg-main", **operator.removed("pg-main"))
        operator.renew_files()
        assert not any(is_as_demanded(advice, each) for each in operator.shown_by(advice))
        assert TRY_LOGIN in advice
        faults = (
            f"sed -i --follow-symlinks 's/^  password: .*/  password: wrong/' {FILE}",
            (
                f"install -m 600 {CERTIFICATES}/client.key /etc/only-root.key &&"
                f" sed -i 's,^  key: .*,  key: /etc/only-root.key,' {FILE}"
            ),
        )
        for name, fault in zip(servers, faults, strict=True):
            pair.run_on(name, f"{WRITE} && {fault}")
            assert pair.run_on(name, f"{TRY_LOGIN} || echo failed") == "failed"
        pair.run_on_both(WRITE)
        assert operator.passes(advice)
        operator.follow(advice)
        assert UNTOUCHED in operator.up()

        member, *_ = Access.of(tmp_path, stack.state().outputs).sessions()
        member.log_in()
        member.call(
            "maintenance/alarm", {"action": "ACTIVATE", "memberID": "7", "alarm": "NOSPACE"}
        )
        stack.edit(**operator.changed(password_generation=2))
        refusal = stack.preview(check=False).text
        connect(stack)("alarm", "disarm")
        assert "cannot be paused" in refusal
        assert "patronictl pause" not in refusal
