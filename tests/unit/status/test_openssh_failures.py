"""What a failed launcher means. The logs were recorded with OpenSSH 9.2."""

import json
import socket
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.advice.remedy import Action
from etcd_component.cli.commands import destroy
from etcd_component.model.login import AUTHORITY, OWN_PORT, OWN_USER, Login, Transport
from etcd_component.observe.connections import logins
from etcd_component.shared.diagnosis.links import ANSWERED, DROPPED, REFUSED, Link, Network
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.ssh import dial
from etcd_component.ssh.diagnosis import plugin_errors
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.diagnosis.failures import Kind, kind_of
from etcd_component.ssh.settings import route
from etcd_component.ssh.workstation import tools
from etcd_component.state.editing import Uninstall
from etcd_component.status import survey
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import members, signs_of_life
from etcd_component.status.triage import fix
from tests.unit.status.observations import off, plain_certificates, with_facts

__all__ = ["plain_certificates"]

LOGS = json.loads(Path(__file__).with_name("launcher_logs.json").read_text())
LOGIN = Login("node", OWN_PORT, OWN_USER, sudo=True, transport=Transport.OPENSSH)
PROXY_FAULTS = [name for name in LOGS if name.startswith(("hop", "inner hop", "no program"))]


@pytest.fixture
def configure(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".ssh").mkdir()
    return (tmp_path / ".ssh" / "config").write_text


def reason(name, login=LOGIN):
    return failure_reason(login, 255, LOGS[name])


def explained(name, sign=""):
    error = f'exit status 255: running "sudo -n x":\n{LOGS[name]}'
    return plugin_errors.explanation("step", "10.0.0.1", OWN_PORT, error, lambda _: sign)


@pytest.mark.parametrize("name", PROXY_FAULTS)
def test_a_failed_proxy_is_no_dead_machine(name):
    assert reason(name).at_bastion
    assert explained(name).startswith("step: the proxy to node fails: ")
    assert "dead-machine" not in reason(name) + explained(name)


@pytest.mark.parametrize("name", ["machine down", "machine down behind a hop", "lost"])
def test_a_machine_may_be_down(name):
    assert kind_of(reason(name)) is None
    assert "dead-machine" in explained(name)
    assert "to any port 22`" in explained(name)
    assert "dead-machine" not in explained(name, "it answers")


def test_what_the_launcher_of_0_7_does_not_show_is_left_open():
    closed = "\netcd-ssh: no login as root@node port 22\n"  # With a client from 9.5 on.
    assert kind_of(failure_reason(LOGIN, 255, closed)) is None
    assert "may forbid the way (AllowTcpForwarding" in explained("machine down behind a hop")


def test_a_warning_of_a_new_client_is_not_quoted():
    log = "** The server may need to be upgraded.\n" + LOGS["proxy exits"]
    assert failure_reason(LOGIN, 255, log) == reason("proxy exits")


def test_an_agent_that_does_not_sign_is_named():
    log = 'sign_and_send_pubkey: signing failed for ED25519 "k" from agent: agent refused operation'
    failed = failure_reason(LOGIN, 255, f"{log}\n{LOGS['denied']}")
    assert failed.remedy.startswith("unlock your agent")


def test_a_name_that_does_not_resolve_comes_before_a_dead_machine(monkeypatch):
    log = "ssh: Could not resolve hostname node: unknown\netcd-ssh: no login as root@node port 22"
    monkeypatch.setitem(LOGS, "no name", log)
    assert (kind_of(reason("no name")), "your DNS" in reason("no name")) == (None, True)
    assert explained("no name").startswith("step: node cannot be resolved")


def test_an_opaque_proxy_proves_nothing():
    assert reason("proxy exits").kind is Kind.UNCLEAR
    assert "(the token has expired)" in explained("proxy exits")
    assert "runs (it answers), but the proxy" in explained("proxy exits", "it answers")


def test_root_by_default_gets_the_advice_to_set_a_user():
    assert "`ssh-copy-id -p 22 root@node`" in reason("denied")
    assert "set `User` for node" in reason("denied")
    assert "set `User`" not in reason("denied", replace(LOGIN, user="root"))
    assert "relogin" not in reason("denied")


def test_a_certificate_for_another_name():
    pinned = replace(LOGIN, host_key=f"{AUTHORITY}ssh-ed25519 AAAA", principal="another")
    failed = reason("wrong certificate", pinned)
    assert failed.kind is Kind.HOST_KEY
    assert "node port 22 has no valid host certificate" in failed
    assert "for the name another" in failed
    assert "`pulumi preview` shows the fix" in explained("wrong certificate")


