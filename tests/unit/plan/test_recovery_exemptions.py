"""The refusals that protect secrets and the state give way to a recovery, and to nothing else."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from etcd_component.model import Backup, BackupTarget
from etcd_component.plan.machines import personal_keys
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.settings import plain_backups
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import ScopesReading
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.ssh_logins import as_logged_in
from tests.unit.helpers.state.states import created

PLAIN = Backup(targets=(BackupTarget("nas", "sftp", {"host": "nas"}),))
BEFORE = cluster(3, backup=PLAIN)
REPAIR = with_instance(BEFORE, 1, repair=1)

pytestmark = pytest.mark.parametrize(
    "check", [personal_keys.refuse_unnamed, plain_backups.refuse_omission]
)


def update(model=BEFORE, *, down=None, **recorded):
    """Plan an update that gives each check a reason. `down` is None if no member was asked."""
    model = as_logged_in(model, private_key="a key", unnamed_key="/home/me/.ssh/id_ed25519")
    stack = stack_plan_of(created(BEFORE), model)
    (plan,) = stack.clusters
    stack = replace(stack, clusters=(plan_of(replace(plan.previous, **recorded), model),))
    if down is None:
        return stack
    return having_seen(stack, patroni={"etcd": PatroniView(ScopesReading(), down=frozenset(down))})


def with_certificate_for(days):
    stack = update()
    pki = stack.clusters[0].previous.pki
    end = datetime.fromtimestamp(stack.now, UTC) + timedelta(days=days)
    own = replace(pki.certificates["etcd-1"], end=end.isoformat())
    return update(pki=replace(pki, certificates={**pki.certificates, "etcd-1": own}))


def is_refused(check, stack):
    return any(each.is_refusal for each in check(stack))


def test_a_repair_passes_only_if_its_member_is_down(check):
    assert not is_refused(check, update(REPAIR, down=["etcd-1"]))
    assert is_refused(check, update(REPAIR, down=[]))


def test_a_higher_quota_without_an_alarm_is_refused(check):
    larger = cluster(3, backup=PLAIN, quota_bytes=16 * 1024**3)
    assert is_refused(check, update(larger, down=[]))


@pytest.mark.parametrize("operation", [Operation.UPGRADE, Operation.CREATE])
def test_an_unfinished_operation_is_no_recovery_by_itself(check, operation):
    assert is_refused(check, update(down=[], under_way=frozenset([operation])))


def test_a_renewal_passes_only_if_the_certificate_has_expired(check):
    assert not is_refused(check, with_certificate_for(days=-1))
    assert is_refused(check, with_certificate_for(days=5))


def test_the_rest_of_a_rollout_blocks_no_repair(check):
    edited = with_instance(cluster(3, backup=PLAIN, snapshot_count=5), 1, repair=1)
    stack = update(edited, down=["etcd-1"], under_way=frozenset([Operation.RESTART]))
    assert not is_refused(check, stack)


def test_an_idle_component_blocks_no_recovery_of_another(check):
    stack = update()
    both = {**stack.previous.clusters, "other": stack.previous.cluster("etcd")}
    stack = replace(stack, previous=replace(stack.previous, clusters=both))
    assert is_refused(check, stack)
    assert not is_refused(check, in_run(stack, whole_stack=False))


def test_a_later_review_interrupts_no_recovery(check):
    assert not is_refused(check, in_run(update(), has_recovery=True))
