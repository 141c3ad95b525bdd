"""An unsafe login of Patroni holds up neither a repair nor the cure of an alarm."""

import hashlib
from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.advice.message import Rank
from etcd_component.model import Restore
from etcd_component.observe.clients import patroni
from etcd_component.observe.clients import stored_logins as observer
from etcd_component.observe.nodes import last_sound_data, unreachable
from etcd_component.plan.delivery import tokens
from etcd_component.plan.observations import HostingMachine, PatroniView
from etcd_component.plan.types import MemberAction, MovePlan, Removal
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh.connections.probe import Answer
from etcd_component.state.records.credential_rotation import CredentialRotations
from etcd_component.state.records.machine import Counters
from etcd_component.state.saved_plan import SavedPlan
from etcd_component.status.collect import nodes
from tests.unit.helpers.clients.simulated_servers import (
    PASSWORD,
    REPLICA,
    REVOCATION,
)
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.resources.delivery.logins import (
    CLIENT,
    LEFT,
    QUOTA,
    REFUSED,
    RESTART,
    RIGHT,
    SIGNED,
    UNCHECKED,
    UNREAD,
    WRONG,
    adopting,
    deferral,
    edit,
    half_done,
    learner_state,
    model,
    review,
    signed,
    state,
    with_access,
    with_plan,
    with_previous,
    world,
)

__all__ = ["world"]


REPAIRS = [{"last": {"lost": True}}, {"last": {"rejoin": 1}}, {"last": {"repair": 1}}, {"size": 2}]


@pytest.mark.parametrize("changes", REPAIRS)
def test_the_repair_of_a_member_that_is_down_waits_for_no_server(world, changes):
    world.down = {"etcd-3"}
    assert (review(edit(**changes)), world.visits) == ([], [])


def with_learner(**changes):
    return stack_plan_of(learner_state(), model(**changes))


@pytest.mark.parametrize(
    "changes",
    [{"size": 2}, *({"last": {"learner": True, counter: 1}} for counter in ("repair", "rejoin"))],
)
def test_the_removal_or_repair_of_a_learner_is_never_held(world, changes):
    world.program = {"is_foreign": True}
    assert (review(with_learner(**changes)), world.visits) == ([], [])
    deferred = deferral(half_done(with_learner(**changes, **RESTART)))
    assert deferred.serving == {"etcd-1", "etcd-2"}
    assert deferred.leaving == (("etcd-3",) if "size" in changes else ())


def test_the_restart_of_a_learner_is_no_repair(world):
    world.program = {"is_foreign": True}
    assert review(half_done(with_learner(last={"learner": True}, **RESTART))) == REFUSED


@pytest.mark.parametrize("alarms", [{"NOSPACE"}, None])
def test_a_higher_quota_mends_the_login_first_but_in_limited_time(world, alarms):
    world.keys = replace(world.keys, alarms=alarms)
    assert (review(edit(**QUOTA)), world.logins, {*world.limits}) == ([], {RIGHT}, {20})


def test_a_cure_goes_on_when_its_time_is_over(world, monkeypatch):
    world.keys = replace(world.keys, alarms={"NOSPACE"})
    clock = SimpleNamespace(monotonic=lambda: 100 * len(world.changes))
    monkeypatch.setattr(observer, "time", clock)
    assert (review(edit(**QUOTA)), world.changes) == (LEFT, ["write"])


@pytest.mark.parametrize(
    ("changes", "alarms", "result"),
    [
        (QUOTA, {"NOSPACE"}, LEFT),
        (QUOTA, None, LEFT),
        ({"last": {"rejoin": 1}}, {"CORRUPT"}, LEFT),
        ({"last": {"rejoin": 1}, **RESTART}, {"CORRUPT"}, REFUSED),
        ({"last": {"rejoin": 1}, **RESTART}, None, REFUSED),
        ({"size": 2, **QUOTA}, {"NOSPACE"}, REFUSED),
        ({"users": SIGNED["users"], **QUOTA}, {"NOSPACE"}, REFUSED),
        ({"clients": (replace(CLIENT, password="new"),), **QUOTA}, {"NOSPACE"}, REFUSED),
        (QUOTA, (), REFUSED),
        (QUOTA, {"CORRUPT"}, REFUSED),
        (RESTART, {"NOSPACE"}, REFUSED),
        (RESTART, None, REFUSED),
        ({"size": 2}, {"NOSPACE"}, REFUSED),
    ],
)
def test_an_alarm_waives_the_refusal_only_for_its_cure(world, changes, alarms, result):
    world.program, world.keys = {"is_foreign": True}, replace(world.keys, alarms=alarms)
    assert review(edit(**changes)) == result


