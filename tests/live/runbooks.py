"""Running the commands of a page as they are written."""

import re

from dev.driver.run import Run
from dev.lab import node
from dev.nodes.inspection import shell
from dev.waiting import eventually
from tests.support.instructions import documented


def in_project(stack, block, status=0, seconds=300):
    own = {"PULUMI_STACK": stack.name, "PULUMI_SKIP_CONFIRMATIONS": "true"}
    argv = ["bash", "-ec", re.sub(r"\bprod\b", stack.name, block)]
    environment = stack.project.environment | stack.environment | own
    with Run(argv, stack.project.program, environment, "") as run:
        outcome = run.wait(seconds)
    print(block, outcome.text[-3000:])
    assert outcome.status == status
    return outcome.text


def reboot_as_documented(nodes, stack, number):
    check, restart, wait = documented.reboot()
    assert "etcd: healthy" in in_project(stack, check)
    before = node.init(nodes.naming, number)
    shell(nodes, number, restart, check=False)
    eventually("it boots", lambda: (node.init(nodes.naming, number) or before).pid != before.pid)
    assert "3 of 3 voters healthy" in in_project(stack, wait)
