"""A secret passes through sudo only after the login's listing has answered."""

import asyncio
import subprocess
from dataclasses import replace
from types import SimpleNamespace

import pulumi
import pytest

from etcd_component.advice.terms import Terms
from etcd_component.cli.commands import destroy
from etcd_component.model import Login
from etcd_component.model.errors import ReportedError
from etcd_component.remote_agent import calls, command_line, sudo_probe
from etcd_component.remote_agent.calls import Agent, CallError, PublicInput
from etcd_component.resources.engine import run, secret_inputs
from etcd_component.resources.engine.rerun_triggers import Scripts
from etcd_component.ssh import client
from etcd_component.ssh.sudo.sudo_listing import SudoSettings, account_of
from etcd_component.state.editing import Uninstall
from tests.support.running.waiting import NEVER
from tests.unit.helpers.codes import Code
from tests.unit.helpers.nodes.local_shell import with_start_file
from tests.unit.helpers.program.real_run import as_in_a_real_run

LOGIN = Login("node", 22, "o'dd $user", sudo=True)
SECRET = "sesame"
RECORDS = "printf 'Matching Defaults entries for a on b:\\n    log_input\\n'"
ECHO = "sudo -n sh -c 'cat; echo ok [etcd-node any done]; echo {\\\"reports\\\": [1]}'"
SENDERS = {
    "agent": lambda secret: Agent(LOGIN).call("leave", stdin=secret),
    "installed": lambda secret: Agent(LOGIN).call_installed("hold", ECHO, secret),
    "guest": lambda secret: calls.run_guest(LOGIN, secret),
}


@pytest.fixture
def machine(no_sudo_listings, monkeypatch, tmp_path):
    """A local shell whose sudo logs its input, and runs the file `listing` for `-l`."""
    log, listing = tmp_path / "log", tmp_path / "listing"
    log.touch()
    listing.touch()
    programs = {
        "sudo": f'[ "$2" != -l ] || exec sh {listing}; shift; exec 3<&0;'
        f' mkfifo {log}.$$; tee -a {log} <&3 >{log}.$$ 2>&- & exec "$@" <{log}.$$',
        "runuser": "exit 1",
    }
    for name, script in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o700)
    monkeypatch.setattr(sudo_probe, "ask", no_sudo_listings)
    monkeypatch.setattr(client, "prepare", lambda login, at, **_: client.SshClient(at, login))
    answering = ECHO.replace("'cat;", "'echo etcd-offer-declined; cat;")
    monkeypatch.setattr(command_line, "with_loader", lambda *_, **__: (answering, b""))
    monkeypatch.setattr(command_line, "guest", lambda **_: (ECHO, b""))
    logins = with_start_file(monkeypatch, f"PATH={tmp_path}:$PATH")
    return SimpleNamespace(log=log, listing=listing, logins=logins)


@pytest.mark.parametrize("sender", SENDERS)
@pytest.mark.parametrize(
    ("listing", "code"), [(RECORDS, "secrets-withheld"), ("exit 124", "sudo-lists-slowly")]
)
def test_no_sender_gives_a_secret_to_a_sudo_that_records_or_is_late(
    machine, monkeypatch, sender, listing, code
):
    machine.listing.write_text(listing)
    monkeypatch.setattr(sudo_probe.sudo_password, "is_usable", lambda _: True)  # No second try.
    with pytest.raises(CallError) as raised:
        SENDERS[sender](SECRET)
    assert (raised.value.reason.problem, machine.log.read_text()) == (Code(code), "")
    assert SECRET in SENDERS[sender](PublicInput(SECRET)).output


@pytest.mark.parametrize("sender", SENDERS)
@pytest.mark.parametrize("listing", ["echo listed-rules", "exit 1"])
def test_any_other_sudo_gets_the_secret_in_a_single_login(machine, sender, listing):
    machine.listing.write_text(listing)
    output = SENDERS[sender](SECRET).output
    assert (SECRET in output, "listed" in output, len(machine.logins)) == (True, False, 1)