def test_a_half_done_rollout_rejoins_a_corrupt_member_and_defers_the_restarts(world):
    world.program, world.keys = {"is_foreign": True}, replace(world.keys, alarms={"CORRUPT"})
    stack = half_done(edit(**RESTART, last={"rejoin": 1}))
    assert review(stack) == []
    assert (len(deferral(stack).serving), deferral(stack).rejoining) == (3, {"etcd-3"})


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({}, "raise etcd_repair on the host of etcd-3"),
        ({"size": 2}, "keep the removal of etcd-3"),
        ({"last": {"lost": True}}, "keep the removal of etcd-3"),
        ({"last": {"rejoin": 1}}, "keep your edit of the host of etcd-3"),
        ({"last": {"repair": 1}}, "keep your edit of the host of etcd-3"),
    ],
)
def test_a_repair_with_a_restart_is_refused_for_the_repair_alone(world, changes, named):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    assert (found := review(edit(**RESTART, **changes))) == REFUSED
    assert f"{named}, undo all other changes" in str(*found)


@pytest.mark.parametrize("changes", [{}, *REPAIRS])
def test_a_half_done_rollout_does_the_repair_and_defers_the_restarts(world, changes):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    stack = half_done(edit(**RESTART, **changes))
    assert review(in_run(stack, is_preview=True)) == [Code("update-deferred")]
    assert "removal of etcd-3. Serving" in str(deferral(stack).problem)
    assert review(stack) == []
    assert deferral(stack).serving == {"etcd-1", "etcd-2"}
    assert deferral(stack).leaving == (("etcd-3",) if "size" in changes else ())
    assert deferral(in_run(stack, is_limited=True)).leaving == ()


def test_a_serving_voter_does_not_leave_in_a_deferral(world):
    world.program, world.down = {"is_foreign": True}, {"etcd-1"}
    assert deferral(half_done(edit(**RESTART, size=2))).leaving == ()


@pytest.mark.parametrize("kind", ["simple", "jwt"])
@pytest.mark.parametrize(
    "fields", [{"rotations": CredentialRotations((PASSWORD,))}, {"applied_passwords": {"new": "x"}}]
)
def test_a_half_done_change_of_users_defers_with_either_kind_of_token(world, kind, fields):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    stack = edit(**RESTART, auth_token=kind)
    stack = with_previous(stack, access=replace(stack.clusters[0].previous.access, **fields))
    assert deferral(stack)


def test_a_half_done_rollout_can_replace_a_rejected_certificate(world):
    world.login = {"is_rejected": True, "error": "certificate expired"}
    assert "first run an update without this edit" in str(*review(edit(**RESTART)))
    assert (found := review(half_done(edit(**RESTART)))) == REFUSED
    assert "raise its `cert_generation`" in str(*found)
    raised = half_done(edit(**RESTART, clients=(replace(CLIENT, cert_generation=2),)))
    assert "again, which first delivers the new certificate" in str(deferral(raised).problem)
    world.login = {"is_loaded": False}
    assert review(raised) == REFUSED


def test_an_interrupted_adoption_starts_the_member_that_it_has_stopped(world):
    world.program = {"is_foreign": True}
    assert review(half_done(adopting())) == REFUSED
    assert deferral(half_done(adopting(["etcd-2"]))).serving == {"etcd-1", "etcd-3"}


@pytest.mark.parametrize(("alarms", "loaded"), [((), WRONG), ({"NOSPACE"}, RIGHT)])
def test_only_a_cure_reloads_the_primary_although_a_replica_fails(world, alarms, loaded):
    world.keys = replace(world.keys, alarms=alarms)
    world.machines[REPLICA] = replace(world.primary, ignores_reload=True)
    assert (review(edit(**QUOTA)), world.primary.loaded) == (LEFT if alarms else REFUSED, loaded)


