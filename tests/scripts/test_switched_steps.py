"""Steps on a local sshd, with the engine: a switch, `relogin`, and Ctrl-C."""

import json
import os
import re
import signal
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from dev.driver.release import with_release
from dev.driver.stack import Project
from etcd_component.ssh import launcher
from tests.scripts.local_steps import PROGRAM, on_sshd
from tests.support.servers import sshd

__all__ = ["on_sshd"]

pytestmark = pytest.mark.root


def test_no_step_runs_for_a_switch_and_all_work_afterwards(tmp_path, request):
    project = Project.make(tmp_path, SimpleNamespace(site_file="/dev/null"))
    (project.program / "__main__.py").write_text(PROGRAM)
    stack = project.stack({})
    with (
        tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as name,
        sshd.running(folder := Path(name), request) as server,
    ):
        (project.program / "key").touch(0o600)
        (project.program / "key").write_text(server.private_key)
        pin = " ".join(server.host_key.split()[:2])
        common = {"host": "127.0.0.1", "port": server.port, "user": "root", "host_key": pin}
        keys = {"builtin": {"private_key": server.private_key}, "openssh": {"key_file": "key"}}

        def declare(transport, text):
            (folder / "archive").write_text(text)
            given = common | keys[transport] | {"transport": transport, "is_personal": False}
            stack.environment["GIVEN"] = json.dumps(given | {"folder": name, "text": text})

        def update(transport, text):
            """The names of the steps that have run, and their connections."""
            declare(transport, text)
            (folder / "ran").write_text("")
            stack.pulumi("up", "--yes", "--skip-preview")
            assert (folder / "uploads" / "archive").read_text() == text
            lines = [line.partition(" ") for line in (folder / "ran").read_text().splitlines()]
            return {step for step, _, _ in lines}, {client for _, _, client in lines}

        def switch(transport, text):
            stack.action("switch-transport", "--to", transport, "--ssh-key", "key")
            declare(transport, text)
            stack.preview("--expect-no-changes")

        update("builtin", "first")
        switch("openssh", "first")
        steps, connections = update("openssh", "second")
        assert (steps, len(connections)) == ({"node", "config", "tls"}, 1)
        switch("builtin", "second")
        assert update("builtin", "third")[0] == steps
        switch("openssh", "third")
        stack.pulumi("destroy", "--yes", "--skip-preview")
        assert (folder / "ran").read_text().count("gone") == len(steps)

        declare("openssh", "fourth")
        assert "ControlPersist" not in stack.preview("--diff").text
        assert update("openssh", "fourth")[0] == steps
        assert '"format": "0.9"' in stack.pulumi("stack", "export").text


def test_relogin_replaces_a_released_launcher_also_after_an_interruption(on_sshd):
    make, folder = on_sshd
    stack = make("text")
    old, used, ran = with_release(stack, "0.7"), folder / "used", folder / "ran"
    with_released_names = re.sub("record_format|format_record", "mark", PROGRAM)
    (old.project.program / "__main__.py").write_text(with_released_names)
    script = old.project.program / "etcd_component/ssh/launcher.sh"
    script.write_text(f"touch {used}\n{script.read_text()}")
    old.pulumi("up", "--yes", "--skip-preview")
    used.unlink()
    ran.unlink()

    state = json.loads(stack.state_file.read_text())
    latest = state["checkpoint"]["latest"]
    kind = "command:local:Command"
    own = {"urn": f"urn:pulumi:{stack.name}::etcd::{kind}::own", "type": kind, "custom": True}
    latest["pending_operations"] = [
        {"resource": own, "type": "creating"},
        {"resource": latest["resources"][-1], "type": "updating"},
    ]
    stack.state_file.write_text(json.dumps(state))
    advice = " ".join(stack.action("relogin", check=False).split())
    for command in re.findall(r"`pulumi (.*?) --stack", advice):
        stack.pulumi(*command.split(), "--yes")

    assert "into 4 steps" in stack.action("relogin")
    resources = json.loads(stack.state_file.read_text())["checkpoint"]["latest"]["resources"]
    assert json.dumps(resources).count(json.dumps(launcher.script())) == 2 * 3
    stack.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes")
    assert not ran.exists()
    stack.pulumi("destroy", "--yes", "--skip-preview")
    assert (ran.read_text().count("gone"), used.exists()) == (3, False)


@pytest.mark.parametrize("transport", ["builtin", "openssh"])
def test_only_ctrl_c_gets_the_advice_to_update_again(on_sshd, transport):
    make, folder = on_sshd
    stack, advice = make(f"; . {folder}/action; echo text", transport), "run `pulumi up` again"
    stack.project.forked.clear()
    (action := folder / "action").write_text("exit 1")
    failed = stack.up(check=False)
    assert (bool(failed.status), advice in failed.text) == (True, False), failed.text

    action.write_text(f"echo step-has-begun; while [ -s {action} ]; do sleep 0.1; done")
    with stack.started("up", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: "step-has-begun" in text), run.text
        os.killpg(run.pid, signal.SIGINT)
        assert run.read_until(lambda text: "^C received" in text), run.text
        action.write_text("")
        assert advice in run.wait().text.partition("Diagnostics:")[2], run.text
    print(run.text)
    assert not re.search("rpc error|monitor has terminated|Traceback", run.text), run.text
    assert advice not in stack.up().text
