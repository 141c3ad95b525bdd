"""An unfinished adoption does not hide an unfinished destroy from the table."""

from dataclasses import replace

from etcd_component.plan import conflicts
from etcd_component.shared.operations.operations import Operation
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import record_of, state_after


def test_no_user_is_removed_by_the_update_that_takes_the_destroy_back():
    model = cluster(1, adopt="1234567890abcdef")
    gone = {"etcd-adoption-finished", "etcd-access", "etcd-1-rollout"}
    record = record_of(state_after(recorded(model), without=lambda each: each.name in gone))
    assert record.under_way == {Operation.ADOPTION, Operation.DESTROY}
    assert not [*conflicts.refuse_conflicts(plan_of(record, model))]

    with_user = replace(record, declared={**record.declared, "users": {"app": []}})
    (found,) = conflicts.refuse_conflicts(plan_of(with_user, model))
    assert found == Code("access-during-destroy")
    assert found == Code("operation-denied", names="user app", operation=Operation.REMOVE_ACCESS)
