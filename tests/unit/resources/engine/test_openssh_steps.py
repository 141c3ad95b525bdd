"""What a program registers for logins of OpenSSH's transport, and what the state makes of it."""

import hashlib
import json
import subprocess
import sys
from dataclasses import replace

import pytest
from pulumi.runtime.rpc import UNKNOWN

from dev import released
from etcd_component import EtcdCluster
from etcd_component.inventory.arguments.assumptions import PLACEHOLDER
from etcd_component.model import (
    Delivery,
    Login,
    Monitor,
    Node,
    User,
    resource_types,
    stored_servers,
)
from etcd_component.model.login import AUTHORITY
from etcd_component.remote_agent import agent_file
from etcd_component.remote_agent.command_line import receive
from etcd_component.resources.engine import transport
from etcd_component.ssh import launcher, launcher_stub
from etcd_component.state import editing, steps
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.last_update import parse
from etcd_component.state.values import reveal
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import cluster, node, record, recorded
from tests.unit.helpers.state.transports import (
    changed_steps,
    openssh_login,
    real_export,
    steps_of,
    updated,
    with_openssh,
)

BUILTIN = cluster(2, users=(User("app", ()),))
MODEL = with_openssh(BUILTIN)
MONITOR = Monitor(node("10.10.10.50"))
LOCAL = resource_types.LOCAL_COMMAND
LOGIN = MODEL.instances[0].node.login


def test_a_step_differs_from_a_builtin_one_only_in_its_way():
    as_root = updated(BUILTIN)
    remote, local = steps_of(as_root), steps_of(updated(MODEL))
    assert remote.keys() == local.keys()
    for name, step in local.items():
        assert step["type"] == LOCAL
        if steps.kind_of(step) is steps.StepKind.COMMAND:
            inputs, other = dict(step["inputs"]), dict(remote[name]["inputs"])
            host = steps.login_of(other).host
            expected = launcher.interpreter(replace(LOGIN, host=host))
            if "delete" not in inputs or name == "etcd-user-app":
                expected[launcher.SCRIPT_INDEX] = launcher_stub.for_step(runs_in_destroy=False)
            assert inputs.pop("interpreter") == expected
            del other["connection"]
            assert json.dumps(inputs, sort_keys=True) == json.dumps(other, sort_keys=True).replace(
                "-admin-", "-root-"
            )
        assert "interpreter[2]" in step["hideDiff"]


def test_the_state_has_no_key_and_no_local_path(tmp_path):
    (archive := tmp_path / "etcd.tar.gz").write_bytes(b"an archive")
    state = updated(with_openssh(cluster(install="upload", archive_file=str(archive))))
    text = json.dumps(reveal(state))
    assert "OPENSSH PRIVATE" not in text
    assert str(tmp_path) not in text
    assert agent_file.PATH not in text
    found = {name: steps.uploaded_file(each["inputs"]) for name, each in steps_of(state).items()}
    assert found["etcd-1-agent"] == (
        ".etcd-node/etcd-node-etcd-1-root-10.10.10.10",
        agent_file.sha256(),
    )
    assert found["etcd-1-archive"][1] == hashlib.sha256(b"an archive").hexdigest()


def test_a_second_update_changes_nothing_and_another_user_every_step():
    first = updated(MODEL)
    assert changed_steps(first, updated(MODEL, before=first)) == set()
    other = updated(with_openssh(MODEL, user="ops"), before=first)
    assert changed_steps(first, other) == {*steps_of(first)}


def test_another_launcher_reaches_only_the_steps_that_run_anyway(monkeypatch):
    first = updated(MODEL)
    monkeypatch.setattr(launcher, "script", lambda: "a later launcher")
    edited = replace(MODEL, settings=replace(MODEL.settings, safeguard=True))
    after = real_export(record(edited, before=parse(first), waits=False), first)
    texts = {name: steps.launcher_text(each["inputs"]) for name, each in steps_of(after).items()}
    renewed = {name for name, text in texts.items() if text == "a later launcher"}
    assert renewed == changed_steps(first, after) == {"etcd-1-guard", "etcd-2-guard"}


@pytest.mark.parametrize(
    ("changes", "unknown"),
    [({"host_key": None, "first_use": True}, 1), ({"host": PLACEHOLDER}, 12)],
)
def test_a_preview_leaves_words_open_and_keeps_their_number(monkeypatch, changes, unknown):
    """The plugin drops a list that is unknown as a whole, and a saved plan fixes its length."""
    as_in_a_real_run(monkeypatch, transport)
    preview = record(with_openssh(cluster(), **changes), preview=True)
    words = preview.resources[LOCAL, "etcd-1-config"].inputs["interpreter"]
    assert words.count(UNKNOWN) == unknown
    gate = replace(LOGIN, host="gate")
    assert len(words) == len(launcher.interpreter(replace(LOGIN, user="ops", bastion=gate)))


