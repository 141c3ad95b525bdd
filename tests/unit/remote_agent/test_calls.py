"""A call has an answer only if the agent has run, and no caller takes less for a success."""

import json
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.agent.commands import COMMANDS
from etcd_component.agent.runtime.parsing import parse
from etcd_component.cli.commands import backups, preflight
from etcd_component.cli.commands.init import archive
from etcd_component.model import Backup, Restore
from etcd_component.model.errors import ReportedError
from etcd_component.observe.clients import known_members
from etcd_component.observe.connections import uploads
from etcd_component.observe.nodes import unreachable
from etcd_component.observe.restore import restore_scopes, restore_source
from etcd_component.plan.observations import UploadTrial
from etcd_component.remote_agent import calls
from etcd_component.remote_agent.call_table import CALLS
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.resources.guards import hold
from etcd_component.resources.steps import leader_zone, restore_readings
from etcd_component.resources.steps.held_access import HeldAccess
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.adoption.contents import Query
from etcd_component.shared.adoption.found import InspectionRequest
from etcd_component.shared.protocol.delivery import NOT_ROOT_STATUS, WRITE, DeliveryRequest
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError, StalledError
from etcd_component.status.collect import nodes, stored_scopes, visit
from etcd_component.status.discovery import inspection, patroni_scopes
from etcd_component.status.trust_change.members import Members
from tests.unit.cli.stacks import run, state_of
from tests.unit.helpers.program.recording import cluster, recorded

CLUSTER = cluster(2, backup=Backup())
FIRST, SECOND = CLUSTER.instances
LOGIN, AGENT = FIRST.node.login, Agent.from_instance(FIRST, "ours")
PLAN = SimpleNamespace(cluster=CLUSTER, previous=SimpleNamespace(owner="ours"), joining=())
ACCESS, MEMBERS = HeldAccess(PLAN, "ours", ""), Members(CLUSTER, "ours", "")
RESTORE = Restore(1, backup="latest")
NOT_RUN = "its login did not run the command"
PROOF = "\nok [etcd-node any done]\n"


@pytest.fixture(autouse=True)
def ssh(monkeypatch):
    """Each login runs a forced command that succeeds."""
    session = Mock(return_value=client.SshSession(0, "Welcome\n", ""))
    monkeypatch.setattr(client, "prepare", lambda login, at, **_: client.SshClient(at, login))
    monkeypatch.setattr(client, "run_session", session)
    return session


def error_of(command, **options):
    with pytest.raises(CallError) as raised:
        AGENT.call(command, **options)
    return raised.value


@pytest.mark.parametrize("command", CALLS)
def test_status_0_is_no_answer(command):
    error = error_of(command)
    assert error.named.startswith(f"etcd-1: {NOT_RUN} (it printed `Welcome`); remove")
    assert not error.has_started


@pytest.mark.parametrize("command", ["facts", "retire", "backup"])
def test_an_echo_of_the_input_is_no_answer_and_is_not_quoted(ssh, command):
    def echo(_node, _line, stdin, *_, **__):
        sent = stdin.content.program + stdin.content.rest.read()
        return client.SshSession(0, sent.decode(errors="replace"), "")

    ssh.side_effect = echo
    assert f"{NOT_RUN};" in str(error_of(command, stdin='{"password": "hunter2"}\n'))


@pytest.mark.parametrize(("status", "end"), [(0, ""), (1, ""), (255, PROOF)])
def test_the_document_of_an_unfinished_run_is_no_answer_and_is_not_quoted(ssh, status, end):
    ssh.return_value = client.SshSession(status, '{"reading": "hunter2"}' + end, "")
    assert "hunter2" not in str(error_of("restore-read"))


@pytest.mark.parametrize("command", ["backup", "backup-verify", "defrag", "disarm", "preflight"])
def test_text_at_logout_fails_no_call(ssh, command):
    printed = '{"keys": 1, "space": [], "passed": true}' + PROOF + "Goodbye\n"
    ssh.return_value = client.SshSession(0, printed, "")
    assert PROOF.strip() in AGENT.call(command).output


def test_an_answer_has_the_document_apart_from_the_messages(ssh):
    ssh.return_value = client.SshSession(0, 'Welcome\n{"serving": 5}' + PROOF, "")
    answer = AGENT.call("endpoint")
    assert ssh.call_args.args[1].endswith(" endpoint --cluster etcd --name etcd-1 --owner ours")
    assert (answer.document, answer.output) == ({"serving": 5}, "Welcome" + PROOF)
    with pytest.raises(CallError, match="unexpected output"):
        answer.decode(Endpoint)


@pytest.mark.parametrize("error", [InspectionError("no luck"), OSError(8, "no luck")])
def test_a_failure_on_this_machine_is_the_same_kind_of_error(ssh, error):
    ssh.side_effect = error
    assert error_of("facts").reason.endswith("no luck")


def test_the_reports_of_a_guest_count_although_the_connection_then_breaks(ssh):
    ssh.return_value = client.SshSession(255, json.dumps({"reports": [1]}), "")
    assert calls.run_guest(LOGIN).document == {"reports": [1]}


