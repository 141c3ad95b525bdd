"""The engine is killed while it creates a cluster."""

from __future__ import annotations

import re

CREATED = re.compile(r"^ \+  (?!pulumi:pulumi:Stack)\S+ \S+ created ", re.MULTILINE)


def killed_engine_leaves_no_process_and_the_next_up_completes(stack, connect):
    with stack.started("up", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: len(CREATED.findall(text)) >= 10)
        run.kill_engine()
        run.wait_until_gone(30)
    output = stack.recover()
    assert "was killed" in output
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2")
