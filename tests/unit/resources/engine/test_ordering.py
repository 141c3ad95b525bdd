"""What a resource only awaits is no dependency, unless the engine must skip that resource."""

import pulumi
import pytest
from pulumi.runtime.rpc import UNKNOWN

from etcd_component.resources.engine import ordering
from etcd_component.shared.operations.operations import Operation
from tests.unit.helpers.program.recording import FAILED, record
from tests.unit.helpers.state.operations import CREATED, EDITS
from tests.unit.helpers.state.states import created


def reader(value):
    def program():
        source = pulumi.Stash("source", input=value())
        pulumi.Stash("reader", input=ordering.without_dependencies(source.output))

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
        pulumi.Stash("reader", input=ordering.without_dependencies(source.output))

    stash = record(program=program, preview=preview).stash("reader")
    assert (stash.inputs, stash.depends_on) == ({"input": UNKNOWN}, needed)


def test_no_member_restarts_after_a_failed_rollout():
    update = record(CREATED, before=created(), state={"etcd-1-rollout": FAILED}, waits=False)
    for name in ("etcd-2-rollout", "etcd-3-rollout"):
        assert "etcd-1-rollout" in update.command(name).depends_on


def test_a_failed_restore_is_neither_rolled_out_nor_recorded():
    model, failed = EDITS[Operation.RESTORE](CREATED), "etcd-3-restore-reset"
    update = record(model, before=created(), state={failed: FAILED}, waits=False)
    for name in ("etcd-1-rollout", "etcd-access"):
        assert failed in update.command(name).depends_on
    assert failed in update.stash("etcd-restored").depends_on
    assert "etcd-access" in update.stash("etcd-ready").depends_on