@pytest.mark.parametrize(
    ("ending", "is_cut_short"),
    [
        (client.SshSession(255, "", "ssh: connect to host db port 22: No route to host"), False),
        (client.SshSession(1, "", "sudo: a password is required"), False),
        (client.SshSession(NOT_ROOT_STATUS, "", ""), False),
        (InspectionError("ssh timed out"), False),
        (StalledError("ssh timed out"), True),
        (client.SshSession(255, "", f"\n{client.WENT_AWAY}\n"), True),
        (client.SshSession(137, "", "Killed"), True),
    ],
)
def test_a_visit_is_cut_short_only_if_the_guest_may_have_started(ssh, ending, is_cut_short):
    ssh.side_effect = [ending]
    request = DeliveryRequest(WRITE, "etcd", "pg", "patroni", "/", (), "pg", "", {})
    (report,) = visit.visit(LOGIN, [request])
    assert (report.has_answered, report.is_cut_short) == (False, is_cut_short)


RAISING = {
    "backup-verify": lambda: backups._verify_on_a_voter(CLUSTER, [], Mock()),
    "backups": lambda: backups._list_files_through_voter(CLUSTER, {}),
    "leader's zone": lambda: leader_zone._transfer_leader(
        CLUSTER, ["etcd-1", "etcd-2"], "ours", ""
    ),
    "outdated logins": lambda: ACCESS.outdated({"pg": "new"}),
    "interim users": lambda: ACCESS.admit_interim({"pg": "new"}),
    "new passwords": lambda: ACCESS.set_passwords({"pg": "new"}),
    "release": lambda: ACCESS.release(Hold((), (), ("1",)), {}),
    "renewals": lambda: MEMBERS.watch_renewals("etcd-2", {}),
    "handshakes": lambda: MEMBERS.handshakes(["etcd-2"], ()),
}
REPORTING = {
    "backup": lambda: backups._take(CLUSTER),
    "init": lambda: archive._download_problem(CLUSTER, FIRST),
    "preflight of a server": lambda: preflight._server_problem(LOGIN),
    "hold": lambda: hold._place(LOGIN, "etcd-node hold", Hold()),
    "restore-read": lambda: restore_readings.transfer([SECOND], FIRST, "ours", 1)[0],
    "restore-receive": lambda: restore_readings.transfer([], FIRST, "ours", 1)[0],
    "facts": lambda: nodes.inspect("etcd", "/data", LOGIN),
    "inspect": lambda: inspection.inspect([FIRST.node], InspectionRequest())[0].error,
    "contents": lambda: patroni_scopes.read([FIRST.node], Query())[0].error,
}
ADVISING = {
    "endpoint": lambda: known_members.ask_members(PLAN, {"etcd-1": FIRST.node}),
    "members": lambda: unreachable._query_members("ours", [FIRST]),
    "restore-scopes": lambda: restore_scopes._read_scopes(CLUSTER, RESTORE, FIRST, None),
    "stored-scopes": lambda: stored_scopes._read_from_node("etcd", (LOGIN, "/data")),
    "uploads": lambda: uploads.try_upload(uploads.Upload(LOGIN, 1)) != UploadTrial(),
}


@pytest.mark.parametrize("caller", RAISING)
def test_a_caller_that_needs_an_answer_fails_after_the_last_node(caller):
    with pytest.raises(ReportedError, match=f"etcd-2: {NOT_RUN}"):
        RAISING[caller]()


@pytest.mark.parametrize("caller", REPORTING)
def test_a_caller_that_goes_on_reports_the_reason_once(caller):
    assert REPORTING[caller]().count(NOT_RUN) == 1


@pytest.mark.parametrize("caller", ADVISING)
def test_a_caller_that_can_do_without_an_answer_learns_nothing(ssh, caller):
    assert not ADVISING[caller]()
    ssh.assert_called_once()


def test_a_restore_knows_that_the_node_was_not_searched(tmp_path):
    assert NOT_RUN in restore_source._ask(CLUSTER, RESTORE, FIRST, tmp_path).failure


def test_a_server_has_not_answered(monkeypatch):
    monkeypatch.setattr(visit, "asdict", vars)
    (report,) = visit.visit(LOGIN, [SimpleNamespace(client="pg", mode="look")])
    assert (report.has_answered, NOT_RUN in report.error) == (False, True)


def test_defrag_fails(capsys):
    assert run("defrag", "test", state=state_of(recorded(CLUSTER)))[0] == 1
    assert f"etcd-1 and etcd-2: {NOT_RUN}" in capsys.readouterr().err


@pytest.mark.parametrize("name", CALLS)
def test_each_call_has_a_proof_and_fits_the_command_of_the_agent(name):
    call, command = CALLS[name], COMMANDS[name]
    assert call.key or call.has_proof
    assert call.has_proof == bool(command.limit)
    if call.name_flag:
        assert parse(command.options, "", [name, call.name_flag, "etcd-1"]).meant == "etcd-1"
        assert call.seconds >= command.limit
