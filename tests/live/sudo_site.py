"""Stacks of a person whose sudo asks for passwords."""

from dataclasses import replace

from dev.nodes.inspection import shell
from tests.support.packages import apt

CORE = "Qx7-sesame-Zv9"
"""It is part of each password, and no quoting changes it, so it is what the searches look for."""
PASSWORD = f' it\'s "{CORE}" $HOME `id` \\n %s * '
WRONG = f"not {CORE}"
REFUSED = "has refused the password of admin"


def use_sudo_rs(lab, number):
    """The node must run Debian 13, as those with an odd number do."""
    shell(lab, number, f"{apt.install('sudo-rs')} && ln -s ../../bin/sudo-rs /usr/local/bin/sudo")
    assert "sudo-rs" in shell(lab, number, "su - admin -c 'sudo --version' 2>&1")


def stack_of(project, person, config):
    """A run is found by its processes' parents, which the fork server would replace."""
    project.secrets.add(CORE)
    stack = replace(project, forked={}).stack(
        {"sshTransport": "openssh", "sshUser": "admin"} | config
    )
    stack.environment |= person
    return stack
