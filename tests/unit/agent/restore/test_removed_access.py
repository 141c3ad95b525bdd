"""A restore gives nobody the access that the stack has removed, except Patroni in need."""

import contextlib
import json
import shutil
from dataclasses import asdict, replace
from unittest.mock import MagicMock

import pytest

from etcd_component.agent.decide import revival
from etcd_component.agent.decide.current_scopes import Current, MemberReading
from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.decide.revival import RestoredAccess, Revival
from etcd_component.agent.restore import removed_access, root
from etcd_component.agent.runtime import markers
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.access.removed import UNKNOWN_TIME, RemovedAccess
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.restore.access_rules import AccessRules
from etcd_component.shared.restore.login import EtcdLogin
from tests.unit.helpers.etcd import databases

REMOVED, DAY = 1_800_000_000, 24 * 3600
OLD = Names(("old",), ("old",))
RULES = AccessRules(removed=RemovedAccess.at(REMOVED, OLD))
ON_SCOPE = [RangePermission("readwrite", "/pg/", "/pg0").as_json()]
ON_APP = [RangePermission("readwrite", "/app/", "/app0").as_json()]
HASH = {"hashedPassword": "aGFzaA=="}
RUNNING = {"/pg/": {"config": "", "leader": "db0", "members/db0": ""}}
EXPIRED = {"/pg/": {"config": ""}}
STRANGER = EtcdLogin("stranger", HASH, {})


def restored(granted=ON_APP, **fields):
    users = {"old": ["old"], "stranger": []}
    members = {"/pg/": ["members/db0"]}
    return replace(RestoredAccess(0, users, {"old": granted}, [*users], members), **fields)


def reading(*logins, scopes=RUNNING):
    found = [asdict(each) for each in (STRANGER, *logins)]
    roles = {role: granted for each in logins for role, granted in each.roles.items()}
    return MemberReading("etcd-1", 1, [1], revision=8, scopes=scopes, logins=found, roles=roles)


def current(*logins, scopes=RUNNING, is_confirmed=True, is_behind=False):
    return Current(reading(*logins, scopes=scopes), is_confirmed, (), is_behind)


@pytest.mark.parametrize("chosen", [current(), None], ids=["current data", "new machines"])
def test_only_what_the_stack_has_removed_is_deleted(chosen):
    assert revival.decide(RULES, restored(), chosen) == Revival(deleted=OLD)
    assert revival.decide(RULES, RestoredAccess(), chosen) == Revival()


@pytest.mark.parametrize(
    ("removed", "taken", "is_deleted"),
    [
        (REMOVED, REMOVED + DAY, True),
        (REMOVED, REMOVED + DAY + 1, False),
        (UNKNOWN_TIME, REMOVED, True),
    ],
)
def test_a_name_in_a_later_backup_was_created_by_hand(removed, taken, is_deleted):
    rules = AccessRules(removed=RemovedAccess.at(removed, OLD))
    assert bool(revival.decide(rules, restored(taken=taken), None).deleted) == is_deleted


def test_a_name_that_the_current_data_has_again_is_replaced():
    by_hand = EtcdLogin("old", HASH, {"old": ON_APP})
    assert revival.decide(RULES, restored(), current(by_hand)) == Revival(replaced=OLD)


@pytest.mark.parametrize("doubt", [{"is_confirmed": False}, {"is_behind": True}])
def test_a_member_that_may_have_missed_the_removal_revives_nothing(doubt):
    missed = EtcdLogin("old", HASH, {"old": ON_APP})
    outcome = revival.decide(RULES, restored(), current(missed, **doubt))
    assert outcome == Revival(deleted=OLD)
    holder = EtcdLogin("holder", HASH, {"old": ON_APP, "root": []})
    assert [*outcome.without_deleted([missed, holder])] == [replace(holder, roles={"root": []})]


def test_an_unrecorded_deletion_is_only_named():
    assert revival.decide(AccessRules(), restored(), current()) == Revival(returning=("old",))
    for rules in (AccessRules(users={"old": []}), AccessRules(prunes=True)):
        assert revival.decide(rules, restored(), current()) == Revival()


@pytest.mark.parametrize(
    ("chosen", "rules", "is_spared"),
    [
        pytest.param(current(), {}, False, id="Patroni runs without it"),
        pytest.param(current(scopes={"/pg/": {"leader": "db1"}}), {}, False, id="another leads"),
        pytest.param(current(scopes={"/pg/": {"members/db0": ""}}), {}, False, id="no leader yet"),
        pytest.param(current(scopes={}), {}, False, id="the scope was removed"),
        pytest.param(current(scopes=EXPIRED), {}, True, id="Patroni may be locked out"),
        pytest.param(current(scopes=EXPIRED), {"former_clients": ["old"]}, False, id="revoked"),
        pytest.param(current(is_confirmed=False), {}, True, id="a survivor"),
        pytest.param(None, {}, True, id="new machines"),
        pytest.param(None, {"has_hosts": {"/pg/": True}}, False, id="its login is delivered"),
        pytest.param(None, {"has_hosts": {"/": True, "/pg/": False}}, True, id="another's is"),
        pytest.param(None, {"prunes": True}, False, id="only declared users stay"),
        pytest.param(None, {"timer_users": ["old"]}, False, id="a timer's user"),
    ],
)
def test_a_login_that_can_write_a_scope_stays_while_patroni_may_need_it(chosen, rules, is_spared):
    outcome = revival.decide(replace(RULES, **rules), restored(ON_SCOPE), chosen)
    assert outcome == (Revival(spared=OLD, needed_in=("/pg/",)) if is_spared else Revival(OLD))