def test_sudo_names_the_persons_user(configure):
    configure("User alice")
    assert "`alice ALL=(ALL)" in failure_reason(LOGIN, 1, "sudo: a password is required")


def test_an_interrupted_step_may_have_finished():
    text = plugin_errors.explanation("step", "", 22, 'signal: killed: running "x":\n', lambda _: "")
    assert text.startswith("step was interrupted")


@pytest.mark.parametrize(
    ("name", "stops"), [("denied", True), ("proxy exits", False), ("machine down", False)]
)
def test_only_a_refusal_stops_a_deletion(monkeypatch, name, stops):
    monkeypatch.setattr(logins, "problem", lambda _: reason(name))
    assert kind_of(logins.explain_outdated(LOGIN, [], [])) is (Kind.DENIED if stops else None)


@pytest.mark.parametrize(
    ("name", "outcome", "is_dead"),
    [
        ("proxy exits", DROPPED, True),
        ("proxy exits", REFUSED, False),
        ("proxy exits", ANSWERED, False),
        ("proxy exits", None, False),
        ("hop down", DROPPED, False),
    ],
)
def test_only_other_nodes_show_a_dead_machine_behind_a_proxy(well, name, outcome, is_dead):
    links = (Link("etcd-3", "10.10.10.12", 2380, outcome),) if outcome else ()
    seen = with_facts(off(well, 3), 1, readings=Readings(network=Network(links)))
    steps = fix.steps_of(analyze(replace(seen, facts={**seen.facts, "etcd-3": reason(name)})))
    assert (steps[0].action is Action.START_MACHINE) is is_dead


def test_the_status_names_the_persons_port(well, configure):
    configure("Port 2222")
    first, *others = well.cluster.members
    cluster = replace(well.cluster, members=(replace(first, login=LOGIN), *others))
    facts = {**well.facts, first.name: reason("machine down")}
    ports = survey.ssh_ports(cluster, facts)
    (finding,) = analyze(replace(well, cluster=cluster, facts=facts, ssh_ports=ports)).findings
    assert "to any port 2222`" in finding.remedy.steps[0].words


@pytest.mark.parametrize(
    ("name", "is_named"), [("proxy exits", True), ("machine down", True), ("denied", False)]
)
def test_a_destroy_names_a_silent_machine_that_runs(configure, monkeypatch, capsys, name, is_named):
    configure("Port 2222")
    monkeypatch.setattr(signs_of_life, "find_for_machine", lambda *_: "it answers")
    uninstall = Uninstall(urn="urn", owner="etcd-1", login=LOGIN)
    destroy._report_running_machines(None, [uninstall], {"etcd-1": ("node", reason(name))})
    said = " ".join("".join(capsys.readouterr()).split())
    assert ("node runs (it answers)" in said, "any port 2222`" in said) == (is_named, is_named)


@pytest.mark.parametrize(
    "direct",
    [
        ObservedMember(error="untrusted", reached=True),
        ObservedMember(error="unknown name", is_unresolved=True),
    ],
)
def test_a_member_behind_a_proxy_is_asked_through_its_node(well, configure, monkeypatch, direct):
    configure("ProxyCommand proxy %h")
    first = well.cluster.members[0]
    first = replace(first, files=replace(first.files, login=LOGIN), login=LOGIN)
    cluster, url = replace(well.cluster, members=(first,)), first.client_url

    def query(_url, _tls, dial=None, seconds=0):
        return ObservedMember(reached=True) if dial else direct

    monkeypatch.setattr(members, "query_member", query)
    assert survey.query_members(cluster, None, {url: print})[0][url].via_node
    assert survey.query_members(cluster, None, {})[0][url] == ObservedMember(error="no answer")


@pytest.mark.parametrize(
    ("text", "is_proxied"),
    [
        ("", False),
        ("ProxyJump gate", True),
        ("ProxyCommand x", True),
        ("Host a\nProxyJump b", False),
    ],
)
def test_the_persons_proxy_counts_only_for_openssh(configure, text, is_proxied):
    configure(text)
    assert route.is_proxied(LOGIN) is is_proxied
    assert not route.is_proxied(Login("node", 22, "root"))


def test_no_probe_dials(monkeypatch):
    dialled = []
    monkeypatch.setattr(socket, "create_connection", lambda *target: dialled.append(target))
    monkeypatch.setattr(tools, "run", lambda *argv, **_: dialled.append(argv))
    answers = [
        dial.is_unreachable(LOGIN, 1),
        dial.lacks_server(LOGIN),
        dial.silent_hops([LOGIN], 1),
        dial.host_key_types(LOGIN),
        dial.host_keys(LOGIN, "ssh-ed25519"),
    ]
    assert (any(answers), dialled) == (False, [])
