"""A person who gives sudo's password to commands, on a terminal or by a program."""

from dev.driver.stack import CHECKOUT, NO_CHECKPOINTS
from dev.nodes.sudo_passwords import askpass
from tests.live.sudo_site import CORE, PASSWORD, WRONG
from tests.support.running.terminal import converse

PROMPT = "Password for sudo:"


def typed(stack, line, *answers, password=PASSWORD, status=0):
    """Run a line with `-K` on the stack, without the variable; return the screen as one line."""
    project = stack.project
    environment = project.environment | stack.environment | NO_CHECKPOINTS
    environment.pop("ETCD_SUDO_ASKPASS", None)
    environment["PATH"] = f"{CHECKOUT}/.venv/bin:{environment['PATH']}"
    environment["PULUMI_STACK"] = stack.name
    screen = converse(line, [(PROMPT, password), *answers], project.program, environment, status)
    project.new_file("screen").write_text(screen)
    assert (screen.count(PROMPT), CORE in screen) == (1, False)
    return " ".join(screen.split())


def program(lab, directory, wrong=()):
    """Return the variable for a program that has the password of all nodes but these."""
    numbers = (node.number for node in lab.nodes())
    given = {lab.naming.address(each): WRONG if each in wrong else PASSWORD for each in numbers}
    return askpass(directory / "askpass", given)
