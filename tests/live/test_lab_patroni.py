"""`make up PATRONI=1` and the targets after it, in a copy of the checkout with a lab of its own."""

import re
import subprocess

import pytest

from dev.clients.patroni import Pair
from dev.demo.stack_file import LAYOUT, NUMBERS
from dev.driver.stack import lab_stack_text
from dev.lab import Lab
from tests.live.conftest import LAB, SUBNET
from tests.live.patroni_pair import same_primary
from tests.live.readme import clone_with_lab

pytestmark = pytest.mark.slow


@pytest.mark.usefixtures("lab_or_fail")
def test_the_servers_stay_until_the_lab_is_taken_down(tmp_path):
    name, subnet = f"{LAB[:7]}p", SUBNET.replace("10.10.", "10.12.")
    pair, checkout = Pair(Lab.named(name, subnet), NUMBERS), tmp_path / "checkout"
    file, original = checkout / "stacks/Pulumi.three.yaml", lab_stack_text("three", subnet)

    def run(line):
        command = ["sh", "-c", f"{line} 2>&1 </dev/null"]
        done = subprocess.run(
            command, cwd=checkout, env=environment, capture_output=True, text=True, check=False
        )
        print(f"$ {line}\n{done.stdout}")
        assert done.returncode == 0
        return done.stdout

    with clone_with_lab(checkout, name, subnet) as environment:
        advice = run("make up PATRONI=1").partition("To see them")[2]
        status, members, update = re.findall("(?m)^  (.+)", advice)
        assert "PostgreSQL: healthy" in run(status)
        assert "Leader" in run(members)
        with same_primary(pair):
            first = pair.run_on_both(f"cat {LAYOUT.file}")
            file.write_text(f"{file.read_text()}            password_generation: 2\n")
            run(update)
            second = pair.run_on_both(f"cat {LAYOUT.file}")
            assert {*first}.isdisjoint(second)
            run("make up PATRONI=1")
            assert pair.run_on_both(f"cat {LAYOUT.file}") == second

        run("make destroy")
        assert [node.number for node in pair.lab.nodes()] == [10, 11, 12]
        run("make up")
        assert pair.is_replicating
    assert (file.read_text(), pair.lab.nodes()) == (original, ())