def test_a_machine_that_answers_ssh_gets_the_full_time_for_its_sudo(machine):
    machine.listing.write_text(f"sleep 3; {RECORDS}")
    assert sudo_probe.ask(LOGIN, 2).recording
    with pytest.raises(CallError, match="records the input"):
        calls.run_guest(LOGIN, SECRET, 2)


@pytest.mark.usefixtures("machine")
def test_a_machine_that_does_not_answer_keeps_its_limit(monkeypatch):
    with_start_file(monkeypatch, f"sleep {NEVER}")
    found = sudo_probe.ask(LOGIN, 0.2)
    assert (found.objection, found.is_late) == ("ssh timed out after 0.2 s", False)


def test_a_cure_waits_no_longer_for_the_sudo_of_a_server(machine):
    machine.listing.write_text("sleep 5")
    with pytest.raises(CallError, match=r"0\.5 s"):
        calls.run_guest(LOGIN, SECRET, 0.5, may_wait=False)
    assert machine.log.read_text() == ""


def test_root_and_a_login_without_sudo_keep_their_line():
    for login in replace(LOGIN, user="root"), replace(LOGIN, sudo=False):
        assert sudo_probe.guard(login, "true", b"secret") == ("true", b"secret")


@pytest.mark.usefixtures("machine")
def test_the_line_keeps_its_status():
    line = sudo_probe.with_listing("sudo -n sh -c 'exit 7'", LOGIN)
    assert client.run_once(LOGIN, line, b"", NEVER)[0] == 7


def test_a_destroy_is_refused_for_a_sudo_that_records(machine):
    uninstalls = [Uninstall("etcd-1", urn, LOGIN) for urn in "ab"]
    assert (destroy._require_safe_sudo(uninstalls), len(machine.logins)) == ({"etcd-1"}, 1)
    machine.listing.write_text(RECORDS)
    with pytest.raises(ReportedError, match="records the input"):
        destroy._require_safe_sudo(uninstalls)


@pytest.fixture
def steps(monkeypatch):
    """A function that returns the inputs of two steps with a secret."""
    current = run.EngineRun()
    monkeypatch.setattr(run, "current", lambda: current)
    as_in_a_real_run(monkeypatch, secret_inputs)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)

    async def step(will_run):
        scripts, stdin = secret_inputs.guard(
            LOGIN,
            Scripts("true"),
            pulumi.Output.secret(SECRET),
            will_run=lambda: pulumi.Output.from_input(will_run),
            opts=pulumi.ResourceOptions(),
            terms=Terms.INVENTORY,
        )
        return await pulumi.Output.all(scripts.create, scripts.update, stdin).future()

    async def both(will_run):
        return await asyncio.gather(step(will_run), step(will_run))

    def register(*, will_run):
        loop = asyncio.new_event_loop()
        try:
            return loop.run_until_complete(both(will_run))
        finally:
            loop.close()

    return register


def test_steps_that_do_not_run_and_a_reviewed_login_add_no_login(machine, steps):
    assert steps(will_run=False) == [["true", None, SECRET]] * 2
    secret_inputs.remember({account_of(LOGIN): SudoSettings()})
    assert (steps(will_run=True), machine.logins) == ([["true", None, SECRET]] * 2, [])


def test_steps_ask_a_machine_that_has_not_answered_the_review_once(machine, steps):
    secret_inputs.remember({account_of(LOGIN): SudoSettings(failure="timed out")})
    machine.listing.write_text(RECORDS)
    (create, update, stdin), _ = steps(will_run=True)
    assert (update, stdin, len(machine.logins)) == (create, "", 1)
    done = subprocess.run(["sh", "-c", create], capture_output=True, text=True, check=False)
    assert (done.returncode, "records the input" in done.stderr) == (1, True)
