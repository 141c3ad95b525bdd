"""Access that was to end and still works fails the update after its deletions, and the status."""

from dataclasses import replace
from types import SimpleNamespace

import pulumi
import pytest

from etcd_component.advice.message import FAILS_WHEN_APPLIED
from etcd_component.advice.remedy import NO_REMEDY
from etcd_component.model import Permission
from etcd_component.plan.delivery.lasting_access import access_to_end, ways_to_lock_out
from etcd_component.plan.delivery.verification import Reason, ServerObstacle
from etcd_component.resources.engine.update_end import UpdateEnd
from etcd_component.resources.messages import display
from etcd_component.resources.steps.held_access import PartlyReleasedError
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.patroni.scope import ScopesReading
from tests.unit.helpers.clients.simulated_servers import (
    MAIN,
    PASSWORD,
    PREFIX,
    RENAME,
    REPLICA,
    REVOCATION,
)
from tests.unit.resources.delivery.scheduling import Engine

ACCEPTANCE = 'etcd_accept_demotion: ["main"]'


@pytest.fixture
def engine(monkeypatch):
    """An update that revokes the certificate a1, while the replica's server is down."""
    engine = Engine(monkeypatch)
    engine.certificate, engine.world.machines[REPLICA].is_down = "a2", True
    engine.display.run_error = display.run_error
    return engine


def failure(engine, *rotations):
    """Return the error of an update, which must have run its deletions; empty if it passes."""
    engine.interceptor.update_end.return_value = end = UpdateEnd()
    engine.update(*rotations)
    deleted, error = [], ""
    try:
        end.run(lambda: deleted.append(True))
    except pulumi.RunError as raised:
        error = str(raised)
    assert deleted
    return error


def shown(engine):
    return [call.args[0] for call in engine.display.show.call_args_list]


@pytest.mark.parametrize(
    ("rotation", "users", "revoked", "expected"),
    [
        (PASSWORD, {"main"}, {"a1"}, Hold()),
        (PASSWORD, {"main-cert"}, set(), Hold(("main",))),
        (REVOCATION, {"main"}, {"a1"}, Hold(serials=("a1",))),
        (REVOCATION, {"main"}, {"b1"}, Hold()),
        (RENAME, {"next"}, {"a1"}, Hold(("main",), serials=("a1",))),
        (RENAME, {"main"}, set(), Hold()),
    ],
    ids=["password", "login", "revocation", "reverted revocation", "rename", "reverted rename"],
)
def test_which_held_access_is_to_end(rotation, users, revoked, expected):
    assert access_to_end(rotation, users, revoked) == expected


def test_no_server_is_to_be_deleted_while_the_servers_are_unknown():
    unknown = ServerObstacle("", Reason.UNKNOWN_SERVERS, "its servers are unknown", NO_REMEDY)
    waiting = {replace(REVOCATION, kind="generic"): [unknown]}
    assert not [*ways_to_lock_out(waiting, ScopesReading(), ())]


def test_the_words_for_a_revocation_that_waits_for_a_server(engine):
    assert failure(engine, REVOCATION) == (
        "cluster etcd: access that was to end still works: the old certificate of client main."
        f" Each update fails until it has ended. Fix: bring {REPLICA} back or up to date, as the"
        " warning above says, and run `pulumi up` again.\n"
        f"  If you cannot wait, set {ACCEPTANCE} for one update. That locks such a server out,"
        " and can demote the primary."
    )
    warning, applied = shown(engine)
    assert f"{REPLICA} does not answer" in str(warning)
    assert "etcd_accept_demotion" not in str(warning)
    assert applied.code == FAILS_WHEN_APPLIED


def test_each_update_fails_until_the_server_is_back(engine):
    assert failure(engine, REVOCATION)
    assert failure(engine, REVOCATION)
    engine.world.machines[REPLICA].is_down = False
    assert (failure(engine, REVOCATION), engine.world.revoked) == ("", {"a1"})


def test_a_renamed_login_fails_the_update(engine):
    engine.clients = (replace(MAIN, name="next"),)
    assert "works: user main and the old certificate of client main." in failure(engine, RENAME)


