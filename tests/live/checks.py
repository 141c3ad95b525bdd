"""Run the check that ends a task of the manual: it must fail before the task, and pass after it.

On a page, a check is `<!-- check NAME -->`, a `shell` block, and a `text` block with its output.
"""

import re
from contextlib import contextmanager

from dev.driver.run import Run
from dev.driver.stack import COMMITTED_SUBNET
from tests.live.readme import missing_lines
from tests.support.instructions import documented


def in_project(stack, etcdctl=None):
    """Return a function that runs commands beside the stack's program, and returns their output."""

    def run(commands):
        environment = stack.project.environment | stack.environment | {"PULUMI_STACK": stack.name}
        environment["COLUMNS"] = "200"
        if etcdctl:
            environment["PATH"] += f":{etcdctl.parent}"
        subnet = f"{stack.project.lab.naming.subnet}."
        script = re.sub(r"\bprod\b", stack.name, commands).replace(COMMITTED_SUBNET, subnet)
        with Run(["bash", "-c", script], stack.project.program, environment, "") as running:
            printed = running.wait(300).text
        return printed.replace(subnet, COMMITTED_SUBNET)

    return run


def passes(name, run, values=None):
    """Whether the check prints what its page shows. `values` replace those of the page."""
    check = documented.checks()[name]
    commands, output = check.commands, check.output
    for example, value in (values or {}).items():
        assert example in commands + output, f"the check {name} no longer has {example}"
        commands, output = commands.replace(example, value), output.replace(example, value)
    printed = run(commands)
    missing = missing_lines(filter(str.strip, output.splitlines()), printed)
    print(f"The check {name}:\n{commands}{printed}\nMissing: {missing}")
    return not missing


@contextmanager
def proves(name, run, values=None):
    """Run a check before and after the task in the body."""
    assert not passes(name, run, values), f"the check {name} passes before its task"
    yield
    assert passes(name, run, values), f"the check {name} fails after its task"