def test_a_learner_serves_no_client_before_its_promotion(world):
    world.program = {"is_foreign": True}
    assert (review(with_learner(last={"repair": 1})), world.visits) == ([], [])
    # A rejoin waits for that promotion.
    world.down = {"etcd-2"}
    assert deferral(half_done(with_learner(**RESTART))).serving == {"etcd-1"}


def test_the_removal_of_a_learner_that_never_joined_is_not_held(world):
    world.program = {"is_foreign": True}
    removal = Removal("etcd-4", "https://10.10.10.13:2380", "etcd-1")
    stack = half_done(with_plan(edit(**RESTART), unjoined_removals=(removal,)))
    assert "removal of etcd-4" in str(deferral(stack).problem)


def test_a_stopped_member_does_not_shorten_the_time_for_a_slow_server(world):
    world.down = {"etcd-3"}
    assert (review(edit(**RESTART)), {*world.limits}) == ([], {None})


@pytest.mark.parametrize(
    ("fields", "is_deferred"),
    [
        ({}, False),
        ({"managed": {"user": {"app": None}}}, False),
        ({"managed": {"user": {"app": ["main"]}}}, True),
        ({"managed": {"user": {"deleted": []}}}, True),
        ({"managed": {"role": {"main": [["read", "prefix", "/"]]}}}, True),
        ({"generated": {("app", 1), ("app", 2)}}, True),
        ({"rotations": CredentialRotations((REVOCATION,))}, False),
        ({"given_passwords": {"tool": "next"}}, True),
    ],
)
def test_a_repair_is_not_refused_for_a_change_of_access_that_has_begun(world, fields, is_deferred):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    assert bool(deferral(with_access(signed(**RESTART), **fields))) is is_deferred


def test_the_renewal_of_a_ca_cannot_be_undone_for_a_repair(world):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    pki = (stack := edit(**RESTART)).clusters[0].pki
    assert deferral(with_plan(stack, pki=replace(pki, trust=replace(pki.trust, renewed=(1,)))))


@pytest.mark.parametrize(
    "fields",
    [
        {"move": MovePlan(begins=True, is_pending=True, expects_data_from="")},
        {"action": MemberAction.JOIN},
    ],
)
def test_a_new_address_is_named_as_the_repair(world, fields):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    members = {**(stack := edit(**RESTART)).clusters[0].members}
    members["etcd-3"] = replace(members["etcd-3"], **fields)
    removals = (Removal("etcd-3", "", "etcd-1"),) if "action" in fields else ()
    found = review(with_plan(stack, members=members, unjoined_removals=removals))
    assert "keep your edit of the host of etcd-3" in str(*found)


def test_a_deferral_under_a_saved_plan_is_refused_before_any_step(world):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    (refusal,) = review(in_run(half_done(edit(**RESTART)), saved_plan=SavedPlan({})))
    assert "update without `--plan`" in str(refusal)


def test_a_saved_plan_runs_if_every_login_is_safe(world):
    assert review(in_run(edit(**RESTART), saved_plan=SavedPlan({}))) == []


def test_the_last_sound_data_does_not_leave_in_a_deferral(world, monkeypatch):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    monkeypatch.setattr(last_sound_data, "_damaged_voters", lambda _: ["etcd-1", "etcd-2"])
    monkeypatch.setattr(last_sound_data, "_sound_leavers", lambda _: ["etcd-3"])
    assert review(half_done(edit(**RESTART, size=2))) == [Code("removal-of-last-sound-data")]


def with_rollout(stack, **fields):
    instances = {**stack.clusters[0].previous.instances}
    last = instances[max(instances)]
    instances[last.name] = replace(last, rollout=replace(last.rollout, **fields))
    return with_previous(stack, instances=instances)


@pytest.mark.parametrize("alarms", [{"NOSPACE"}, None])
@pytest.mark.parametrize(("lacking", "result"), [((0, 0), REFUSED), ((0, 1), LEFT), ((), LEFT)])
def test_an_interrupted_rollout_ends_no_alarm_if_the_members_have_their_quota(
    world, monkeypatch, alarms, lacking, result
):
    world.program, world.keys = {"is_foreign": True}, replace(world.keys, alarms=alarms)
    quota = model().settings.quota_bytes
    members = [ObservedMember("etcd-1", quota=quota - each) for each in lacking]
    monkeypatch.setattr(unreachable, "_query_members", lambda *_: members)
    stack = with_rollout(edit(**RESTART), is_current=False)
    pending = {n: replace(e, repeats_rollout=True) for n, e in stack.clusters[0].members.items()}
    assert review(with_plan(stack, members=pending)) == result


