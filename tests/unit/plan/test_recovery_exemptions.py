"""The refusals that protect secrets and the state give way to no recovery."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from etcd_component.model import Backup, BackupTarget
from etcd_component.plan.machines import personal_keys
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.settings import plain_backups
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


@pytest.mark.parametrize("down", [None, [], ["etcd-1"]])
def test_a_repair_is_refused(check, down):
    assert is_refused(check, update(REPAIR, down=down))


def test_the_renewal_of_an_expired_certificate_is_refused(check):
    assert is_refused(check, with_certificate_for(days=-1))


def test_an_idle_component_blocks_no_recovery_of_another(check):
    stack = update()
    both = {**stack.previous.clusters, "other": stack.previous.cluster("etcd")}
    stack = replace(stack, previous=replace(stack.previous, clusters=both))
    assert is_refused(check, stack)
    assert not is_refused(check, in_run(stack, whole_stack=False))
