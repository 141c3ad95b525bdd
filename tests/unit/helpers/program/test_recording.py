"""The recorder of resources refuses what the engine refuses."""

import contextlib
from dataclasses import asdict, replace

import pulumi
import pytest

from etcd_component.advice.terms import Terms
from tests.unit.helpers.program import quick_sdk
from tests.unit.helpers.program.recording import DuplicateResourceError, cluster, record, recorded


def test_two_resources_of_one_type_and_name_are_refused() -> None:
    with pytest.raises(DuplicateResourceError, match="duplicate resource twin of type"):
        record(program=lambda: [pulumi.Stash("twin", input=each) for each in (1, 2)])


def test_resources_of_one_name_may_have_different_types() -> None:
    found = record(cluster(1))
    assert len({kind for kind, name in found.resources if name == "etcd-1"}) > 1


@pytest.mark.parametrize("preview", [False, True])
def test_the_shortcuts_in_the_sdk_change_nothing_that_is_recorded(monkeypatch, preview) -> None:
    quick = record(cluster(1), preview=preview)
    monkeypatch.setattr(quick_sdk, "shortcuts", contextlib.nullcontext)
    assert asdict(record(cluster(1), preview=preview)) == asdict(quick)


def test_models_that_are_equal_but_not_the_same_share_no_recording() -> None:
    of_program = replace(cluster(1), terms=Terms.ARGUMENTS)
    assert of_program == cluster(1)
    assert recorded(of_program) is not recorded(cluster(1))
    assert recorded(cluster(1), preview=False) is recorded(cluster(1))


def test_a_failed_output_fails_the_run_although_nothing_uses_it() -> None:
    with pytest.raises(ZeroDivisionError):
        record(cluster(1), program=lambda: pulumi.Output.from_input(0).apply(lambda zero: 1 / zero))