def with_other_port():
    node = model().instances[-1].node
    return edit(last={"node": replace(node, login=replace(node.login, port=2222))})


def with_replaced_rollout():
    return in_run(edit(), replaced=("**::etcd-3-rollout",))


@pytest.mark.parametrize("is_edited", [False, True])
@pytest.mark.parametrize(
    "update",
    [
        lambda: edit(root_password_generation=2),
        lambda: with_rollout(edit(), counters=Counters(repair=1)),
        lambda: with_rollout(edit(), is_current=False),
        with_other_port,
        with_replaced_rollout,
    ],
)
def test_a_rollout_that_reruns_counts_if_the_member_was_edited_by_hand(
    world, monkeypatch, update, is_edited
):
    world.program = {"is_foreign": True}
    monkeypatch.setattr(
        nodes, "inspect", lambda *_: Facts("", "", "", runs_the_files=not is_edited)
    )
    assert review(update()) == (REFUSED if is_edited else [])


def resumed_join(**seen):
    """Return a plan that has etcd-3's files but not its join, and the facts of that node."""
    (plan,) = (stack := edit()).clusters
    member = replace(plan.members["etcd-3"], action=MemberAction.JOIN)
    running = {
        "unit": "active",
        "settings": member.files.config,
        "unit_file": member.files.unit,
        "version": plan.cluster.settings.version,
        "ca": hashlib.sha256(plan.pki.trust.bundle.encode()).hexdigest(),
    }
    stack = with_plan(stack, members={**plan.members, "etcd-3": member})
    return stack, Facts("", "", "", **running | seen)


@pytest.mark.parametrize(
    ("seen", "result"),
    [
        ({}, []),
        ({"settings": "before the edit"}, REFUSED),
        ({"unit_file": "before the edit"}, REFUSED),
        ({"version": "3.5.35"}, REFUSED),
        ({"ca": "before the rotation"}, REFUSED),
        ({"runs_the_files": False}, REFUSED),
        ({"settings": "before the edit", "unit": "inactive"}, []),
    ],
)
def test_a_member_that_joined_unrecorded_counts_if_it_restarts(world, monkeypatch, seen, result):
    world.program, (stack, facts) = {"is_foreign": True}, resumed_join(**seen)
    monkeypatch.setattr(nodes, "inspect", lambda *_: facts)
    assert review(stack) == result


def test_a_join_waits_for_the_logins_only_if_it_restarts_a_member():
    stack, _ = resumed_join()
    assert "etcd-3" not in tokens.serving_voters(stack, *stack.clusters, ())
    stack = replace(stack, observed=replace(stack.observed, restart_pending=("etcd-3",)))
    assert "etcd-3" in tokens.serving_voters(stack, *stack.clusters, ())


def test_no_node_is_asked_that_joins_for_the_first_time(world, monkeypatch):
    monkeypatch.delattr(nodes, "inspect")
    assert review(edit(size=4)) == []


def test_no_node_is_asked_whose_member_restarts_anyway(world, monkeypatch):
    monkeypatch.delattr(nodes, "inspect")
    assert review(edit(root_password_generation=2, **RESTART)) == []


def test_a_root_password_that_is_only_recorded_reruns_the_rollouts():
    (plan,) = (stack := edit()).clusters
    root = replace(plan.access.root, changes=True, is_recorded=True)
    plan = replace(plan, access=replace(plan.access, root=root))
    assert tokens.idle_rollouts(stack, plan) == [*plan.members.values()]


def test_a_pending_restart_in_another_cluster_is_no_repair():
    stack = edit()
    stack = replace(stack, observed=replace(stack.observed, restart_pending=("etcd-3", "other-1")))
    assert tokens.repaired_members(stack, *stack.clusters, {"etcd-3", "other-1"}) == ["etcd-3"]


def test_no_node_is_asked_if_no_rollout_reruns(world, monkeypatch):
    monkeypatch.delattr(nodes, "inspect")
    assert (review(edit()), world.visits) == ([], [])


