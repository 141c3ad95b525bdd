"""Advice has the names that the update knows, and only steps that can work now."""

from dataclasses import replace

import pytest

from etcd_component.model import Client, Permission, Restore
from etcd_component.plan.access.client_commands import ClientCommands
from etcd_component.plan.observations import PatroniView
from etcd_component.preview.changes.clients import notices
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.status.trust_change.outcomes import StopError
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_all
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.demotions import (
    CERTAIN,
    HARMLESS,
    PG,
    client,
    planned,
    problems,
    refusals,
    said,
    scope,
    used,
    verdict,
)
from tests.unit.helpers.state.adopted_states import RECORD

GROUPS = scope("main/0"), scope("main/1")
ROTATED, NEW_PORT = client(password_generation=2), with_all(used(), client_port=2389)


def with_prefix(prefix, name="pg"):
    return Client(name, "patroni", Permission("readwrite", "prefix", prefix))


def noticed(stack, seen=None):
    (plan,) = stack.clusters
    shown = notices(
        plan, is_preview=True, seen=seen, commands=ClientCommands.from_plan(stack, plan)
    )
    return "\n".join(each.text for each in shown)


@pytest.mark.parametrize("groups", [GROUPS, GROUPS[:1]])
def test_a_citus_client_cannot_be_narrowed_to_its_group(groups):
    stack = planned(used(), used(clients=(with_prefix("/pg/main/0/"),)), *groups)
    assert verdict(stack) == CERTAIN
    noun, names = ("scopes", "main/0 and main/1") if groups[1:] else ("scope", "main/0")
    (found,) = problems(stack)
    assert found == Code("scopes-at-risk", noun=noun, names=names)
    assert found == Code(
        "scope-prefix-not-granted", needed="/pg/main/", granted="pg has /pg/main/0/"
    )


def test_a_narrow_second_client_does_not_save_the_coordinator():
    narrow = with_prefix("/pg/main/0/", "narrow")
    both = used(clients=(PG, narrow))
    assert verdict(planned(both, used(clients=(narrow,)), GROUPS[0])) == CERTAIN
    assert verdict(planned(both, used(), GROUPS[0])) == HARMLESS


def test_a_worker_that_already_has_a_narrow_client_stays_guarded():
    both = used(clients=(PG, with_prefix("/pg/main/1/", "worker")))
    found = problems(planned(both, used(), *GROUPS))
    (warning,) = (each for each in found if each == Code("login-may-end", users="worker"))
    assert warning.text == (
        "Patroni demotes its primary in scope main/1 if it logs in as worker, because user worker"
        " is removed."
    )


def test_each_citus_group_is_paused():
    assert "`--group 0` and `--group 1`" in said(planned(used(), ROTATED, *GROUPS))
    assert "--group" not in said(planned(used(), ROTATED))


@pytest.mark.parametrize("name", ["pg", "renamed"])
def test_a_typo_shows_both_prefixes(name):
    stack = planned(used(), used(clients=(with_prefix("/pg/mian/", name),)))
    assert f"it needs the prefix /pg/main/, but {name} has /pg/mian/" in said(stack)


@pytest.mark.parametrize("after", [ROTATED, NEW_PORT])
def test_the_command_for_the_files_is_complete(after):
    stack = in_run(planned(used(), after), stack="acme/prod")
    command = "`etcd-cluster client acme/prod pg ./pg --at /etc/patroni/etcd"
    shared = in_run(stack, stack="acme/prod", declared=(replace(used(), name="other"),))
    for words in (said, noticed):
        assert f"{command}`" in words(stack)
        assert f"{command} --cluster etcd`" in words(shared)


@pytest.mark.parametrize("watched", ["main", "other"])
@pytest.mark.parametrize("edit", [{"revoked": ("1f",)}, {}])
def test_only_a_vip_manager_of_the_scope_is_named(watched, edit):
    vip = Client("vip", "vip-manager", Permission("read", "key", f"/pg/{watched}/leader"))
    after = used(clients=(PG if edit else replace(PG, password_generation=2), vip), **edit)
    assert ("vip-manager" in said(planned(used(clients=(PG, vip)), after))) == (watched == "main")


@pytest.mark.parametrize(
    "edit",
    [
        (used(), ROTATED),
        (used(), NEW_PORT),
        (used(), with_all(used(accept_demotion=("main",)), client_port=2389)),
        (used(1), used(1, log_level="warn")),
        (used(), used(election_timeout=15000)),
        (used(version="3.6.8"), used(), scope(version="4.0.7")),
    ],
)
def test_a_full_etcd_is_asked_to_store_nothing(edit):
    stack = planned(*edit)
    seen = replace(stack.observed.patroni["etcd"], alarms={"NOSPACE"})
    full = having_seen(stack, patroni={"etcd": seen})
    assert verdict(full) == verdict(stack)
    assert "NOSPACE" in said(full)
    for command in ("patronictl pause", "edit-config"):
        assert command not in said(full) + noticed(full, seen)


@pytest.mark.parametrize(
    ("seen", "pauses"),
    [
        (None, True),
        (PatroniView(ScopesReading((scope(),))), True),
        (PatroniView(ScopesReading((scope(paused=True), scope("other")))), True),
        (PatroniView(ScopesReading((scope(paused=True),), skipped=("/a/",))), True),
        (PatroniView(ScopesReading((scope(paused=True),))), False),
        (PatroniView(ScopesReading((scope(),), is_stale=True)), False),
        (PatroniView(ScopesReading((scope(),)), alarms={"NOSPACE"}), False),
    ],
)
def test_a_restore_advises_a_pause_only_where_it_helps(seen, pauses):
    stack = planned(used(), used(restore=Restore(1, "latest")))
    assert ("patronictl pause" in noticed(stack, seen)) == pauses
    assert ("when to resume" in noticed(stack, seen)) == pauses


def test_the_pause_for_a_restore_ends_when_the_status_says_so():
    stack = planned(used(), used(restore=Restore(1, "latest")))
    seen = PatroniView(ScopesReading((scope(),)))
    (refusal,) = refusals(having_seen(stack, patroni={"etcd": seen}))
    for text in (str(refusal), noticed(stack, seen)):
        assert "`etcd-cluster status` says when to resume" in text
        assert "patronictl resume" not in text


def test_a_stopped_rotation_names_the_client_of_the_scope():
    (plan,) = planned(used(), used(clients=(with_prefix("/pg/other/", "other"), PG))).clusters
    advice = StopError([scope()], "", None).advise_on_new_files(plan, "prod", is_shared=False)
    assert "`etcd-cluster client prod pg ./pg " in advice
    assert "vip-manager" not in advice
    assert "`cacert`, `cert` and `key`" in ClientCommands("prod").renewal_advice(
        plan, [scope("foreign")]
    )


def test_a_half_done_restore_advises_no_pause_while_etcd_is_stopped():
    stack = planned(used(), used(restore=Restore(1, "latest")))
    (plan,) = stack.clusters
    begun = replace(plan, restore=replace(plan.restore, begun_at="etcd-1"))
    stopped = PatroniView(ScopesReading(error="connection refused"))
    assert "patronictl pause" not in noticed(replace(stack, clusters=(begun,)), stopped)


@pytest.mark.parametrize("paused", [False, True])
def test_authentication_asks_for_no_second_pause(paused):
    edit = (used(adopt="1f", adoption=RECORD, auth=each) for each in (False, True))
    assert ("patronictl pause" in said(planned(*edit, scope(paused=paused)))) != paused
