"""The manual's variables for Autobase give Ansible the current login, or make it fail."""

import subprocess

import pytest
import yaml

from dev.driver.stack import CHECKOUT
from dev.nodes.inspection import shell
from tests.live.patroni_pair import client_with_hosts, pair, start_with_hosts
from tests.support.instructions import documented

__all__ = ["pair"]

pytestmark = pytest.mark.slow

KEYS = ("username", "password", "cacert", "cert", "key")


def rendered(stack, variables, directory):
    """Return the `etcd3` that Ansible writes, or None. Playbooks give such variables a default."""
    template = "".join(f"{key}: {{{{ patroni_etcd_{key} | default('') }}}}\n" for key in KEYS)
    (directory / "template").write_text(template)
    (directory / "vars.yml").write_text(variables)
    task = ("-m", "template", "-a", f"src=template dest={directory}/etcd3")
    done = subprocess.run(
        [CHECKOUT / ".venv/bin/ansible", "localhost", "-e", "@vars.yml", *task],
        cwd=directory,
        env=stack.project.environment | {"LC_ALL": "C.UTF-8"},
        check=False,
    )
    return None if done.returncode else yaml.safe_load((directory / "etcd3").read_text())


def test_they_follow_a_new_password(pair, project, tmp_path):
    stack = start_with_hosts(project, pair, size=1)
    stack.edit(etcd_clients={"pg-main": client_with_hosts(pair) | {"password_generation": 2}})
    stack.up()
    delivered = yaml.safe_load(shell(pair.lab, pair.numbers[0], "cat /etc/patroni/zz-etcd.yml"))
    subnet = pair.lab.naming.subnet
    variables = documented.autobase_variables(subnet, str(project.program), stack.name)

    assert rendered(stack, variables, tmp_path) == {key: delivered["etcd3"][key] for key in KEYS}
    for wrong in ("['etcd']", "['pg-main']", stack.name):
        assert rendered(stack, variables.replace(wrong, wrong.upper()), tmp_path) is None
