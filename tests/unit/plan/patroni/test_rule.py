"""Except in a recovery, no update stops a voter or changes a login if that cuts Patroni off."""

from dataclasses import replace

import pytest

from etcd_component.model import Restore, User
from etcd_component.plan import recovery
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import deletion, demotions, rule
from etcd_component.plan.types import MovePlan
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import ScopesReading, Server
from etcd_component.shared.pki import certificates
from etcd_component.shared.values.times import format_utc
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import setting, with_all, with_instance
from tests.unit.helpers.pki.external_cas import EXPIRED, OTHER, VALID
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.demotions import client, planned, refusals, scope, used
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.state.adopted_states import RECORD
from tests.unit.helpers.state.states import NEW, after_update_to

RESTART, QUOTA = setting(log_level="warn"), setting(quota_bytes=2**34)
RESTORE, ACCEPT = setting(restore=Restore(1, "latest")), setting(accept_demotion=("main",))
NEW_USER, LOW_LIMIT = setting(users=(User("app", ()),)), setting(options={"max-txn-ops": 1})
ROTATED, UNDECLARED = client(password_generation=2), used(clients=())
ALL = frozenset({"etcd-1", "etcd-2", "etcd-3"})
READ = PatroniView(ScopesReading((scope(),)))
FULL = replace(READ, alarms={"NOSPACE"}, raises_quota=True)
UNREAD = PatroniView(ScopesReading(error="wrong password"))
DOWN = replace(UNREAD, down=ALL, lacks_quorum=True)
SURVIVOR = replace(DOWN, down=ALL - {"etcd-1"})
NO_KEYS, NO_QUORUM = [Code("patroni-keys-unread")], [Code("stop-without-quorum")]
NO_PAUSE = [Code("restore-without-pause")]


def update(before, after, seen):
    return having_seen(planned(before, after), patroni={"etcd": seen})


def keys(*scopes, **fields):
    return PatroniView(ScopesReading(scopes), **fields)


def with_plan(stack, **fields):
    return replace(stack, clusters=(replace(*stack.clusters, **fields),))


def with_previous(stack, **fields):
    return with_plan(stack, previous=replace(stack.clusters[0].previous, **fields))


def moving(stack, *names):
    move = MovePlan(begins=False, is_pending=True, expects_data_from="")
    members = stack.clusters[0].members
    return with_plan(
        stack, members={**members, **{n: replace(members[n], move=move) for n in names}}
    )


@pytest.mark.parametrize("size", [1, 2])
def test_a_restart_without_a_spare_voter_needs_a_pause_or_the_failsafe_mode(size):
    edit = used(size), RESTART(used(size))
    assert (found := refusals(update(*edit, READ))) == NO_QUORUM
    assert all(way in str(*found) for way in ("pause --wait", "failsafe_mode=true", '["main"]'))
    assert refusals(update(*edit, keys(scope(paused=True)))) == []
    assert refusals(update(*edit, keys(scope(is_failsafe=True)))) == []


def test_an_accepted_demotion_passes_with_a_warning():
    stack = update(used(1), ACCEPT(RESTART(used(1))), READ)
    assert (refusals(stack), [*rule.warnings(stack)]) == ([], NO_QUORUM)


def test_a_pause_that_has_not_reached_every_member_is_no_way_out():
    late = scope(paused=True, servers=(Server("db1", is_paused=True), Server("db2")))
    assert "has not reached db2" in str(*refusals(update(used(1), RESTART(used(1)), keys(late))))


def test_replicas_alone_may_miss_a_restart():
    assert refusals(update(used(1), RESTART(used(1)), keys(scope(leader="")))) == []


@pytest.mark.parametrize(("is_running", "found"), [(True, NO_PAUSE), (False, [])])
def test_a_primary_without_its_lock_counts_unless_it_has_stopped(is_running, found):
    former = Server("db1", is_primary=True, is_running=is_running)
    assert (
        refusals(update(used(), RESTORE(used()), keys(scope(leader="", servers=(former,)))))
        == found
    )


@pytest.mark.parametrize(("before", "after"), [(1, 3), (3, 2)])
def test_the_members_that_join_or_have_yet_to_leave_count_as_spare(before, after):
    assert refusals(update(used(before), RESTART(used(after)), READ)) == []


