"""The ways to a first cluster where sudo asks: `init`, an adoption, and an inline program."""

import multiprocessing
import os
import runpy
from concurrent.futures import ProcessPoolExecutor

import pytest
import yaml
from pulumi import automation

from dev.driver.run import SECONDS
from dev.driver.secrets import files_with
from dev.driver.stack import CHECKOUT, NO_CHECKPOINTS
from dev.nodes import foreign
from dev.nodes.inspection import FIRST, traces
from dev.nodes.sudo_passwords import require_password, take_attempts
from tests.live.newcomer import NEW, STATE, TRUST, UNLOCK, user
from tests.live.person import person
from tests.live.sudo_site import CORE, PASSWORD, REFUSED, WRONG, stack_of
from tests.live.sudo_user import PROMPT, program, typed

__all__ = ["person", "user"]

pytestmark = pytest.mark.slow

BOTH = FIRST, FIRST + 1


@pytest.fixture
def addresses(nodes):
    for number in BOTH:
        require_password(nodes, number, PASSWORD)
    return [*map(nodes.naming.address, BOTH)]


def test_the_commands_that_init_prints_lead_to_a_cluster(nodes, addresses, user):
    def types(line, password, *answers, status=0):
        screen = user.types(line, (PROMPT, password), *answers, status=status)
        assert (screen.count(PROMPT), CORE in screen) == (1, False)
        assert take_attempts(nodes, *BOTH) == (password == WRONG)
        return screen

    user.types(f"uv build --quiet --wheel --out-dir . '{CHECKOUT}'; uv tool install ./*.whl")
    init = f"etcd-cluster init my-etcd -K --ssh-user admin --node {' --node '.join(addresses)}"
    screen = types(init, WRONG, STATE, *NEW, ("Save it", "y"), *[(TRUST, "y")] * 2, status=1)
    assert REFUSED in " ".join(screen.split())
    screen = types(screen.partition("To go on, run:")[2], PASSWORD, UNLOCK)
    assert screen.count("preflight passed") == 2
    lines = "\n".join(screen.splitlines()[-2:])
    assert "formed a new cluster" in types(lines, PASSWORD, UNLOCK, ("Update the stack prod?", "y"))
    assert files_with([CORE], [user.home]) == []


def test_a_cluster_is_inspected_and_adopted(nodes, addresses, project, person, tmp_path):
    former = foreign.pigsty(nodes, 2)
    former.add_user("pg-main", "its password", "/pg/main/")
    stack, file = stack_of(project, person, {}), tmp_path / "inventory.yaml"
    inspect = f"etcd-cluster inspect -K --ssh-user admin {' '.join(addresses)} >{file}"
    assert REFUSED in typed(stack, f"{inspect} || exit 1", password=WRONG, status=1)
    assert take_attempts(nodes, *BOTH) == 1

    typed(stack, inspect)
    assert CORE not in file.read_text()
    stack.write(stack.config | {"inventory": yaml.safe_load(file.read_text())})
    assert "Cluster etcd is adopted" in typed(stack, "etcd-cluster up -K --yes")
    former.await_health()
    assert former.call("auth/authenticate", {"name": "pg-main", "password": "its password"})
    assert take_attempts(nodes, *BOTH) == 0


def run_inline(action, arguments, environment):
    """In the long-lived process. Return whether the run has succeeded, and its output."""
    os.environ.clear()
    os.environ.update(environment)
    run = runpy.run_path(str(CHECKOUT / "examples/automation/fleet.py"))["run"]
    try:
        return True, run(action, "sudo", arguments, {})
    except automation.CommandError as error:
        return False, str(error)


def test_an_inline_program_forgets_a_refusal_with_its_run(
    nodes, addresses, project, person, tmp_path
):
    arguments = {
        "nodes": [{"seq": seq, "address": each} for seq, each in enumerate(addresses, 1)],
        "ssh": {"transport": "openssh", "user": "admin"},
        "rm_pkg": True,
    }

    def run(action, wrong=()):
        variables = project.environment | NO_CHECKPOINTS | person | program(nodes, tmp_path, wrong)
        has_worked, text = process.submit(run_inline, action, arguments, variables).result(SECONDS)
        project.new_file(action).write_text(text)
        assert (has_worked, REFUSED in text, CORE in text) == (not wrong, bool(wrong), False), text
        return take_attempts(nodes, *BOTH)

    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
        assert (run("up", BOTH), run("up")) == (1, 0)
        assert all(traces(nodes, number) for number in BOTH)
        assert (run("destroy", BOTH), run("destroy")) == (1, 0)
    assert [traces(nodes, number) for number in BOTH] == [[]] * 2
