"""What the links between the nodes show, in the status and to a node alone."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from etcd_component import render
from etcd_component.preview import drift_warnings
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.review import reporter
from etcd_component.shared.diagnosis import links, reconnect
from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.shared.diagnosis.links import Link, Network
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.analysis import analyze
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.triage.fix import steps_of
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.preview.predictions import RESTARTED, observation, predict, previous, state
from tests.unit.status.observations import during, plain_certificates, with_facts, with_status

__all__ = ["observation", "plain_certificates", "predict", "previous", "state"]

PEER, CLIENT = PORTS = 2380, 2379


def link(seq, port=PEER, **more):
    values = {"outcome": links.OPEN, "address": f"10.0.0.{seq}"} | more
    return Link(f"etcd-{seq}", f"m{seq}", port, is_peer_port=port == PEER, **values)


def failing(pairs, outcome, ports=(PEER,), **more):
    """In `pairs`, "13" is the link from etcd-1 to etcd-3."""
    values = {"outcome": outcome, **more}
    return {(int(a), int(b), port): values for a, b in pairs.split() for port in ports}


def readings(seq, faults, **more):
    others = [(other, port) for other in (1, 2, 3) if other != seq for port in PORTS]
    found = tuple(link(*each, **faults.get((seq, *each), {})) for each in others)
    network = Network(found, f"m{seq}", (f"10.0.0.{seq}",), PORTS, PORTS, is_listed=True)
    return Readings(network=replace(network, **more))


def seen(observation, faults, **third):
    for seq in (1, 2, 3):
        more = third if seq == 3 else {}
        observation = with_facts(observation, seq, readings=readings(seq, faults, **more))
    return observation


BOTH = "etcd-1 and etcd-2 cannot reach etcd-3 on port 2380"
CUT = failing("13 23 31 32", links.DROPPED, PORTS)


@pytest.mark.parametrize(
    ("faults", "key", "words"),
    [
        (failing("13 23", links.REJECTED), "port-closed", BOTH),
        (failing("13 23", links.DROPPED), "port-closed", BOTH),
        (failing("13 23", links.REFUSED), "port-closed", BOTH),
        (failing("31 32", links.FORBIDDEN), "port-closed", "outgoing connections to port 2380"),
        (failing("31 32", links.DROPPED, PORTS), "peer-unreachable", "etcd-3 cannot reach etcd-1"),
        (failing("13 31", links.NO_ROUTE, PORTS), "peer-unreachable", "etcd-3 and etcd-1:"),
        (
            failing("31 32", links.NO_NAME_SERVER, PORTS) | failing("13 23", links.TLS_FAILED),
            "name-server",
            "bring back the name server of etcd-3",
        ),
        (failing("31", links.UNRESOLVED, address=""), "peer-name", "cannot resolve m1"),
        (failing("31", links.REFUSED, address="10.9.9.9"), "peer-name", "m1 resolves to 10.9.9.9"),
        (failing("13 23", links.OPEN, loses_large_packets=True, mtu=1400), "mtu", "above 1400"),
        (
            failing("13 32", links.OPEN, loss=0.4),
            "packet-loss",
            "etcd-3 and etcd-1 and etcd-2: 40 %",
        ),
        (failing("13 23", links.FOREIGN), "peer-foreign", "another program"),
        (failing("31 32", links.TLS_FAILED), "peer-tls", "etcd_cert_names"),
    ],
)
def test_fault_is_one_finding_and_no_voter_may_fail(observation, faults, key, words):
    report = analyze(seen(observation, faults))
    (finding,) = report.findings
    assert (finding.member, finding.key) == ("etcd-3", key)
    assert words in finding.message
    assert formats.verdict(report).endswith("none may fail")


def test_loss_among_all_is_one_cause_that_explains_timeouts(observation):
    faults = failing("12 23 31", links.OPEN, loss=0.45)
    faults |= failing("21", links.OPEN, loses_large_packets=True)
    lossy = with_status(seen(observation, faults), 2, healthy=False, reason="timeout")
    report = analyze(replace(lossy, status=ClusterStatus(error="no answer")))
    cause, *symptoms = report.findings
    assert (cause.key, cause.member) == ("packet-loss", "")
    assert "between etcd-1, etcd-2 and etcd-3: 45 %" in cause.message
    assert {each.key: each.own_steps for each in symptoms} == {"no-list": (), "not-healthy": ()}
    assert steps_of(report) == cause.steps


@pytest.mark.parametrize("down", [(3,), (2, 3)])
@pytest.mark.parametrize("fault", [{}, {"stage": "lost", "data": "none"}])
def test_loss_does_not_change_the_fix_for_a_member_that_is_down(observation, down, fault):
    def report(loss):
        faults = failing("12 13 21 23 31 32", links.OPEN, PORTS, loss=loss)
        faults |= {
            key: {"outcome": links.REFUSED, "loss": loss} for key in faults if key[1] in down
        }
        found = with_status(seen(observation, faults), 1, healthy=len(down) == 1)
        for seq in down:
            own = readings(seq, faults, serving=())
            found = with_facts(found, seq, readings=own, unit="inactive", **fault)
            found = with_status(found, seq, error="connection refused", reached=False)
        return analyze(found)

    assert report(0.2).findings[0].key == "packet-loss"
    assert steps_of(report(0.2)) == steps_of(report(0))


def test_preview_does_not_call_loss_drift(observation, previous):
    report = analyze(seen(observation, failing("13 32", links.OPEN, loss=0.4)))
    (plan,) = stack_plan_of(previous, RESTARTED).clusters
    assert "is in trouble" in next(drift_warnings.warnings(report, plan)).text


def test_loss_keeps_no_member_from_its_restart():
    assert not reconnect.objection("etcd-1", [link(2, loss=0.4), link(3)], 3, is_recovery=False)


def test_a_closed_port_is_opened_only_for_members(observation):
    (finding,) = analyze(
        seen(observation, failing("13", links.REJECTED, source="10.9.0.1"))
    ).findings
    assert "for the other members, such as 10.9.0.1 (`etcd-cluster preflight`" in finding.message


def test_closed_client_port_costs_no_voter(observation):
    report = analyze(seen(observation, failing("13", links.REJECTED, [CLIENT])))
    assert "open port 2379 on etcd-3" in report.findings[0].message
    assert report.fault_tolerance == 1


@pytest.mark.parametrize(
    ("faults", "third"),
    [
        pytest.param({}, {}, id="healthy"),
        pytest.param(failing("13 23", links.REFUSED, PORTS), {"serving": ()}, id="stopped"),
        pytest.param(failing("13", links.TLS_FAILED), {"serving": ()}, id="starting"),
        pytest.param(CUT, {"host": "", "links": ()}, id="dead"),
        pytest.param(failing("13", links.UNRESOLVED, PORTS), {"host": ""}, id="deleted"),
        pytest.param(failing("13", links.DROPPED, PORTS), {"host": "new"}, id="moving"),
        pytest.param(failing("13", links.REFUSED), {"ports": (2480, CLIENT)}, id="new port"),
        pytest.param({}, {"addresses": ("192.168.0.3",)}, id="inside a NAT"),
    ],
)
def test_nothing_else_is_called_a_fault_of_the_network(observation, faults, third):
    report = analyze(seen(observation, faults, **third))
    assert (report.findings, report.fault_tolerance) == ((), 1)


def test_modified_certificate_is_not_reported_twice(observation):
    found = readings(3, failing("31", links.TLS_FAILED))
    report = analyze(with_facts(seen(observation, {}), 3, readings=found, ca="other"))
    assert [each.key for each in report.findings] == ["ca"]


def test_calls_to_the_former_address_of_a_moving_member_show_no_fault(observation):
    unanswered = seen(observation, failing("13 23", links.NO_ROUTE, PORTS))
    for host, is_fault in (("m3", True), ("new", False)):
        url = f"https://{host}:{PEER}"
        report = analyze(during(unanswered, Operation.MOVE, 3, is_changing=True, peer_url=url))
        assert ("peer-unreachable" in [each.key for each in report.findings]) == is_fault


@pytest.mark.parametrize(("lacks", "words"), [(False, "cannot reach"), (True, "no interface")])
def test_cut_comes_before_its_symptom(observation, lacks, words):
    cut = seen(observation, CUT, is_isolated=True, lacks_address=lacks)
    cause, symptom = analyze(with_status(cut, 3, healthy=False)).findings
    assert cause.problem.startswith("etcd-3 is cut off from its peers: ")
    assert words in cause.problem
    assert symptom.key == "not-healthy"


@pytest.mark.parametrize(
    ("faults", "own", "words", "is_note"),
    [
        (CUT, {"is_isolated": True}, "cut off from its peers, or their machines are down", False),
        (failing("31", links.DROPPED, PORTS), {}, "this machine cannot reach etcd-1", True),
        (failing("31", links.DROPPED, PORTS), {"connected": ("etcd-1",)}, "new connect", False),
        (failing("31", links.REFUSED), {}, "on port 2380", False),
        (failing("31", links.REJECTED), {"is_preflight": True}, "rejected by a firewall", True),
    ],
)
def test_node_alone_says_no_more_than_it_knows(faults, own, words, is_note):
    (cause,) = diagnose({"etcd-3": readings(3, faults, **own)})
    assert (words in cause.problem, cause.is_note) == (True, is_note)


def test_preview_predicts_the_refused_restart(observation, predict):
    assert predict(seen(observation, {}), RESTARTED) == []
    (reason,) = predict(seen(observation, failing("21 31", links.REJECTED)), RESTARTED)
    assert "open port 2380 on etcd-1" in reason


@pytest.mark.parametrize(
    ("outcomes", "is_recovery", "restarts"),
    [
        ((links.OPEN, links.DROPPED), False, False),
        ((links.OPEN, links.DROPPED), True, True),
        ((links.REJECTED, links.DROPPED), True, False),
        ((links.OPEN, links.REFUSED), False, True),
        ((links.REFUSED, links.REFUSED), False, False),
        ((links.TLS_FAILED, links.TLS_FAILED), False, True),
    ],
)
def test_restart_needs_all_links_and_a_recovery_a_quorum(outcomes, is_recovery, restarts):
    found = [link(seq, outcome=each) for seq, each in enumerate(outcomes, 2)]
    assert (not reconnect.objection("etcd-1", found, 3, is_recovery=is_recovery)) is restarts


def test_large_packets_to_a_port_without_a_listener_stop_no_restart():
    found = [link(2), link(3, outcome=links.REFUSED, loses_large_packets=True)]
    assert not reconnect.objection("etcd-1", found, 3, is_recovery=False)


@pytest.mark.parametrize(("done", "is_refused"), [((1,), True), ((1, 2), False)])
def test_preview_predicts_no_refusal_of_a_restart_that_is_over(
    observation, previous, monkeypatch, done, is_refused
):
    faults = failing("13 23", links.REJECTED)
    observation = seen(observation, faults)
    for seq in done:
        settings = render.etcd_config(RESTARTED, RESTARTED.instances[seq - 1])
        observation = with_facts(
            observation, seq, settings=settings, readings=readings(seq, faults)
        )
    monkeypatch.setattr(reporter, "display", display := Mock())
    reporter.Reporter(EngineRun()).show_drift(
        stack_plan_of(previous, RESTARTED), [analyze(observation)]
    )
    warnings = str(display.show.call_args_list)
    assert "cannot reach etcd-3 on port 2380" in warnings
    assert ("would refuse" in warnings) is is_refused
