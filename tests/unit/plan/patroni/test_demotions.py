"""A pause, an accepted demotion and every recovery pass the guard of Patroni's primaries."""

from copy import deepcopy
from dataclasses import replace

import pytest
import yaml

from etcd_component.advice.text import render_for_arguments
from etcd_component.model import Permission
from etcd_component.model.resource_types import CLUSTER, INSTANCE
from etcd_component.observe import edit
from etcd_component.observe.clients import scopes
from etcd_component.plan.checks import PREFLIGHT, CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import deletion, demotions
from etcd_component.preview.changes.clients import notices
from etcd_component.shared.patroni.scope import ScopesReading, Server
from etcd_component.state.last_update import parse
from etcd_component.state.values import is_revealed
from tests.unit.helpers.clients.simulated_servers import MAIN
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import setting, with_all, with_instance
from tests.unit.helpers.pki.client_certificates import up
from tests.unit.helpers.pki.external_cas import EXPIRED, OTHER
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.demotions import (
    CERTAIN,
    HARMLESS,
    POSSIBLE,
    client,
    planned,
    problems,
    said,
    scope,
    used,
    user,
    verdict,
)
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.plan.problems import advice_of
from tests.unit.helpers.state.exported import with_client_certificates
from tests.unit.helpers.state.half_done import exported, interrupted_exports
from tests.unit.helpers.state.states import NEW, after_update_to

ROTATED, NEW_PORT = client(password_generation=2), with_all(used(), client_port=2389)
READ_ONLY = client(permission=Permission("read", "prefix", "/pg/"))
OLD, RESTART = scope(version="4.0.7"), setting(log_level="warn")
NARROW_TLS = used(options={"tls-min-version": "TLS1.3"})
ONE, TWO = client(password="one"), client(password="two")


@pytest.mark.parametrize("is_preview", [True, False])
def test_preview_and_update_refuse_and_warn_alike(is_preview):
    (refusal,) = run_stages(
        in_run(planned(used(), ROTATED), is_preview=is_preview), *PREFLIGHT
    ).refusals
    assert str(refusal).endswith('set etcd_accept_demotion: ["main"]')
    assert render_for_arguments(str(refusal)).endswith('set `accept_demotion=["main"]`')
    narrow = in_run(planned(used(), NARROW_TLS), is_preview=is_preview)
    assert run_stages(narrow, CheckStage.ADVICE).warnings[-1] == Code("demotion-possible")


def test_a_paused_scope_passes_with_the_steps_before_resume():
    stack = planned(used(), ROTATED, scope(paused=True))
    assert verdict(stack) == POSSIBLE
    assert problems(stack) == [Code("demotion-after-pause")]
    assert all(word in said(stack) for word in ("reload patroni", "resume"))


def test_every_live_member_must_show_the_pause():
    def with_replica(**fields):
        servers = Server("db1", is_paused=True), Server("db2", **fields)
        return planned(used(), ROTATED, scope(paused=True, servers=servers))

    assert "The pause has not reached db2 yet" in said(with_replica())
    assert verdict(with_replica(lease_age=28)) == POSSIBLE
    assert verdict(planned(used(), ROTATED, scope(paused=True, is_paused=False))) == CERTAIN


def test_only_the_named_scopes_are_accepted():
    accepting = setting(accept_demotion=("main",))(NEW_PORT)
    assert verdict(planned(used(), accepting)) == POSSIBLE
    (refusal,) = demotions.refuse_certain(
        planned(used(), accepting, scope(), scope("a"), scope("b"))
    )
    assert refusal == Code("demotion-certain")
    assert refusal == Code("scopes-at-risk", noun="scopes", names="a and b")
    setting_for_all = 'etcd_accept_demotion: ["main", "a", "b"]'
    assert Code("accept-demotion", setting=setting_for_all) in advice_of(refusal)


@pytest.mark.parametrize("after", [ROTATED, client(name="pg2")])
def test_a_late_member_counts_while_it_has_a_key(after):
    late = scope(servers=(Server("db1", lease_age=25),))
    assert verdict(planned(used(), after, late)) == CERTAIN


