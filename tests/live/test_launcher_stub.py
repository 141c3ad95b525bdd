"""Steps with a stub find their launcher, however the program is run. Sudo asks for a password."""

import subprocess

import pytest
import yaml

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.driver.stack import CHECKOUT
from dev.nodes.inspection import FIRST, process, traces
from dev.nodes.sudo_passwords import require_password, take_attempts
from tests.live.conftest import inventory
from tests.live.examples import ExampleStack, example
from tests.live.person import person
from tests.live.sudo_site import PASSWORD, stack_of
from tests.live.sudo_user import program
from tests.support.running.stubs import with_unknown_stubs

__all__ = ["person"]

pytestmark = pytest.mark.slow


def replace_config(stack):
    """Replace a step whose stub names a file that no earlier run has written."""
    with with_unknown_stubs(stack.state_file) as file:
        stack.pulumi("up", "--yes", "--skip-preview", "--replace", "**::etcd-1-config")
        assert file.name in stack.state_file.read_text()
        assert file.exists()


def test_a_stack_of_0_8_shrinks_and_is_destroyed_without_the_file(nodes, project, person, tmp_path):
    require_password(nodes, FIRST, PASSWORD)
    stack = stack_of(project, person, inventory(nodes, 1, etcd_rm_pkg=True))
    stack.environment |= REAL_EXPORT | program(nodes, tmp_path)
    old = with_release(stack, "0.8")
    old.up()
    before, size = process(nodes, FIRST), stack.state_file.stat().st_size

    stack.save_plan()
    stack.up()
    assert "format 0.9" in old.up(check=False).text
    assert "none of them ran" in stack.action("relogin")
    assert stack.state_file.stat().st_size < 0.7 * size
    stack.preview("--refresh", "--expect-no-changes")
    replace_config(stack)
    assert process(nodes, FIRST) == before

    stack.destroy()
    assert (traces(nodes, FIRST), take_attempts(nodes, FIRST)) == ([], 0)


def test_the_package_installs_the_launcher(nodes, project, person, tmp_path):
    require_password(nodes, FIRST, PASSWORD)
    subprocess.run([CHECKOUT / "dev" / "engine" / "get", "yaml"], check=True)
    stack = ExampleStack(example("examples/yaml", project, tmp_path), "stub")
    stack.environment |= person | program(nodes, tmp_path)
    file = stack.project.program / "Pulumi.yaml"
    declared = yaml.safe_load(file.read_text())
    declared["resources"]["etcd"]["properties"]["ssh"] = {"transport": "openssh", "user": "admin"}
    file.write_text(yaml.safe_dump(declared))
    subprocess.run(["pulumi", "install"], cwd=file.parent, env=project.environment, check=True)
    stack.pulumi("stack", "init", stack.name)
    stack.pulumi("config", "set", "address", nodes.address(0))
    stack.up()
    replace_config(stack)