def test_a_user_without_a_password_is_not_patronis():
    assert revival.decide(RULES, restored(ON_SCOPE, password_users=()), None) == Revival(OLD)


def test_a_removed_role_stays_for_an_unmanaged_user_that_may_be_patronis():
    data = restored(ON_SCOPE, users={"stranger": ["old"]}, password_users=["stranger"])
    assert revival.decide(RULES, data, None).spared == Names(roles=("old",))


def test_a_login_stays_that_can_write_a_scope_only_in_the_data_of_a_survivor():
    chosen = current(EtcdLogin("old", HASH, {"root": []}), is_confirmed=False)
    outcome = revival.decide(RULES, restored(), chosen)
    assert (outcome.spared, outcome.deleted) == (Names(("old",)), Names(roles=("old",)))


def test_declared_users_and_roles_lose_what_they_have_lost_since():
    read_only = [RangePermission("read", "/app/", "/app0").as_json()]
    rules = AccessRules({"app": ["app", "newer"]}, {"app": read_only, "newer": ON_APP})
    users = {"app": ["app", "root"], "stranger": ["root"]}
    data = RestoredAccess(0, users, {"app": [*ON_APP, *ON_SCOPE], "theirs": ON_SCOPE})
    assert [step.change for step in removed_access.surplus_steps(rules, data)] == [
        "read on /app/... granted",
        "/pg/... revoked",
        "role root revoked",
    ]


# ---- the switch


@pytest.fixture
def switch(joined, monkeypatch):
    """Runs the switch with these current logins, and returns the changes of users and roles."""
    scratch, session = joined.data / "restore-1", MagicMock()
    shutil.copytree(joined.data / "member", scratch / "member")
    databases.write_member(scratch / "member")
    markers.note_prepared_restore(joined.paths, Prepared(1, "a backup", 7, 0))
    monkeypatch.setattr(root, "open_session", lambda *_: contextlib.nullcontext(session))

    def run(*logins, data=None, rules=RULES, scopes=None, error=None):
        session.call_with_retries.side_effect = error
        removed_access.save(scratch, rules, data or restored())
        newest = reading(*logins, scopes=scopes or {})
        joined.run("restore-receive --number 1", json.dumps([asdict(newest)]))
        joined.run("restore-switch --number 1")
        calls = (each.args[:2] for each in session.call_with_retries.call_args_list)
        return [(method, body) for method, body in calls if not method.endswith("/get")]

    return run


DELETIONS = [("auth/user/delete", {"name": "old"}), ("auth/role/delete", {"role": "old"})]


def test_the_switch_deletes_them_in_data_without_patroni(switch, capsys):
    assert switch() == DELETIONS
    assert "removed again from the restored data: user old and role old" in capsys.readouterr().out


def test_a_user_that_was_made_by_hand_gets_its_current_password(switch):
    calls = switch(EtcdLogin("old", HASH, {"old": ON_SCOPE}))
    assert calls[:2] == DELETIONS
    assert ("auth/user/changepw", {"name": "old", **HASH}) in calls
    assert ("auth/role/grant", {"name": "old", "perm": ON_SCOPE[0]}) in calls
    assert calls[-1] == ("auth/user/grant", {"user": "old", "role": "old"})


def test_a_user_that_was_made_without_a_password_gets_none(switch):
    account = {"name": "old", "options": {"no_password": True}}
    assert switch(EtcdLogin("old", {}, {})) == [*DELETIONS, ("auth/user/add", account)]


def test_a_failed_deletion_does_not_keep_the_cluster_down(switch, etcd, capsys):
    assert switch(error=Refusal("etcd refuses it")) == DELETIONS[:1]
    output = capsys.readouterr().out
    assert etcd.state.restore_done == 1
    assert "may keep access that the stack has removed (etcd refuses it)" in output
    assert "removed again" not in output


def test_the_switch_says_how_to_end_a_login_that_it_has_spared(switch, capsys):
    data = restored(ON_SCOPE)
    assert switch(data=data, scopes={"/pg/": {"initialize": "7589012345678901234"}}) == []
    assert (
        "brings back the removed user old and role old, because Patroni in /pg/ may have no other"
        " login. Once it logs in as a declared client, or runs no more, run `etcdctl user delete"
        " old` and `etcdctl role delete old`"
    ) in capsys.readouterr().out


def test_the_switch_names_a_user_whose_removal_is_not_recorded(switch, capsys):
    assert switch(data=RestoredAccess(users={"by hand": []})) == []
    assert "If that is unwanted, run `etcdctl user delete 'by hand'`" in capsys.readouterr().out


def test_damaged_users_stop_no_restore(system, capsys):
    databases.write_member(system.data / "member", authRoles={b"old": b"\x08\x01"})
    assert removed_access.read("etcd-1", system.data, 0, {}) == RestoredAccess()
    assert "the restored users and roles cannot be read" in capsys.readouterr().out
