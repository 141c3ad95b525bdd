"""The example of a Python program continues a cluster that the example of release 0.2 created."""

import re

import pytest

from tests.live.examples import ExampleStack, example

pytestmark = [pytest.mark.feature("programs"), pytest.mark.slow]


def test_one_call_replaces_the_five_released_ones(nodes, project, tmp_path):
    stack = ExampleStack(example("tests/released/own-program-0.2", project, tmp_path), "own")
    stack.pulumi("stack", "init", stack.name)
    stack.up()
    endpoints = [f"{nodes.address(position)}:2379" for position in range(3)]
    assert stack.state().outputs == {"endpoints": endpoints}

    example("examples/own-program", project, tmp_path)
    # The example names a release for new clusters. Without that line, this one keeps its own.
    program = stack.project.program / "__main__.py"
    program.write_text(re.sub(r" +version=.*\n", "", program.read_text()))
    continued = stack.up()
    assert continued.changed == {}, continued.text
    assert stack.state().outputs == {"endpoints": endpoints}