@pytest.mark.parametrize("other", ["second", "etcd-b"])
def test_a_refusal_names_an_update_of_another_cluster_that_is_not_refused(world, other):
    world.program, stack = {"is_foreign": True}, half_done(edit(**RESTART))
    assert "--target" not in str(*review(stack))
    clusters = {**stack.previous.clusters, other: stack.clusters[0].previous}
    stack = replace(stack, previous=replace(stack.previous, clusters=clusters))
    assert f"--target '**::{other}-*'" in str(*review(stack))
    assert review(in_run(stack, targets=(f"**::{other}-*",))) == []
    world.down = {"etcd-3"}
    assert f"--target '**::{other}-*'" in str(deferral(stack).problem)


def test_a_warning_of_a_login_that_may_cost_the_primary_is_urgent(world):
    world.program, world.keys = {"is_foreign": True}, replace(world.keys, alarms={"NOSPACE"})
    assert [each.rank for each in review(edit(**QUOTA))] == [Rank.URGENT]
    world.program, world.login = {}, {"is_loaded": True, "is_rejected": False}
    (warning,) = review(edit(**RESTART))
    assert (warning, warning.rank) == (Code("stored-login-unchecked"), Rank.URGENT)


NO_KEYS = PatroniView(ScopesReading(error="no member accepts root's login"))


def test_a_restore_asks_the_voters_again_once_their_new_machines_have_booted(world, monkeypatch):
    world.keys, stack = NO_KEYS, edit(restore=Restore(1, "latest"))
    with monkeypatch.context() as booting:
        booting.setattr(world, "_status", lambda _: ObservedMember())
        stack = having_seen(stack, patroni=patroni.observe(stack))
    assert review(stack) == UNREAD
    instances = stack.clusters[0].cluster.instances
    world.down = {each.name for each in instances}
    machines = (
        HostingMachine(e.name, e.node, e, is_new=False, is_replaced=True) for e in instances
    )
    booted = {each: Answer(each.node.login) for each in machines}
    assert review(having_seen(stack, machines=booted)) == UNCHECKED


def test_lost_voters_count_for_the_quorum_that_a_restore_may_interrupt(world, monkeypatch):
    expired = ObservedMember(error="its certificate has expired", reached=True)
    monkeypatch.setattr(world, "_status", lambda _: expired)
    world.keys, whole = NO_KEYS, model(restore=Restore(1, "latest"))
    assert review(stack_plan_of(state(), whole)) == UNREAD
    survivor, *others = whole.instances
    instances = survivor, *(replace(each, lost=True) for each in others)
    assert review(stack_plan_of(state(), replace(whole, instances=instances))) == UNCHECKED


def test_an_unsafe_login_does_not_keep_the_stack_from_getting_its_own_back(world):
    world.program, world.keys = (
        {"is_foreign": True},
        replace(world.keys, has_new_root_password=True),
    )
    by_hand = {"root_password": "set by hand", "root_password_generation": 2}
    assert review(edit(**by_hand)) == LEFT
    assert review(edit(**by_hand, **RESTART)) == REFUSED


@pytest.mark.parametrize(
    ("changes", "without_quorum"),
    [(RESTART, UNREAD), ({"users": SIGNED["users"]}, UNREAD), ({"size": 2}, UNCHECKED)],
)
def test_an_edit_beside_a_restore_that_is_given_up_stays_ordinary(world, changes, without_quorum):
    world.program, stack = {"is_foreign": True}, with_plan(edit(**changes), abandoned_restore=1)
    assert review(stack) == REFUSED
    world.keys, world.down = NO_KEYS, {"etcd-2", "etcd-3"}
    assert review(stack) == without_quorum


def test_a_manual_edit_of_the_only_voter_counts_for_a_patroni_without_hosts(world, monkeypatch):
    monkeypatch.setattr(world, "view", lambda: world.keys)
    monkeypatch.setattr(nodes, "inspect", lambda *_: Facts("", "", "", runs_the_files=False))
    alone = {"size": 1, "clients": (replace(CLIENT, delivery=None),)}
    stack = stack_plan_of(state(**alone), model(**alone))
    assert review(stack) == []
    assert review(with_rollout(stack, is_current=False)) == [Code("stop-without-quorum")]
