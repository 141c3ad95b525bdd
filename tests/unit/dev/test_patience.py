"""The longer time limits reach the product's process, and only on request."""

import os
import subprocess
import sys

import pytest

from dev.driver import patience

PROGRAM = """
import inspect
from dev.driver import patience
patience.apply()
from etcd_component.observe import drift
limit = inspect.signature(drift.query_members).parameters["seconds"].default
print(int(drift.SECONDS), limit, drift.client.prepare.__kwdefaults__["dial_seconds"])
"""


@pytest.mark.parametrize(("variables", "seconds"), [({}, 4), (patience.PATIENT, patience.SECONDS)])
def test_the_limits_of_the_program(tmp_path, pytestconfig, variables, seconds):
    program = tmp_path / "pulumi-language-python-exec"
    program.write_text(PROGRAM)
    environment = os.environ | variables | {"PYTHONPATH": str(pytestconfig.rootpath)}
    printed = subprocess.check_output([sys.executable, "-u", program], env=environment, text=True)
    assert printed.split() == [str(seconds)] * 3