def test_late_replicas_are_not_taken_for_paused_after_a_restore():
    late = scope(leader="", is_paused=None, servers=(Server("db2", lease_age=25),))
    assert verdict(planned(used(), ROTATED, late)) == CERTAIN


@pytest.mark.parametrize("after", [ROTATED, client(name="pg2")])
def test_without_member_keys_the_general_warning_stays(after):
    stack = planned(used(), after, scope(servers=()))
    assert verdict(stack) == HARMLESS
    assert not demotions.is_judged(stack, *stack.clusters)
    shown = notices(*stack.clusters, is_preview=False)
    assert any("demotes its primary" in each.text for each in shown)


@pytest.mark.parametrize("state", [NEW, None])
def test_without_keys_an_election_is_compared_with_the_default_times(state):
    state = state or after_update_to(used())
    (warning,) = demotions.warn_of_unjudged(stack_plan_of(state, used(election_timeout=15000)))
    assert warning == Code("demotion-with-default-times")
    assert not [*demotions.warn_of_unjudged(stack_plan_of(state, used(election_timeout=2000)))]


def test_a_release_that_was_read_is_not_left_to_the_reader():
    stack = planned(used(version="3.6.8"), used())
    assert demotions.is_judged(stack, *stack.clusters)
    assert not [*notices(*stack.clusters, is_preview=True, is_judged=True)]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (used(**EXPIRED), used(**OTHER)),
        (used(), with_instance(used(), 3, lost=True)),
        (used(), with_instance(used(), 3, rejoin=1)),
        (used(), with_all(used(), repair=1)),
        (READ_ONLY, used()),
    ],
)
def test_a_recovery_is_not_refused(before, after):
    assert verdict(planned(before, after, OLD)) != CERTAIN


def test_a_recovery_does_not_excuse_another_edit():
    stack = planned(used(), setting(quota_bytes=2**34)(ROTATED))
    assert "Without this edit, the higher quota can go ahead" in said(stack)


def half_done(before, after):
    """Yield the states of an interrupted update, which has not recorded the cluster's outputs."""
    old = exported(before)
    for point, state in interrupted_exports(old, exported(after, old)):
        yield point, parse(with_client_certificates(deepcopy(with_outputs_of(old, state))))


def with_outputs_of(old, state):
    (former,) = (each for each in old["deployment"]["resources"] if each["type"] == CLUSTER)
    resources = [former if r["type"] == CLUSTER else r for r in state["deployment"]["resources"]]
    return {"deployment": {"resources": resources}}


@pytest.mark.parametrize(
    ("before", "after", "seen"),
    [
        (used(), NEW_PORT, scope()),
        (used(), RESTART(ROTATED), scope()),
        (used(), RESTART(READ_ONLY), scope()),
        (used(), client(name="pg2"), scope()),
        (used(), client(cert_generation=2, revoked=(1,)), scope()),
        (
            used(clients=()),
            used(clients=(), root_password=None, root_password_generation=2),
            scope(),
        ),
    ],
)
def test_a_half_done_update_can_be_finished_or_reverted(before, after, seen):
    assert verdict(planned(before, after, seen)) == CERTAIN
    for point, state in half_done(before, after):
        for wanted in (after, before):
            stack = planned(before, wanted, seen, previous=state)
            assert verdict(stack) != CERTAIN, (point, said(stack))


@pytest.mark.parametrize(
    ("before", "after", "version"),
    [
        (used(version="3.6.8"), used(), "4.0.7"),
        (used(), used(options={"max-txn-ops": 1}), "4.1.5"),
        (used(), used(election_timeout=15000), "4.1.5"),
    ],
)
def test_a_half_done_harmful_setting_is_reverted_or_finished_in_a_pause(before, after, version):
    running, paused = scope(version=version), scope(version=version, paused=True)
    for point, state in half_done(before, after):
        assert verdict(planned(before, before, running, previous=state)) != CERTAIN, point
        assert verdict(planned(before, after, paused, previous=state)) != CERTAIN, point
        stack = planned(before, after, running, previous=state)
        assert (verdict(stack) == CERTAIN) == bool(stack.clusters[0].restarting), point


