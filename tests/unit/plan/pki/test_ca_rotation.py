"""A step of a CA rotation is refused until the previous step is complete."""

from __future__ import annotations

from typing import Any

import pytest

from etcd_component.model.resource_types import CLUSTER, STASH
from etcd_component.plan.pki.ca_rotation import refuse_skipped_steps
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.stack import UNAVAILABLE
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.exported import stack_of


def refusals(before, **desired):
    stashes = {(STASH, f"etcd-{name}"): {"output": "an earlier run"} for name in before}
    previous = stack_of(LastUpdate(outputs={(CLUSTER, "etcd"): {}, **stashes}))
    return [*refuse_skipped_steps(plan_of(previous, cluster(1, **desired)))]


@pytest.mark.parametrize(
    ("desired", "before", "problem"),
    [
        # A new cluster, and one whose creation was interrupted.
        ({"ca_trusted": (1, 2), "ca_signing": 2}, [], None),
        ({"ca_trusted": (2,)}, ["ca-2-signs"], None),
        # No change; then each step in order: trust CA 2, sign with CA 2, remove CA 1.
        ({}, ["certified", "ca-1-signs"], None),
        ({"ca_trusted": (1, 2), "ca_signing": 1}, ["certified", "ca-1-signs"], None),
        ({"ca_trusted": (1, 2), "ca_signing": 2}, ["certified", "ca-1-2-trusted"], None),
        ({"ca_trusted": (2,)}, ["certified", "ca-2-signs"], None),
        # Steps before the previous one is complete.
        (
            {"ca_trusted": (1, 2), "ca_signing": 2},
            ["certified"],
            Code("signer-not-trusted-yet", signer=2),
        ),
        ({"ca_trusted": (2,)}, ["certified"], Code("ca-exchanged-at-once", signer=2)),
        (
            {"ca_cert": "EXTERNAL", "ca_key": "KEY"},
            ["certified", "ca-external-00000000-signs"],
            Code("ca-exchanged-at-once", signer="external"),
        ),
    ],
)
def test_a_ca_rotation_step_is_refused_before_the_previous_step_is_complete(
    desired: dict[str, Any], before: list[str], problem: Code | None
) -> None:
    assert refusals(before, **desired) == ([problem] if problem else [])


def test_the_words_for_a_signer_that_comes_too_early() -> None:
    (beside,) = refusals(["certified"], ca_trusted=(1, 2), ca_signing=2)
    assert beside.text == (
        "CA 2 cannot sign yet (etcd_ca_signing): not all members trust the CAs 1 and 2"
    )
    (alone,) = refusals(["certified", "ca-external-00000000-signs"], ca_cert="OTHER", ca_key="KEY")
    assert str(alone) == (
        "cluster etcd: only CA external would be trusted (etcd_ca_trusted), but certificates of"
        " another CA are in use and would be rejected; an external CA is not exchanged for another"
        " in place: restore the old etcd_ca_cert, rotate to a generated CA, and then to the new"
        " one. A renewal needs no rotation if it keeps key, subject and subjectKeyIdentifier"
    )


def test_without_a_state_a_preview_refuses_no_ca_rotation_step() -> None:
    assert [*refuse_skipped_steps(plan_of(UNAVAILABLE, cluster(1, ca_trusted=(2,))))] == []
