"""Runs patronictl on a node. It picks an etcd member at random, and fails if that is a learner."""

import subprocess

from dev.lab import Lab

_AT_LEARNER = "rpc not supported for learner"
_TRIES = 10


def run(lab: Lab, number: int, script: str, *argv: str) -> subprocess.CompletedProcess[str]:
    """Run a script that calls patronictl, and again after a learner, as the manual advises."""
    for _ in range(_TRIES):
        result = lab.exec(number, "sh", "-c", script, "sh", *argv, check=False)
        if not (result.returncode and _AT_LEARNER in result.stderr):
            break
        lab.say(f"node{number}: patronictl {argv[0]} has picked a learner")
    return result