def test_a_new_password_only_warns(engine):
    engine.password, engine.certificate = "new", "a1"
    assert not failure(engine, PASSWORD)
    assert ACCEPTANCE in str(*shown(engine)).replace(PREFIX, "main")


@pytest.mark.parametrize(
    "situation",
    [{"root": None}, {"patroni": SimpleNamespace(waits_for_no_server=True)}],
    ids=["another language", "a recovery"],
)
def test_these_only_warn(engine, situation):
    vars(engine).update(situation)
    assert not failure(engine, REVOCATION)
    (warning,) = map(str, shown(engine))
    assert "the old certificate stays valid" in warning
    assert warning.index(REPLICA) < warning.index(ACCEPTANCE) < warning.index("can demote")


def test_an_ordinary_update_beside_patroni_fails(engine):
    engine.patroni = SimpleNamespace(waits_for_no_server=False)
    assert "still works" in failure(engine, REVOCATION)


def test_unknown_servers_are_not_named_in_the_fix(engine):
    engine.world.machines[REPLICA].is_down = False
    engine.servers = replace(engine.servers, is_complete=False)
    assert "Fix: correct what the warning above names" in failure(engine, REVOCATION)


@pytest.mark.parametrize(
    ("certificate", "named"),
    [("a2", "may still work: the old certificate of"), ("a1", "may still work: user main of")],
)
def test_a_login_that_has_ended_is_named_only_if_nothing_else_is_left(engine, certificate, named):
    def release(*_):
        raise PartlyReleasedError("etcd-3: no answer")

    engine.clients, engine.certificate = (replace(MAIN, name="next"),), certificate
    engine.world.machines[REPLICA].is_down, engine.world.release = False, release
    assert named in failure(engine, RENAME)


def test_a_preview_a_refresh_and_a_destroy_pass(engine):
    engine.is_preview = True
    assert not failure(engine, REVOCATION)
    engine.is_preview = engine.run.invoked.line.is_update = False
    assert not failure(engine, REVOCATION)


def test_a_limited_update_fails_and_blames_no_server(engine):
    engine.run.invoked.line.is_whole_update = False
    text = failure(engine, REVOCATION)
    assert "still works" in text
    assert text.endswith("Fix: run `pulumi up` for the whole stack.")


def test_a_server_that_answers_but_takes_no_files_is_the_fix(engine):
    engine.world.machines[REPLICA].is_down, engine.world.machines[REPLICA].is_full = False, True
    assert f"Fix: bring {REPLICA} back or up to date" in failure(engine, REVOCATION)


@pytest.mark.parametrize("error", [PartlyReleasedError("etcd-3: no answer"), KeyError()])
def test_a_silent_member_or_a_crash_has_no_acceptance(engine, error):
    def release(*_):
        raise error

    engine.world.machines[REPLICA].is_down, engine.world.release = False, release
    text = failure(engine, REVOCATION)
    assert "may still work: the old certificate" in text
    assert text.endswith("Fix: correct what the warning above names, and run `pulumi up` again.")


@pytest.mark.parametrize(
    ("kind", "key", "way_out"),
    [
        ("vip-manager", PREFIX + "leader", "out there, and can leave the virtual IP on a replica."),
        ("generic", "/app/", f"delete {REPLICA} from the `hosts` of main. That locks"),
    ],
)
def test_each_kind_of_client_gets_the_way_out_that_works(engine, kind, key, way_out):
    engine.clients = (replace(MAIN, kind=kind, permission=Permission("read", "prefix", key)),)
    text = failure(engine, replace(REVOCATION, kind=kind, keys=key))
    assert (way_out in text, "etcd_accept_demotion" in text) == (True, False)


def test_an_update_whose_deletions_fail_is_not_called_applied(engine):
    engine.interceptor.update_end.return_value = end = UpdateEnd()
    engine.update(REVOCATION)
    with pytest.raises(ZeroDivisionError):
        end.run(lambda: 1 / 0)
    assert FAILS_WHEN_APPLIED not in {each.code for each in shown(engine)}