NAMESPACE = "readwrite", "prefix", "/pg/"


@pytest.mark.parametrize(
    "before",
    [used(clients=()), user(("readwrite", "prefix", "/pg/other/")), user(NAMESPACE, roles=())],
    ids=["user", "permission", "role"],
)
def test_a_revert_does_not_take_away_what_a_half_done_update_has_given_to_patroni(before):
    state = dict(half_done(before, user(NAMESPACE)))["after etcd-declared"]
    assert verdict(planned(user(NAMESPACE), before, previous=state)) == CERTAIN


def test_neither_does_the_revert_to_a_delivered_client_with_other_keys():
    def delivering(name, prefix):
        permission = Permission("readwrite", "prefix", prefix)
        return used(1, clients=(replace(MAIN, name=name, permission=permission),))

    before, after = delivering("a", "/pg/other/"), delivering("b", "/pg/")
    old = up(before)
    state = parse(with_outputs_of(old, up(after, old)))
    assert verdict(planned(after, before, previous=state)) == CERTAIN


@pytest.mark.parametrize("earlier", [(), (MAIN,)], ids=["added", "renamed"])
@pytest.mark.parametrize("delivery", [MAIN.delivery, None], ids=["hosts", "no hosts"])
def test_a_client_whose_first_update_was_interrupted_can_be_renamed(earlier, delivery):
    first = used(1, clients=(replace(MAIN, name="a", delivery=delivery),))
    renamed = used(1, clients=(replace(MAIN, name="b"),))
    states = dict(half_done(used(1, clients=earlier), first))
    # The step that creates the user may have run without being recorded.
    for point in ("after etcd-user-a", "after etcd-declared"):
        stack = planned(first, renamed, previous=states[point])
        assert verdict(stack) == HARMLESS, (point, said(stack))
        rotation = stack.clusters[0].delivery.rotations.for_client("a")
        assert (rotation.hold.users, rotation.hold.roles) == (("a",), ("a",))
        assert (rotation.kind, rotation.successors) == ("patroni", ("b",))


def test_half_a_change_of_the_port_cuts_patroni_off_only_if_it_is_finished():
    state = dict(half_done(used(), NEW_PORT))["after etcd-1-rollout"]
    assert Code("all-endpoints-replaced") in problems(planned(used(), NEW_PORT, previous=state))
    (reverted,) = problems(planned(used(), used(), previous=state))
    assert reverted == Code("reverted-endpoints-may-be-in-use")
    assert "patronictl list` prints its table" in str(reverted)
    assert reverted.text == (
        "Patroni demotes its primary in scope main if it has only the endpoints of the half-done"
        " update."
    )


@pytest.mark.parametrize("after", [ROTATED, READ_ONLY, NEW_PORT, used(clients=())])
def test_a_half_done_update_does_not_excuse_a_new_edit(after):
    for point, state in half_done(used(), RESTART(used())):
        assert verdict(planned(used(), RESTART(after), previous=state)) == CERTAIN, point


@pytest.mark.parametrize(
    ("model", "seen", "is_refused"),
    [
        (used(), scope(), True),
        (used(), scope(paused=True), False),
        (used(), scope(servers=()), False),
        (used(accept_demotion=("main",)), scope(), False),
    ],
)
def test_a_cluster_with_a_live_scope_is_not_deleted(model, seen, is_refused):
    stack = stack_plan_of(after_update_to(setting(safeguard=False)(model)))
    stack = having_seen(stack, patroni={"etcd": PatroniView(ScopesReading((seen,)))})
    for stage in (CheckStage.EDIT, CheckStage.DROPPED):
        assert [*run_stages(stack, stage).refusals] == [
            Code("deletion-demotes-primary")
        ] * is_refused


def test_a_retained_cluster_keeps_running_and_may_be_dropped():
    state = exported(used())
    for resource in state["deployment"]["resources"]:
        resource["retainOnDelete"] = True
    assert not deletion.deleted_clusters(stack_plan_of(parse(state)))


