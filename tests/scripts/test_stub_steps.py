"""Steps with a stub, on a local sshd. Each step deletes the launcher, like a cleaner of /tmp."""

import hashlib
import secrets
import shutil
import subprocess
import sys

import pytest

from etcd_component.ssh import launcher
from tests.scripts.local_steps import PROGRAM, on_sshd

__all__ = ["on_sshd"]

pytestmark = [pytest.mark.root, pytest.mark.slow]

STEPS = """
def step(name, opts):
    line = f"sh -c 'echo $0 >>{folder}/ran; echo $$ [etcd-node test done]'"
    delete = f"{line} no-{name}" if os.environ["DELETES"] == name else None
    return machine.run(f"etcd-1-{name}", create=f"{line} {name}", delete=delete, opts=opts)

step("tls", after(step("config", after(step("node", after())))))
"""
INLINE = """
import runpy
from pulumi import automation

def program():
    runpy.run_path("__main__.py")

automation.create_stack("inline", "etcd", program).up()
"""


@pytest.fixture
def site(on_sshd):
    """Yield a stack with a launcher that no other test shares, its file, and the steps' log."""
    make, folder = on_sshd
    stack, line = make("text"), f'case $* in */ran*) rm -f "$FILE"; esac # {secrets.token_hex()}\n'
    stack.project.forked.clear()
    script = stack.project.program / "etcd_component/ssh/launcher.sh"
    script.write_text(line + script.read_text())
    digest = hashlib.sha256((line + launcher.script()).encode()).hexdigest()
    file = launcher.own_directory() / f"launcher-{digest[:16]}"
    (stack.project.program / "__main__.py").write_text(PROGRAM.partition("def step")[0] + STEPS)
    stack.environment |= {"FILE": str(file), "DELETES": "node"}
    yield stack, file, folder / "ran"
    file.unlink(missing_ok=True)


def test_a_program_under_main_applies_a_plan_and_moves_a_deletion(site):
    stack, file, ran = site
    program = stack.project.program
    (program / "src").mkdir()
    for name in "__main__.py", "etcd_component":
        shutil.move(program / name, program / "src")
    (program / "Pulumi.yaml").write_text("main: src/\n" + (program / "Pulumi.yaml").read_text())
    stack.save_plan()
    assert not file.exists()
    stack.pulumi("up", "--yes", "--skip-preview", *stack.take_plan())
    assert file.name in stack.state_file.read_text()

    # Even a targeted update must record the format, because it may write the first stub.
    stack.state_file.write_text(stack.state_file.read_text().replace('"0.9"', '"0.7"'))
    stack.environment["DELETES"] = "tls"
    stack.pulumi("up", "--yes", "--skip-preview", "-t", "**::etcd-1-node", "-t", "**::etcd-1-tls")
    assert not file.exists()
    assert '"0.9"' in stack.state_file.read_text()

    shutil.rmtree(program / "src/etcd_component")
    stack.pulumi("refresh", "--yes", "--skip-preview")
    stack.destroy()
    assert ran.read_text().split() == ["node", "config", "tls", "node", "tls", "no-tls"]


def test_an_inline_program_installs_the_launcher(site):
    stack, _, ran = site
    variables = stack.project.environment | stack.environment
    argv = [sys.executable, "-c", INLINE]
    subprocess.run(argv, cwd=stack.project.program, env=variables, check=True)
    assert ran.read_text().split() == ["node", "config", "tls"]


def test_a_launcher_that_cannot_be_written_stops_the_update(site):
    stack, file, ran = site
    stack.environment["DELETES"] = ""
    file.symlink_to(ran.parent)
    failed = stack.pulumi("up", "--yes", "--skip-preview", check=False)
    assert failed.status != 0
    assert str(file) in failed.text
    assert "Traceback" not in failed.text, failed.text
    assert not ran.exists()
