"""Which machines a change of the leader's zone does without."""

import pytest

from etcd_component.observe.nodes import unreachable
from tests.unit.helpers.model.zoned import zoned
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import state_after


@pytest.mark.parametrize(
    ("before", "after", "down", "kept"),
    [
        ("c", "a", [3], [3]),
        (None, "a", [3], [3]),
        ("c", None, [3], [3]),
        (None, None, [3], []),
        ("c", "c", [3], []),
        ("c", "a", [1, 2, 3], []),
    ],
)
def test_a_machine_that_is_down_keeps_its_preference(monkeypatch, before, after, down, kept):
    monkeypatch.setattr(unreachable, "_is_up", lambda instance: instance.seq not in down)
    previous = state_after(recorded(zoned("abc", before)))
    plan = plan_of(previous, zoned("abc", after))
    marked = unreachable.mark_kept_preferences(plan, plan.cluster)
    assert [each.seq for each in marked.instances if each.keeps_preference] == kept
