"""The converted state is what the program registers for the other transport."""

import copy
import json
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest

from etcd_component.advice.terms import Terms
from etcd_component.cli.stack import Stack
from etcd_component.inventory import Configuration
from etcd_component.model import Client, Delivery, Login, Monitor, Permission, User, resource_types
from etcd_component.model.backup import Restore
from etcd_component.model.login import AUTHORITY, Transport
from etcd_component.observe.connections import switched_logins
from etcd_component.remote_agent import agent_file
from etcd_component.ssh import LoginSettings, client
from etcd_component.ssh.settings import config
from etcd_component.state import formats, integrity, steps
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.switching import StateConversion
from etcd_component.state.values import as_secret, reveal
from tests.support.servers.sshd import make_key
from tests.unit.cli.stacks import run
from tests.unit.helpers.program.recording import cluster, node
from tests.unit.helpers.state.transports import (
    changed_steps,
    interrupted,
    openssh_login,
    steps_of,
    updated,
    with_logins,
    with_openssh,
    without,
)

BUILTIN, MONITOR = cluster(2, users=(User("app", ()),)), Monitor(node("10.10.10.50"))
OPENSSH = with_openssh(BUILTIN)
AS_ROOT = with_logins(BUILTIN, lambda login: replace(login, user="root", sudo=False))
GIVEN = with_logins(BUILTIN, lambda login: replace(login, is_personal=False))
BOTH_WAYS = [(BUILTIN, OPENSSH), (OPENSSH, BUILTIN)]


@pytest.fixture(autouse=True)
def answers(monkeypatch, tmp_path):
    """By host and transport, what a login prints; None if it fails. Others reach their host."""
    found = {}

    def run_once(login, *_):
        if login.obstacle:
            raise client.InspectionError(login.obstacle[0])
        machine = found.get((login.host, login.transport), "the same")
        return (0, f"etcd-machine: 0 {machine}\n", "") if machine else (255, "", "no answer")

    (tmp_path / "home" / ".ssh").mkdir(parents=True)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    monkeypatch.setattr(config, "SYSTEM_FILE", tmp_path / "none")
    monkeypatch.setattr(client, "run_once", run_once)
    monkeypatch.setattr(switched_logins, "failure_reason", lambda *given: given[2])
    monkeypatch.chdir(tmp_path)
    agent_file.put()  # Shared recordings name this file.
    return found


def switch(state, *models, monitor=None, flags=()):
    """The exit status and the imported states. Without models, the stack has no inventory."""
    configuration = Configuration(models, (), monitor) if models else None
    with (
        mock.patch.object(Stack, "configuration", return_value=configuration),
        mock.patch.object(Stack, "declared_logins", return_value=(LoginSettings(), [], [])),
    ):
        return run("switch-transport", "prod", *flags, state=state)


def switched(state, *models, **more):
    status, (imported,) = switch(state, *models, **more)
    assert status == 0
    return imported


def in_program(model):
    return replace(model, terms=Terms.ARGUMENTS)


def by_urn(state):
    return {each["urn"]: reveal(each) for each in state["deployment"]["resources"]}


@pytest.mark.parametrize(("former", "wanted"), [(AS_ROOT, OPENSSH), (OPENSSH, AS_ROOT)])
def test_the_state_is_the_one_that_the_other_transport_would_have_left(former, wanted):
    def monitor(model):
        login = model.instances[0].node.login
        return with_logins(MONITOR, lambda own: replace(login, host=own.host))

    first, second = monitor(former), monitor(wanted)
    state = switched(updated(former, monitor=first), wanted, monitor=second)
    found, expected = by_urn(state), by_urn(updated(wanted, monitor=second))
    assert found.keys() == expected.keys()
    for urn, resource in expected.items():
        assert _normal(found[urn]) == _normal(resource)


def _normal(resource):
    lists = {key: sorted(resource.get(key) or ()) for key in ("dependencies", "hideDiff")}
    return {key: value for key, value in (resource | lists).items() if value}


@pytest.mark.parametrize(("former", "wanted"), [*BOTH_WAYS, (OPENSSH, GIVEN)])
def test_with_another_home_nothing_runs_until_the_claim_changes(former, wanted):
    state = switched(updated(former), wanted)
    assert changed_steps(state, updated(wanted, before=state)) == set()
    edited = replace(wanted, settings=replace(wanted.settings, rm_pkg=True))
    after = updated(edited, before=state)
    each = {f"etcd-{seq}-{step}" for seq in (1, 2) for step in ("login", "agent", "node")}
    assert changed_steps(state, after) == each
    user = "root" if wanted is OPENSSH else "admin"
    assert f"-{user}-" in steps.uploaded_file(steps_of(after)["etcd-1-agent"]["inputs"])[0]
    assert changed_steps(after, updated(edited, before=after)) == set()


