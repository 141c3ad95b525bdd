"""An input that is only awaited has no dependencies, unless the engine must skip its resource."""

import pulumi
import pytest
from pulumi.runtime.rpc import UNKNOWN

from etcd_component.resources import ordering
from tests.unit.recording import record


def reader(value):
    def program():
        source = pulumi.Stash("source", input=value())
        pulumi.Stash("reader", input=ordering.awaited(source.output))

    return record(program=program).stash("reader")


def test_it_keeps_its_value_and_its_secrecy():
    plain, secret = reader(lambda: "a"), reader(lambda: pulumi.Output.secret("a"))
    assert plain.inputs == {"input": "a"}
    assert secret.is_secret("input")
    assert plain.depends_on == secret.depends_on == set()


@pytest.mark.parametrize(("preview", "needed"), [(True, set()), (False, {"source"})])
def test_an_unknown_value_is_a_failure_only_in_an_update(preview, needed):
    def program():
        source = pulumi.Stash("source", input="a")
        vars(source)["output"] = source.output.apply(lambda _: pulumi.UNKNOWN)
        pulumi.Stash("reader", input=ordering.awaited(source.output))

    stash = record(program=program, preview=preview).stash("reader")
    assert (stash.inputs, stash.depends_on) == ({"input": UNKNOWN}, needed)