def test_a_majority_does_not_move_in_one_update():
    stack = update(used(), used(), READ)
    assert refusals(moving(stack, "etcd-1")) == []
    assert refusals(moving(stack, "etcd-1", "etcd-2")) == NO_QUORUM
    beside_down = update(used(), used(), replace(READ, down=frozenset({"etcd-3"})))
    assert refusals(moving(beside_down, "etcd-1")) == NO_QUORUM


def test_a_move_without_a_quorum_is_a_recovery():
    stack = moving(update(used(), used(), SURVIVOR), *ALL)
    assert (refusals(stack), recovery.is_recovery(stack, *stack.clusters)) == ([], True)


def test_no_pause_is_advised_under_an_alarm():
    (refusal,) = refusals(update(used(1), RESTART(used(1)), replace(READ, alarms={"NOSPACE"})))
    assert "patronictl" not in str(refusal)
    assert "NOSPACE" in str(refusal)


def test_the_cure_of_an_alarm_warns_of_its_outage():
    assert [*rule.warnings(update(used(1), QUOTA(used(1)), FULL))] == NO_QUORUM
    assert [*rule.warnings(update(used(), QUOTA(used()), FULL))] == []


def test_the_restore_of_a_cluster_that_takes_writes_needs_a_pause():
    edit = used(), RESTORE(used())
    assert refusals(update(*edit, READ)) == NO_PAUSE
    assert refusals(update(*edit, keys(scope(is_failsafe=True)))) == NO_PAUSE
    assert refusals(update(*edit, keys(scope(paused=True)))) == []
    assert refusals(update(used(), ACCEPT(RESTORE(used())), READ)) == []
    assert refusals(update(*edit, UNREAD)) == NO_KEYS


def test_a_begun_restore_needs_the_pause_only_while_the_former_data_takes_writes():
    def begun(seen):
        return with_previous(update(used(), RESTORE(used()), seen), restoring=1)

    assert [refusals(begun(each)) for each in (READ, UNREAD, DOWN)] == [NO_PAUSE, [], []]


@pytest.mark.parametrize(
    ("before", "after", "seen"),
    [
        (used(), RESTORE(used()), DOWN),
        (used(), RESTORE(used()), SURVIVOR),
        (used(), RESTORE(used()), FULL),
        (used(), RESTORE(with_all(used(), client_port=2389)), FULL),
        (used(), RESTORE(NEW_USER(used())), DOWN),
        (used(1), QUOTA(used(1)), FULL),
        (used(1), QUOTA(used(1)), replace(UNREAD, alarms={"NOSPACE"}, raises_quota=True)),
        (used(), with_instance(used(), 3, rejoin=1), replace(READ, alarms={"CORRUPT"})),
        (used(), with_instance(used(), 3, lost=True), READ),
        (used(), used(2), replace(READ, down=frozenset({"etcd-3"}))),
        (used(), with_all(used(), repair=1), SURVIVOR),
        (used(1), RESTART(used(1)), replace(DOWN, down=frozenset({"etcd-1"}))),
        (used(**EXPIRED), used(**OTHER), UNREAD),
        (
            UNDECLARED,
            used(clients=(), root_password="set by hand", root_password_generation=2),
            replace(READ, has_new_root_password=True),
        ),
    ],
)
def test_a_recovery_is_exempt(before, after, seen):
    stack = update(before, after, seen)
    assert (refusals(stack), recovery.is_recovery(stack, *stack.clusters)) == ([], True)


@pytest.mark.parametrize(
    ("before", "after", "seen"),
    [
        (used(1), QUOTA(used(1)), READ),
        (used(1), with_all(used(1), repair=1), READ),
        (used(), RESTART(with_instance(used(), 3, lost=True)), READ),
        (used(), RESTART(with_all(used(), repair=1)), SURVIVOR),
        (used(), NEW_USER(with_all(used(), repair=1)), SURVIVOR),
        (used(), RESTORE(ROTATED), DOWN),
        (used(**EXPIRED), used(clients=(), **OTHER), UNREAD),
    ],
)
def test_an_ordinary_edit_beside_a_recovery_is_not(before, after, seen):
    stack = update(before, after, seen)
    assert refusals(stack)
    assert not recovery.is_recovery(stack, *stack.clusters)


@pytest.mark.parametrize("seen", [FULL, DOWN])
@pytest.mark.parametrize("cure", [QUOTA, RESTORE])
def test_neither_is_a_harmful_setting(seen, cure):
    assert refusals(update(used(), LOW_LIMIT(cure(used())), seen))