def test_there_and_back_gives_the_former_state_and_format():
    first = updated(BUILTIN)
    there = switched(first, OPENSSH)
    assert "OPENSSH PRIVATE" not in json.dumps(there)
    assert formats.WITH_OPENSSH in {
        (e.get("outputs") or {}).get("format") for e in by_urn(there).values()
    }
    back = by_urn(switched(there, BUILTIN))
    assert {urn: _normal(each) for urn, each in back.items()} == {
        urn: _normal(each) for urn, each in by_urn(first).items()
    }


def test_a_repetition_changes_nothing(tmp_path):
    assert switch(updated(OPENSSH), OPENSSH) == (0, [])
    assert not [*tmp_path.glob("*.json")]


def test_the_former_state_is_saved_for_its_owner(tmp_path, capsys):
    state = updated(BUILTIN)
    switched(state, OPENSSH)
    (file,) = tmp_path.glob("prod-before-switch-*.json")
    assert (json.loads(file.read_text()), file.stat().st_mode & 0o777) == (state, 0o600)
    assert "history of the backend still hold" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize(("former", "wanted"), BOTH_WAYS)
@pytest.mark.parametrize("missing", ["agent", "node", "binary", "member", "rollout"])
def test_an_interrupted_update_goes_on_with_its_files_in_the_new_home(
    former, wanted, missing, tmp_path
):
    (archive := tmp_path / "etcd.tar.gz").write_bytes(b"an archive")
    former, wanted = (
        replace(each, settings=replace(each.settings, install="upload", archive_file=str(archive)))
        for each in (former, wanted)
    )
    state = switched(interrupted(updated(former), f"etcd-1-{missing}"), wanted)
    repeated = changed_steps(state, updated(wanted, before=state)) & {*steps_of(state)}
    expected = {"agent": {"login"}, "node": {"login", "agent"}, "binary": {"archive"}}
    assert repeated == {f"etcd-1-{step}" for step in expected.get(missing, ())}


@pytest.mark.parametrize(("former", "wanted"), BOTH_WAYS)
def test_a_half_done_destroy_is_taken_back_with_files_in_the_new_home(former, wanted):
    state = switched(without(updated(former), "etcd-1-removal-check"), wanted)
    unswitched = without(updated(wanted), "etcd-1-removal-check")
    repeated = changed_steps(state, updated(wanted, before=state))
    assert repeated == changed_steps(unswitched, updated(wanted, before=unswitched))
    assert {"etcd-1-login", "etcd-1-agent", "etcd-1-node"} <= repeated


@pytest.mark.parametrize("is_done", [False, True])
def test_a_snapshot_is_uploaded_again_unless_its_restore_has_used_it(is_done, tmp_path):
    (file := tmp_path / "snapshot.db").write_bytes(b"data")
    model = cluster(1, restore=Restore(1, file=str(file)))
    state = updated(model, before=updated(cluster(1)))
    state = state if is_done else without(state, "etcd-1-restore-switch")
    before, after = steps_of(state), steps_of(switched(state, with_openssh(model)))
    files = [
        steps.uploaded_file(each["etcd-1-restore-snapshot"]["inputs"]) for each in (before, after)
    ]
    assert (files[0] == files[1]) is is_done
    assert bool(after["etcd-1-login"]["outputs"]["stdout"]) is is_done


def test_undeclared_and_lost_machines_are_converted_with_their_own_pins(answers):
    model = with_logins(
        cluster(3), lambda login: replace(login, host_key=f"ssh-ed25519 {login.host}")
    )
    lost = replace(model.instances[2], lost=True)
    state = updated(replace(model, instances=(*model.instances[:2], lost)), before=updated(model))
    answers[lost.node.address, Transport.OPENSSH] = None
    declared = with_openssh(cluster(1), user="admin", host_key="ssh-ed25519 other")
    logins = [
        steps.login_of(each["inputs"]) for each in steps_of(switched(state, declared)).values()
    ]
    assert {(each.transport, each.user, each.host_key) for each in logins} == {
        (Transport.OPENSSH, "admin", f"ssh-ed25519 {each.node.address}") for each in model.instances
    }


def test_steps_stay_on_their_machine_if_the_inventory_has_a_new_address():
    moved = replace(OPENSSH.instances[1], node=with_openssh(MONITOR).node)
    state = switched(updated(BUILTIN), replace(OPENSSH, instances=(OPENSSH.instances[0], moved)))
    assert steps.login_of(steps_of(state)["etcd-2-node"]["inputs"]).host == "10.10.10.11"


