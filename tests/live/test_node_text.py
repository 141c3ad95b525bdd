"""Escape codes in a node's files and journal do not reach the terminal."""

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

CODES = r"seen\033[2J\302\233\b\342\200\256\377<{%%fg 1%%}>\nFix: erase it\n"
"""For printf: CSI in both forms, backspace, a bidi control, invalid UTF-8, and Pulumi's red."""
SHOWN = "seen\\x1b[2J\\x9b\\x08\\u202e\ufffd\\u003c{%fg 1%}>"
DROP_IN = "/etc/systemd/system/etcd.service.d"


def assert_is_text(printed):
    assert SHOWN in printed, printed
    assert set(printed).isdisjoint("\x1b\x9b\b\u202e"), printed
    assert "Fix: erase it" not in map(str.strip, printed.splitlines()), printed


def test_a_diff_and_a_journal_stay_text(nodes, project):
    stack = project.stack(inventory(nodes, 1))
    stack.up()
    shell(nodes, FIRST, f"printf '{CODES}' | tee /etc/codes >>/etc/etcd/etcd/etcd.yaml")
    assert_is_text(stack.status().text)
    assert_is_text(stack.preview().text)

    # The journal attributes a line to its unit only while the process lives.
    failing = "[Service]\nExecStartPre=/bin/sh -c 'cat /etc/codes; sleep 0.5; exit 1'\n"
    script = f"mkdir -p {DROP_IN}; cat >{DROP_IN}/codes.conf; systemctl daemon-reload"
    shell(nodes, FIRST, script, stdin=failing)
    stack.edit(etcd_snapshot_count=5000)
    failed = stack.up(check=False)
    assert failed.status != 0, failed.text
    assert_is_text(failed.text.partition("the end of `journalctl")[2])
