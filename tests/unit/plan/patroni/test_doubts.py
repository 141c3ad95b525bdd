"""The guard of Patroni's primaries says what it has not seen, and what its check disturbs."""

import pytest

from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import deletion, demotions
from etcd_component.preview.changes.clients import announce_connection_resets
from etcd_component.shared.patroni.scope import ScopesReading
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_all
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.demotions import CERTAIN, client, planned, scope, used, verdict
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.states import after_update_to

SKIPPED, STALE = {"skipped": ("/app/",)}, {"is_stale": True}


@pytest.mark.parametrize("before", [used(), cluster(3)])
def test_a_partial_reading_is_named_and_keeps_the_general_warning(before):
    stack = planned(before, with_all(before, client_port=2389), scope(paused=True), **SKIPPED)
    assert not demotions.is_judged(stack, *stack.clusters)
    (warning,) = demotions.warn_of_unjudged(stack)
    assert warning == Code("patroni-keys-partly-read", doubt=ScopesReading(**SKIPPED).doubt)


def test_a_scope_that_was_found_is_guarded_after_a_skip():
    assert verdict(planned(used(), client(password_generation=2), skipped=("/app/",))) == CERTAIN


@pytest.mark.parametrize(
    ("reading", "reason"),
    [(SKIPPED, "below /app/"), (STALE, "no quorum")],
)
def test_a_deletion_that_was_not_judged_is_warned_of(reading, reason):
    stack = stack_plan_of(after_update_to(used()))
    seen = {"etcd": PatroniView(ScopesReading(**reading), lacks_quorum=reading == STALE)}
    (problem,) = deletion.refuse_in_use(having_seen(stack, patroni=seen))
    assert not problem.is_refusal
    assert problem == Code("deletion-may-demote-primary")
    assert problem.text.endswith(reason)


@pytest.mark.parametrize(
    ("edit", "reading", "is_announced"),
    [
        ({"options": {"tls-min-version": "TLS1.3"}}, ScopesReading((scope(),)), True),
        ({"options": {"tls-min-version": "TLS1.3"}}, ScopesReading(error="timeout"), True),
        ({"options": {"tls-min-version": "TLS1.3"}}, ScopesReading(), False),
        ({"log_level": "warn"}, ScopesReading((scope(),)), False),
    ],
)
def test_resets_of_connections_are_announced(edit, reading, is_announced):
    (plan,) = planned(used(), used(**edit)).clusters
    assert (
        "resets the TCP" in announce_connection_resets(plan, PatroniView(reading))
    ) == is_announced