@pytest.mark.parametrize(
    ("recorded", "new", "imports"), [("a", None, 0), ("a", "b", 0), (None, None, 1), (None, "a", 1)]
)
def test_the_new_login_must_work_where_the_recorded_one_does(
    answers, recorded, new, imports, capsys, tmp_path
):
    answers |= {
        ("10.10.10.11", Transport.BUILTIN): recorded,
        ("10.10.10.11", Transport.OPENSSH): new,
    }
    status, imported = switch(updated(BUILTIN), OPENSSH)
    assert (status, len(imported), len([*tmp_path.glob("*.json")])) == (
        1 - imports,
        imports,
        imports,
    )
    assert ("etcd-2 on 10.10.10.11" in capsys.readouterr().err) is (new != "a")


def test_pending_operations_and_a_concurrent_update_are_refused(monkeypatch, capsys):
    state = updated(BUILTIN)
    pending = copy.deepcopy(state)
    pending["deployment"]["pending_operations"] = [{"resource": steps_of(state)["etcd-1-node"]}]
    assert switch(pending, OPENSSH) == (1, [])

    def updating(*_, **__):
        state["deployment"]["manifest"] = "later"
        return switched_logins.Comparison()

    monkeypatch.setattr(switched_logins, "compare", updating)
    assert switch(state, OPENSSH) == (1, [])
    assert "has changed meanwhile" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("models", "flags", "words"),
    [
        ((), (), "name the transport"),
        ((BUILTIN,), ("--to", "openssh"), "settings say builtin"),
        ((OPENSSH,), ("--ssh-user", "me"), "omit --ssh-user"),
        ((), ("--to", "openssh", "--cluster", "x"), "it has etcd"),
    ],
)
def test_bad_flags_change_nothing(models, flags, words, capsys):
    assert switch(updated(BUILTIN), *models, flags=flags) == (1, [])
    assert words in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("former", "configured", "given"),
    [
        (AS_ROOT, "", {}),
        (AS_ROOT, "", {"user": "root", "sudo": False}),
        (BUILTIN, "", {"user": "admin"}),
        (BUILTIN, "User admin", {}),
        (BUILTIN, "User admin", {"user": "admin", "port": 22}),
    ],
)
def test_a_program_sees_no_change_whether_it_names_the_user_or_not(former, configured, given):
    (Path.home() / ".ssh" / "config").write_text(configured)
    state = switched(updated(former), flags=("--to", "openssh"))
    wanted = in_program(with_openssh(former, **given))
    assert changed_steps(state, updated(wanted, before=state)) == set()
    other = in_program(with_openssh(former, user="ops"))
    assert changed_steps(state, updated(other, before=state)) == {*steps_of(state)}


@pytest.mark.parametrize(
    ("folder", "flag", "stored"),
    [(".", "keys/a", "keys/a"), ("home", ".ssh/a", "~/.ssh/a"), ("sub", "~/a", "~/a")],
)
def test_the_key_file_of_a_program_serves_its_bastion_too(folder, flag, stored, monkeypatch):
    gate = Login("gate", 22, "hop", host_key="ssh-ed25519 BBBB", agent=True)
    before = updated(with_logins(cluster(1), lambda own: replace(own, bastion=gate)))
    Path(folder).mkdir(exist_ok=True)
    monkeypatch.chdir(folder)
    state = switched(before, flags=("--to", "openssh", "--ssh-key", flag))
    login = from_export(state).instances["etcd-1"].claimed_with
    assert (login.key_file, login.bastion.key_file) == (stored, stored)


@pytest.mark.parametrize("key", ["/keys/a", "~/a", "keys/a"])
def test_a_program_with_an_absolute_key_file_sees_no_change(key):
    key = str(Path(key).expanduser().absolute())
    state = switched(updated(BUILTIN), flags=("--to", "openssh", "--ssh-key", key))
    wanted = in_program(with_openssh(BUILTIN, user="admin", key_file=key))
    assert changed_steps(state, updated(wanted, before=state)) == set()


def test_an_alias_and_a_personal_jump_go_back_to_the_configuration():
    text = "Host 10.10.10.10\nHostName inner\nPort 2200\nUser admin\nProxyJump hop@gate\n"
    (Path.home() / ".ssh" / "config").write_text(text)
    gate = Login("gate", 22, "hop", host_key="ssh-ed25519 BBBB", agent=True)
    former = with_logins(
        cluster(1), lambda own: replace(own, host="inner", port=2200, bastion=gate)
    )
    state = switched(updated(former), flags=("--to", "openssh"))
    assert from_export(state).instances["etcd-1"].claimed_with == OPENSSH.instances[0].node.login


