"""The preview names the servers that an accepted demotion locks out."""

from dataclasses import replace

import pytest

from etcd_component.model import Permission
from etcd_component.plan.delivery import early_edits, lockouts
from etcd_component.preview.changes import deliveries
from etcd_component.shared.protocol.delivery import CERTIFICATE, PASSWORD
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.demotions import (
    used,
)
from tests.unit.plan.delivery.client_reports import (
    APP,
    DOWN,
    FIRST,
    GOOD,
    HOSTED,
    SECOND,
    SERVERS,
    VIP,
    running,
)
from tests.unit.plan.delivery.reviews import review

REVOKED = {"cert_generation": 2, "revoked": (1,)}


def locked_out(second, before=HOSTED, accepted="main", **edit):
    after = used(clients=(replace(before, **edit),), accept_demotion=(accepted,))
    stack = review(after, second=second, clients=(before,))
    assert early_edits.needs_inspection(*stack.clusters)
    assert "stay valid" not in "".join(deliveries.changes(*stack.clusters))
    return "\n".join(map(str, lockouts.warnings(stack)))


@pytest.mark.parametrize(
    "edit", [{"password_generation": 2}, {"name": "pg2"}, {"cert_generation": 2, "revoked": (1,)}]
)
def test_the_preview_names_who_an_acceptance_locks_out(edit):
    outdated = running(settings=replace(GOOD, differs=(PASSWORD, CERTIFICATE)))
    for second in (DOWN, replace(outdated, error="it is read-only"), running("another")):
        text = locked_out(second, **edit)
        assert "ends the former credentials of pg, so these are locked out" in text
        assert (FIRST in text, SECOND in text) == (False, True)
    assert not locked_out(outdated, **edit)
    assert not locked_out(DOWN, accepted="other", **edit)


def test_a_login_that_no_delivery_changes_is_locked_out_by_a_new_password():
    assert SECOND in locked_out(running(keeps_login=True), password_generation=2)
    assert not locked_out(running(keeps_login=True), cert_generation=2, revoked=(1,))


@pytest.mark.parametrize("restart", [True, False])
def test_a_vip_manager_that_is_not_restarted_is_locked_out(restart):
    key, servers = Permission("read", "key", "/pg/main/leader"), replace(SERVERS, restart=restart)
    vip = replace(HOSTED, kind="vip-manager", permission=key, delivery=servers)
    text = locked_out(running(), vip, password_generation=2)
    assert (f"vip-manager on {SECOND}" in text) != restart


def test_the_preview_says_that_a_locked_out_vip_manager_can_keep_the_address():
    assert (
        "vip-manager then follows no failover: the virtual IP can stay on a former primary until"
        " vip-manager restarts there with the new files. To wait"
    ) in locked_out(DOWN, VIP, password_generation=2)
    assert "virtual IP" not in locked_out(DOWN, password_generation=2)


def accepting(*clients, **settings):
    return used(clients=clients, accept_demotion=("main",), **settings)


def warned(stack, **servers):
    seen = having_seen(stack, servers={"etcd": servers}) if servers else stack
    return "\n".join(map(str, lockouts.warnings(seen)))


def test_no_lockout_is_looked_for_in_a_recovery_or_without_a_rotation():
    rotated = replace(HOSTED, password_generation=2)
    assert not lockouts.are_predicted(*review(accepting(rotated, quota_bytes=1 << 36)).clusters)
    assert not lockouts.are_predicted(*review(accepting(HOSTED)).clusters)


def test_no_lockout_is_claimed_without_the_keys_or_the_reports():
    stack = review(accepting(replace(HOSTED, password_generation=2)), second=DOWN)
    assert "Patroni then demotes its primary" in warned(stack)
    assert not warned(having_seen(stack, patroni={}))
    assert not warned(having_seen(stack, servers={}))


def test_a_rotation_that_has_lost_its_hosts_locks_out_its_whole_scope():
    stack = review(accepting(replace(HOSTED, password_generation=2)))
    (plan,) = stack.clusters
    plan = replace(plan, delivery=replace(plan.delivery, clients=()))
    stack = having_seen(replace(stack, clusters=(plan,)), servers={})
    assert "scope main may still use pg on db1" in warned(stack)


def test_a_reverted_revocation_locks_nobody_out():
    stack = review(accepting(replace(HOSTED, **REVOKED)), second=DOWN)
    (plan,) = stack.clusters
    plan = replace(plan, delivery=replace(plan.delivery, revoked=frozenset()))
    assert not warned(replace(stack, clusters=(plan,)))


def test_the_servers_of_another_client_do_not_hide_a_lockout():
    after = accepting(replace(HOSTED, password_generation=2), APP)
    assert SECOND in warned(review(after, second=DOWN, clients=(HOSTED, APP)))


def test_a_fixed_login_is_explained_in_the_words_of_its_server():
    second = running(keeps_login=True, problem="unset A_VARIABLE")
    assert "unset A_VARIABLE" in locked_out(second, password_generation=2)


def test_a_rejected_login_is_no_lockout_if_the_delivery_replaces_it():
    outdated = replace(GOOD, differs=(PASSWORD,), login_error="denied")
    assert not locked_out(running(settings=outdated), password_generation=2)
    assert locked_out(running(settings=replace(outdated, differs=())), password_generation=2)


def test_a_vip_manager_without_a_unit_cannot_be_restarted():
    vip = replace(VIP, delivery=replace(SERVERS, restart=True))
    assert SECOND in locked_out(running(unit=""), vip, password_generation=2)


@pytest.mark.parametrize("password", [None, "a given password"])
def test_a_reverted_password_locks_out_only_a_program_that_awaits_a_restart(password):
    vip = replace(VIP, password=password)
    rotated = replace(vip, password=None, password_generation=2)
    stack = review(accepting(rotated), clients=(vip,))
    (plan,) = stack.clusters
    plan = replace(plan, delivery=replace(plan.delivery, clients=(vip,)))
    reports = {FIRST: running("db1"), SECOND: running(needs_restart=True)}
    text = warned(replace(stack, clusters=(plan,)), pg=reports)
    assert (FIRST in text, SECOND in text) == (False, True)


def test_a_client_that_logs_in_by_its_certificate_gets_no_password():
    stack = review(accepting(replace(VIP, **REVOKED)), clients=(VIP,))
    (plan,) = stack.clusters
    vip = replace(VIP, login="certificate", password_generation=2)
    assert lockouts._new_parts(plan, vip) == {CERTIFICATE}
