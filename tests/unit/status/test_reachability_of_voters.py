"""The status names the serving voters, or the proxies, that the server of a client cannot reach."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Action
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import DeliveryReport, Probe, ProbeFailure
from etcd_component.status import survey
from etcd_component.status.analysis import analyze
from etcd_component.status.clients import with_clients
from etcd_component.status.collect import servers
from etcd_component.status.output import formats
from tests.unit.status.client_servers import (
    ADDRESS,
    MAIN,
    PATRONI,
    REFUSED,
    found,
    hosted,
    report,
    server,
    with_hosted_client,
)
from tests.unit.status.observations import (
    NO_LEADER,
    listed_member,
    members,
    off,
    plain_certificates,
    three,
    with_members,
    with_status,
)

__all__ = ["plain_certificates"]

TIMEOUT, TLS = "no connection within 2 s", "it refuses this side's certificate"


def endpoint(seen, seq):
    return seen.cluster.members[seq - 1].client_url.removeprefix("https://")


def with_second_as_learner():
    seen = with_status(three(learner=True), 2, is_learner=True)
    listed = (listed_member(each, is_learner=each.learner) for each in seen.cluster.members)
    return with_members(seen, *listed)


def probed(seen, closed=(), refusing=(), **fields):
    """Return the answer of a server that reaches all members except those with these numbers."""
    failures = (
        *(ProbeFailure(endpoint(seen, seq), TIMEOUT) for seq in closed),
        *(ProbeFailure(endpoint(seen, seq), TLS, is_connected=True) for seq in refusing),
    )
    others = {*range(1, len(seen.cluster.members) + 1)} - {*closed, *refusing}
    probe = Probe(tuple(endpoint(seen, seq) for seq in others), failures, PATRONI.member_key)
    return replace(server(login=() if others else REFUSED, **fields), probes=(probe,))


@pytest.mark.parametrize(
    ("size", "down", "closed", "keys"),
    [
        (3, (), (2, 3), "server-unreachable"),
        (3, (), (3,), "-server-unreachable"),
        (3, (), (), ""),
        (3, (), (1, 2, 3), "server-cut-off"),
        (5, (), (3, 4, 5), "-server-unreachable"),
        (5, (), (2, 3, 4, 5), "server-unreachable"),
        (1, (), (), ""),
        (1, (), (1,), "server-cut-off"),
        (2, (), (), ""),
        (2, (), (2,), "server-unreachable"),
        (3, (3,), (3,), ""),
        (3, (3,), (2, 3), "server-unreachable"),
        (3, (1, 2, 3), (1, 2, 3), ""),
    ],
)
def test_closed_ports_fail_the_flag_below_two_voters_and_always_at_none(size, down, closed, keys):
    seen = with_hosted_client(off(members(size), *down))
    result = report(seen, probed(seen, closed))
    is_problem = keys.startswith("server")
    assert found(result) == keys
    assert result.clients.needs_attention is is_problem
    assert result.clients.rows[0].is_healthy is not is_problem
    assert result.exit_status() == max(analyze(seen).exit, keys == "server-cut-off")
    assert result.exit_status(fail_on_clients=True) == max(analyze(seen).exit, is_problem)


def test_a_stopped_patroni_that_reaches_no_voter_fails_only_the_flag():
    seen = with_hosted_client(members(3))
    result = report(seen, probed(seen, (1, 2, 3), is_running=False))
    assert "server-cut-off" in found(result)
    assert (result.exit_status(), result.exit_status(fail_on_clients=True)) == (0, 1)


@pytest.mark.parametrize(
    ("closed", "names", "consequence"),
    [
        ((3,), "etcd-3", "but reaches etcd-1 and etcd-2; unless that is on purpose, open {3}"),
        ((2, 3), "etcd-2 and etcd-3", "so it loses etcd if etcd-1 stops; open {2} and {3}"),
        (
            (1, 2, 3),
            "etcd-1, etcd-2 and etcd-3",
            "so it is cut off from etcd; open {1}, {2} and {3}",
        ),
    ],
)
def test_the_words_name_the_voters_and_the_ports_to_open(well, closed, names, consequence):
    (finding,) = report(with_hosted_client(well), probed(well, closed)).clients.findings
    consequence = consequence.format("", *(endpoint(well, seq) for seq in (1, 2, 3)))
    assert finding.message == (
        f"{ADDRESS} cannot reach {names} ({TIMEOUT}), {consequence} for {ADDRESS} in each firewall"
        " between them"
    )
    assert [step.action for step in finding.steps] == [Action.OPEN_PORT]


def test_a_voter_that_is_down_is_not_named_beside_a_closed_one(well):
    (finding,) = report(with_hosted_client(off(well, 3)), probed(well, (2, 3))).clients.findings
    assert "etcd-2" in finding.message
    assert "etcd-3" not in finding.message
    assert endpoint(well, 3) not in finding.message


def test_a_voter_without_a_leader_is_neither_blamed_nor_counted(well):
    seen = with_hosted_client(with_status(well, 3, **NO_LEADER))
    assert found(report(seen, probed(seen, (3,)))) == ""
    assert found(report(seen, probed(seen, (2,)))) == "server-unreachable"


def test_a_learner_is_neither_blamed_nor_counted():
    seen = with_hosted_client(with_second_as_learner())
    assert found(report(seen, probed(seen, (2,)))) == ""
    assert found(report(seen, probed(seen, (3,)))) == "server-unreachable"


def test_a_refused_certificate_is_a_failed_login_and_no_closed_port(well):
    seen = with_hosted_client(well)
    assert found(report(seen, probed(seen, refusing=(1, 2, 3)))) == "server-login"
    assert found(report(seen, probed(seen, closed=(3,), refusing=(1, 2)))) == "server-login"


def test_a_name_that_does_not_resolve_is_no_closed_port(well):
    failure = ProbeFailure("proxy:23790", "proxy cannot be resolved", is_unresolved=True)
    answer = replace(server(login=REFUSED), probes=(Probe((), (failure,), uses_proxies=True),))
    (finding,) = report(with_hosted_client(well), answer).clients.findings
    assert finding.remedy == "make proxy resolvable on 10.10.20.10"


def test_an_open_port_at_which_tls_fails_is_not_to_be_opened(well):
    (finding,) = report(with_hosted_client(well), probed(well, refusing=(2, 3))).clients.findings
    assert (finding.key, finding.note, finding.steps) == ("server-unreachable", False, ())
    assert TLS in finding.problem
    assert "firewall" not in finding.message


def test_a_closed_port_does_not_hide_a_wrong_password(well):
    answer = replace(server(login=REFUSED), probes=probed(well, (3,)).probes)
    assert found(report(with_hosted_client(well), answer)) == "server-login -server-unreachable"


@pytest.mark.parametrize(
    ("reached", "closed", "keys"),
    [
        ("a", "", ""),
        ("", "a", "server-cut-off"),
        ("a", "b", "server-unreachable"),
        ("ab", "c", "-server-unreachable"),
    ],
)
def test_with_proxies_only_the_proxies_count(well, reached, closed, keys):
    failures = tuple(ProbeFailure(f"{host}:23790", TIMEOUT) for host in closed)
    probe = Probe(tuple(f"{host}:23790" for host in reached), failures, uses_proxies=True)
    answer = replace(server(login=() if reached else REFUSED), probes=(probe,))
    result = report(with_hosted_client(well), answer)
    assert found(result) == keys
    for finding in result.clients.findings:
        assert f"cannot reach the proxy {closed}:23790" in finding.problem
        assert f"make sure that the proxy runs, and open {closed}:23790 for" in finding.remedy
    assert found(report(with_hosted_client(off(well, 1, 2, 3)), answer)) == ""


@pytest.mark.parametrize(("count", "keys"), [(1, "server-unreachable"), (2, "-server-unreachable")])
def test_use_proxies_with_members_names_the_hidden_voters_and_no_proxy(well, count, keys):
    answer = probed(well, ())
    former = (ProbeFailure("10.10.10.99:2379", TIMEOUT),)
    probe = Probe(answer.probes[0].reached[:count], former, uses_proxies=True)
    result = report(with_hosted_client(well), replace(answer, probes=(probe,)))
    assert found(result) == keys
    (finding,) = result.clients.findings
    assert "etcd-3 (hidden by `use_proxies`)" in finding.problem
    assert "delete any `use_proxies`" in finding.remedy


def test_the_programs_and_clients_of_one_server_share_the_words(well):
    answer = probed(well, (2, 3))
    answer = replace(answer, probes=(*answer.probes, replace(answer.probes[0], member="other")))
    seen = replace(
        well,
        cluster=replace(well.cluster, hosted=(hosted("pg"), hosted("vip"))),
        servers={"pg": {ADDRESS: answer}, "vip": {ADDRESS: answer}},
    )
    result = with_clients(analyze(seen), seen, ScopesReading((MAIN,)), "prod")
    assert found(result) == "server-unreachable server-unreachable"
    assert formats.as_text([result], width=300, colour=False).count("cannot reach") == 1


def test_the_json_lists_the_endpoints_and_is_null_if_none_was_tried(well):
    def unreachable(seen, answer):
        document = formats.as_json("prod", [report(with_hosted_client(seen), answer)])
        return document["clusters"][0]["clients"]["servers"][0]["unreachable"]

    assert unreachable(well, probed(well)) == []
    assert unreachable(off(well, 2), probed(well, (2, 3))) == [endpoint(well, 3)]
    assert unreachable(well, DeliveryReport("pg", "timed out", has_answered=False)) is None


def test_the_servers_try_all_members_but_learners_and_nothing_without_etcd(monkeypatch):
    def tried(seen):
        requests = []
        monkeypatch.setattr(
            servers, "visit", lambda _, sent: requests.extend(sent) or [DeliveryReport("pg")]
        )
        survey.visit_servers(with_hosted_client(seen).cluster, seen.members)
        return requests[0].probed_endpoints

    seen = with_second_as_learner()
    assert tried(seen) == tried(off(seen, 3)) == (endpoint(seen, 1), endpoint(seen, 3))
    assert tried(off(seen, 1, 2, 3)) == ()