def test_a_lost_machine_keeps_its_steps_and_needs_no_file(tmp_path):
    (archive := tmp_path / "etcd.tar.gz").write_bytes(b"an archive")
    model = with_openssh(cluster(3, install="upload", archive_file=str(archive)))
    first = updated(model)
    bare = Node("10.10.10.12", Login("10.10.10.12", 22, "root"))
    lost = replace(model.instances[2], lost=True, node=bare)
    after = updated(replace(model, instances=(*model.instances[:2], lost)), before=first)
    assert {each["type"] for each in steps_of(after).values()} == {LOCAL}
    assert {n for n in changed_steps(first, after) if n.startswith("etcd-3-")} == {
        "etcd-3-agent",
        "etcd-3-lost",
    }


def test_the_mocks_run_such_a_cluster():
    mocks = EtcdMocks()
    mocks.run(lambda: EtcdCluster("etcd", MODEL))
    assert mocks.inputs("etcd-1-member")["interpreter"] == launcher.interpreter(LOGIN)
    assert steps.uploaded_file(mocks.inputs("etcd-1-agent"))[0].startswith(".etcd-node/")


def test_every_step_depends_on_the_format():
    state = updated(MODEL, monitor=with_openssh(MONITOR))
    resources = state["deployment"]["resources"]
    marks = {each["urn"]: each for each in resources if each["type"] == resource_types.TRANSPORT}
    assert [each["outputs"] for each in marks.values()] == [{"format": "0.9"}] * 2
    assert all(
        len(marks.keys() & {*each["dependencies"]}) == 1 for each in steps_of(state).values()
    )
    assert resource_types.TRANSPORT not in {kind for kind, _ in recorded(BUILTIN).resources}


@pytest.mark.parametrize("release", ["0.6", "0.8"])
def test_an_earlier_release_refuses_a_state_that_has_only_the_mark(release, tmp_path):
    resources = updated(MODEL)["deployment"]["resources"]
    marks = [each for each in resources if each["type"] == resource_types.TRANSPORT]
    released.unpack(release, tmp_path)
    code = "import json, sys; from etcd_component.state import formats"
    code += "; formats.require_known(json.load(sys.stdin))"
    done = subprocess.run(
        [sys.executable, "-c", code],
        input=json.dumps({"resources": marks}),
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert "it has format 0.9" in done.stderr


def test_the_logins_are_read_without_the_passphrase():
    stack = from_export(real_export(recorded(MODEL), plain=False))
    assert stack.instances["etcd-1"].claimed_with == LOGIN
    assert stack.instances["etcd-1"].is_member
    assert stack.instances["etcd-1"].has_agent
    assert not any(each.holds_serials for each in stack.resources)


def test_an_event_of_the_clock_or_of_serials_is_no_step():
    start = f"urn:pulumi:s::p::{resource_types.CLUSTER}$"
    assert steps.is_step(f"{start}{LOCAL}::etcd-access")
    assert steps.is_step(f"{start}{LOCAL}::etcd-user-wall-clock")
    assert not steps.is_step(f"{start}{LOCAL}::etcd-clock")
    assert not steps.is_step(f"{start}{resource_types.CLIENT}${LOCAL}::etcd:tool:serials-1")


def test_a_new_host_key_replaces_a_ca_in_every_step_and_nothing_else():
    pinned = with_openssh(MODEL, host_key=f"{AUTHORITY}ssh-rsa AAAA", principal="node")
    state, keys = updated(pinned), {(e.node.address, 0): LOGIN.host_key for e in MODEL.instances}
    assert editing.replace_host_keys(state["deployment"], keys)
    assert steps_of(state) == steps_of(updated(MODEL))


def test_servers_keep_their_transport_and_no_path():
    opened = openssh_login(LOGIN, key_file="~/.ssh/ops")
    blocked = Node("db2", opened).with_obstacle("no key in /home/me/.ssh/known_hosts", "add it")
    text = stored_servers.encode({"pg": Delivery((Node("db1", opened), blocked))})
    first, second = stored_servers.decode(text)["pg"].servers
    assert first.login == opened
    assert first.login.uses_openssh
    assert second.login.obstacle
    assert "/home/me" not in text
    former = stored_servers.encode({"pg": Delivery((node("db1"),))})
    assert not any(name in former for name in ("transport", "key_file", "principal"))


@pytest.mark.parametrize("path", [".etcd-node/a file", "etcd.tar.gz"])
def test_an_upload_arrives_whole_or_not_at_all(tmp_path, path):
    line = receive(path, hashlib.sha256(b"content").hexdigest(), sudo=False)

    def send(content):
        done = subprocess.run(["sh", "-c", line], input=content, cwd=tmp_path, check=False)
        files = [each for each in tmp_path.rglob("*") if each.is_file()]
        return done.returncode, [(each, each.read_bytes()) for each in files]

    assert send(b"conte") == (1, [])
    assert send(b"content") == (0, [(tmp_path / path, b"content")])
    assert send(b"") == (1, [(tmp_path / path, b"content")])
    assert not any(each.stat().st_mode & 0o077 for each in tmp_path.rglob("*"))