def test_a_half_done_restart_repairs_first_and_then_fails():
    stack = update(used(), RESTART(used()), SURVIVOR)
    assert "raise etcd_repair on the host of etcd-2" in str(*refusals(stack))
    stack = with_previous(stack, under_way=frozenset({Operation.RESTART}))
    assert refusals(stack) == []
    assert rule.find_deferral(stack, *stack.clusters).serving == {"etcd-1"}


def test_so_does_a_migration_whose_restarts_no_edit_can_take_back():
    stack = with_previous(update(used(), RESTART(used()), SURVIVOR), is_migrating=True)
    assert refusals(stack) == []
    assert rule.find_deferral(stack, *stack.clusters).serving == {"etcd-1"}


def test_a_half_done_restart_first_renews_the_certificate_that_locks_the_stack_out():
    stack = update(used(), RESTART(used()), replace(UNREAD, lacks_certificate=True))
    assert "To run the recovery first" in str(*refusals(stack))
    stack = with_previous(stack, under_way=frozenset({Operation.RESTART}))
    assert "a new certificate for the stack" in str(
        rule.find_deferral(stack, *stack.clusters).problem
    )


@pytest.mark.parametrize("after", [RESTART(used()), used(2), NEW_USER(used()), ROTATED, UNDECLARED])
def test_unreadable_keys_count_as_no_unless_the_demotion_is_accepted(after):
    assert (found := refusals(update(used(), after, UNREAD))) == NO_KEYS
    assert 'etcd_accept_demotion: ["/pg/main/"]' in str(*found)
    assert refusals(update(used(), ACCEPT(after), UNREAD)) == []


def test_unreadable_keys_refer_to_the_status_except_in_an_adoption():
    (managed,) = refusals(update(used(), RESTART(used()), UNREAD))
    assert "wrong password; `etcd-cluster status` shows why they cannot be read" in str(managed)

    stack = stack_plan_of(NEW, used(2, adopt="1f", adoption=RECORD, auth=False))
    assert (found := refusals(having_seen(stack, patroni={"etcd": UNREAD}))) == NO_KEYS
    assert "wrong password; correct that first" in str(*found)
    assert "etcd-cluster status" not in str(*found)


def test_unreadable_keys_count_only_if_patroni_is_declared_or_was_seen():
    edit = UNDECLARED, RESTART(UNDECLARED)
    assert refusals(update(*edit, UNREAD)) == []
    on_disk = replace(UNREAD, reading=replace(UNREAD.reading, scopes=(scope(paused=True),)))
    assert refusals(update(*edit, on_disk)) == NO_KEYS


def test_unreadable_keys_stop_no_join_and_no_run_that_leaves_the_cluster_out():
    assert refusals(update(used(), used(4), UNREAD)) == []
    stack = update(used(), RESTORE(used()), UNREAD)
    assert refusals(in_run(stack, targets=("**::dns-*",))) == []


def test_a_preview_that_reads_no_keys_refuses_nothing():
    assert refusals(stack_plan_of(after_update_to(used(1)), LOW_LIMIT(used(1)))) == []


@pytest.mark.parametrize(
    ("model", "seen", "is_refused"),
    [
        (used(), UNREAD, True),
        (ACCEPT(used()), UNREAD, False),
        (UNDECLARED, UNREAD, False),
        (used(), DOWN, False),
    ],
)
def test_a_cluster_that_may_serve_patroni_unseen_is_not_deleted(model, seen, is_refused):
    stack = having_seen(stack_plan_of(after_update_to(model)), patroni={"etcd": seen})
    (problem,) = deletion.refuse_in_use(stack)
    assert problem.is_refusal == is_refused


@pytest.mark.parametrize(
    ("running", "is_refused"), [({}, True), ({"election-timeout": "15000"}, False)]
)
def test_an_adoption_may_keep_a_long_election_timeout(running, is_refused):
    stack = update(used(), used(election_timeout=15000), replace(READ, adopted_settings=[running]))
    assert bool([*demotions.refuse_certain(with_plan(stack, members={}))]) == is_refused


def test_a_restart_for_a_renewed_ca_is_put_off_with_the_date_of_the_expiry():
    stack = update(used(1, **VALID), RESTART(used(1, **VALID)), READ)
    pki = stack.clusters[0].pki
    stack = with_plan(stack, pki=replace(pki, trust=replace(pki.trust, renewed=("external",))))
    assert format_utc(certificates.first(VALID["ca_cert"]).end) in str(*refusals(stack))