def test_keys_are_read_only_where_they_can_matter(monkeypatch):
    monkeypatch.setattr(
        scopes, "read_view", lambda *_, **__: PatroniView(ScopesReading(error="down"))
    )

    def reads(before, after, unknown=(), **options):
        stack = in_run(stack_plan_of(after_update_to(before), after), is_preview=True)
        stack = replace(stack, configuration=replace(stack.configuration, unknown=unknown))
        stack = edit.observe(stack, **options)
        assert (verdict(stack) == CERTAIN) == bool(
            stack.observed.patroni and before.settings.clients
        )
        return bool(stack.observed.patroni)

    assert reads(used(), ROTATED)
    assert not reads(used(), ROTATED, may_connect=False)
    assert not reads(used(), ROTATED, unknown=("zone",))
    assert not reads(used(), used())
    assert reads(used(clients=()), RESTART(used(clients=())))


def test_a_silent_leader_must_show_the_pause_too():
    servers = Server("db1", lease_age=15), Server("db2", is_paused=True)
    stack = planned(used(), ROTATED, scope(paused=True, servers=servers))
    assert Code("pause-not-on-all-members", names="db1") in advice_of(*problems(stack))


def test_a_warning_counts_many_scopes_and_a_refusal_can_accept_them_all():
    many = [scope(f"s{number}") for number in range(100)]
    (warning,) = problems(planned(used(), NARROW_TLS, *many))
    assert warning == Code("demotion-possible")
    assert warning == Code("scopes-at-risk", names="s0, s1, s2, s3, s4, s5, s6, s7 and 92 more")
    assert said(planned(used(), NEW_PORT, *many)).count("s99") == 1


@pytest.mark.parametrize("name", ["{a}", 'a"b', "a\\b", "no", "größe"])
def test_the_advised_entry_accepts_a_scope_with_an_odd_name(name):
    *_, last = advice_of(*problems(planned(used(), NEW_PORT, scope(name))))
    assert last == Code("accept-demotion")
    assert yaml.safe_load(str.__str__(last.values["setting"])) == {"etcd_accept_demotion": [name]}


def test_a_half_done_restart_does_not_excuse_another_configured_password():
    for point, state in half_done(ONE, RESTART(ONE)):
        assert verdict(planned(ONE, RESTART(TWO), previous=state)) == CERTAIN, point


def test_the_digest_of_configured_passwords_is_secret():
    assert is_revealed(parse(exported(ONE)).marked_output(INSTANCE, "etcd-1", "passwords"))


def test_a_configured_password_is_compared_with_the_one_in_etcd():
    for point, state in half_done(ONE, RESTART(TWO)):
        if point == "after etcd-declared":
            break
        assert verdict(planned(ONE, RESTART(TWO), previous=state)) == POSSIBLE, point
        assert verdict(planned(ONE, ONE, previous=state)) == HARMLESS, point


@pytest.mark.parametrize("after", [ROTATED, client(name="pg2"), used(clients=())])
def test_a_half_done_update_of_an_earlier_release_excuses_only_its_own_edit(after):
    for begun, expected in ((used(), CERTAIN), (after, POSSIBLE)):
        state = dict(half_done(used(), RESTART(begun)))["after etcd-1-rollout"]
        for resource in state.exported.values():
            resource.get("outputs", {}).get("desired", {}).pop("access", None)
        assert verdict(planned(used(), RESTART(after), previous=state)) == expected


def test_the_refusal_to_delete_a_client_names_the_stop_and_each_field_that_needs_hosts():
    hosted = replace(MAIN, delivery=replace(MAIN.delivery, config="/etc/patroni.yml"))
    for before in (hosted, replace(MAIN, delivery=None)):
        stack = planned(used(clients=(before,)), used(clients=()))
        (refusal,) = run_stages(stack, *PREFLIGHT).refusals
        assert "to be retired, run `systemctl stop patroni` on its servers" in str(refusal)
        assert ("delete its `hosts` and `config`" in str(refusal)) is (before is hosted)
