"""The launcher of Pulumi 3.279 and later names an exception that older SDKs do not have."""

import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[4]

LAUNCHER = """
import pulumi
try:
    from etcd_component import {name}
    raise {ending}
except pulumi.runtime.settings._ErrorAlreadyReported:
    print("swallowed")
except pulumi.RunError as refusal:
    raise SystemExit(str(refusal))
"""


@pytest.mark.parametrize(
    ("name", "ending"),
    [("run_stack", "SystemExit('refused')"), ("EtcdCluster", "pulumi.RunError('refused')")],
)
def test_a_refusal_is_all_that_is_printed(name, ending):
    words = [sys.executable, "-c", LAUNCHER.format(name=name, ending=ending)]
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.stdout + done.stderr == "refused\n"