@pytest.mark.parametrize("is_known", [True, False])
def test_going_back_from_a_ca_needs_a_plain_host_key(is_known, tmp_path):
    key = make_key(tmp_path / "key")
    plain = " ".join((tmp_path / "key.pub").read_text().split()[:2])
    (Path.home() / ".ssh" / "known_hosts").write_text(f"10.10.10.10 {plain}\n" * is_known)
    former = with_openssh(cluster(1), host_key=f"{AUTHORITY}{plain}", principal="a")
    status, imported = switch(updated(former), flags=("--to", "builtin", "--ssh-key", "key"))
    logins = [from_export(each).instances["etcd-1"].claimed_with for each in imported]
    expected = Login("10.10.10.10", 22, "root", private_key=key, host_key=plain)
    assert (status, logins) == ((0, [expected]) if is_known else (1, []))


def test_a_programs_monitor_with_a_dns_name_is_converted():
    state = updated(BUILTIN, monitor=Monitor(node("watch.example.com")))
    after = switched(state, flags=("--to", "openssh", "--cluster", "@monitor"))
    assert from_export(after).transports == {"etcd": {Transport.BUILTIN}, "": {Transport.OPENSSH}}


def test_one_cluster_is_converted_with_its_servers_and_dependents():
    hosts = Delivery((node("10.10.10.60"),))
    pg = Client("pg", "generic", Permission("readwrite", "prefix", "/pg/"), delivery=hosts)
    state = updated(cluster(1, clients=(pg,)), cluster(1, name="other"))
    member, kind = steps_of(state)["etcd-1-member"], "command:remote:Command"
    foreign = {
        "urn": f"urn:pulumi:test::etcd::{kind}::etcd-1-tls",
        "type": kind,
        "inputs": {"connection": {"host": "own"}},
        "dependencies": [member["urn"]],
        "propertyDependencies": {"connection": [member["urn"]]},
        "replaceWith": [member["urn"]],
    }
    state["deployment"]["resources"].append(foreign)
    after = switched(state, flags=("--to", "openssh", "--cluster", "etcd"))
    stack = from_export(after, resource_types.PACKAGE)
    assert stack.transports == {"etcd": {Transport.OPENSSH}, "other": {Transport.BUILTIN}}
    assert [each.login for each in stack.servers] == [
        openssh_login(hosts.servers[0].login, user="admin")
    ]
    renamed = json.dumps(foreign).replace(member["urn"], steps_of(after)["etcd-1-member"]["urn"])
    assert after["deployment"]["resources"][-1] == json.loads(renamed)


@pytest.mark.parametrize("release", ["0.2", "0.3", "0.4", "0.5", "0.6"])
def test_the_state_of_a_release_goes_there_and_back(release):
    """The recorded states omit their secrets, so each step gets a made-up login."""
    file = Path(__file__).parents[3] / "released" / release / "state.json"
    state = json.loads(file.read_text())
    for step in steps_of(state).values():
        host = step["parent"].rpartition("::")[2].removesuffix("etcd") or "etcd-1"
        connection = {"host": host, "port": 22, "user": "root", "hostKey": "ssh-ed25519 AAAA"}
        connection |= {"dialErrorLimit": 10, "perDialTimeout": 2}
        step["inputs"]["connection"] = step["outputs"]["connection"] = as_secret(connection)

    def converted(deployment, wanted, change):
        pending = StateConversion(deployment, ["etcd", ""], wanted)
        return {"resources": pending.convert({e: change(e.login) for e in pending.machines})}

    there = converted(state["deployment"], Transport.OPENSSH, openssh_login)
    integrity.require(there, "test")
    assert "command:remote" not in json.dumps(there)
    assert '"connection"' not in json.dumps(there)
    back = converted(
        there, Transport.BUILTIN, lambda own: Login(own.host, 22, "root", host_key=own.host_key)
    )
    assert reveal(back["resources"]) == reveal(state["deployment"]["resources"])


def test_relogin_converts_nothing(capsys):
    assert run("relogin", "prod", "--ssh-user", "me", state=updated(OPENSSH)) == (0, [])
    assert "no login was changed" in capsys.readouterr().out
    with mock.patch.object(Stack, "configuration", return_value=Configuration((OPENSSH,), ())):
        assert run("relogin", "prod", state=updated(BUILTIN)) == (1, [])
    assert "switch-transport" in capsys.readouterr().err


def test_flags_override_a_recorded_login_for_our_own_commands(tmp_path):
    (tmp_path / "key").touch()
    recorded = OPENSSH.instances[0].node.login
    login = Stack("prod", ssh_user="me", ssh_key="key").login(recorded)
    assert login == replace(recorded, user="me", key_file=str(tmp_path / "key"))
