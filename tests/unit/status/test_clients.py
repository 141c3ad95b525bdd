"""The status compares what the servers of clients read with the stack."""

import json
from dataclasses import replace
from unittest.mock import Mock

import pytest

from etcd_component.cli.commands import status as command
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.diagnosis.rejections import LOGIN, Rejection
from etcd_component.shared.patroni.scope import ScopesReading, Server
from etcd_component.shared.protocol.delivery import (
    DeliveryReport,
)
from etcd_component.shared.values.times import DAY
from etcd_component.state.records.credential_rotation import CredentialRotation, CredentialRotations
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import servers
from etcd_component.status.output import formats
from etcd_component.status.postgres import with_postgres
from tests.support.clusters.status_json import violations
from tests.unit.status.client_servers import (
    ADDRESS,
    FILE,
    GOOD,
    MAIN,
    PREFIX,
    REFUSED,
    found,
    hosted,
    report,
    server,
    with_hosted_client,
)
from tests.unit.status.observations import off, plain_certificates, with_facts

__all__ = ["plain_certificates"]


@pytest.fixture
def seen(well):
    return with_hosted_client(well)


@pytest.mark.parametrize(
    ("answer", "keys"),
    [
        (server(), ""),
        (DeliveryReport("pg", "timed out", has_answered=False), "server-no-answer"),
        (server(outdated=(FILE,)), "server-files"),
        (server("endpoints", outdated=(FILE,)), "server-files"),
        (server("password", outdated=(FILE,), login=REFUSED), "server-login server-files"),
        (server(outdated=(FILE,), needs_restart=True), "server-files"),
        (server("certificate", needs_restart=True), "server-restart"),
        (
            server("password", overrides=("PATRONI_ETCD3_PASSWORD",), problem="delete it"),
            "server-settings",
        ),
        (server("endpoints", problem="name its file in `config`"), "server-settings"),
        (server(problem="name its file in `config`"), "-server-note"),
        (server(login=REFUSED), "server-login"),
        (server(has_loaded_login=False, reload_is_due=True), "server-reload"),
        (server(has_loaded_login=False), "-server-changed"),
        (server(has_loaded_login=False, is_running=False), "server-unlisted"),
        (server(has_loaded_login=False, login=REFUSED), "server-login"),
        (server(has_loaded_login=False, outdated=(FILE,)), "server-files"),
    ],
)
def test_without_its_flag_only_a_failed_login_of_a_server_counts(seen, answer, keys):
    result = report(seen, answer)
    assert found(result) == keys
    assert result.clients.needs_attention is keys.startswith("server")
    assert replace(result, clients=None) == analyze(seen)
    assert result.exit_status(fail_on_postgres=True) == ("server-login" in keys)
    assert result.exit_status(fail_on_clients=True) == keys.startswith("server")


def test_a_failed_login_counts_only_for_a_running_patroni(seen):
    stopped = server(login=REFUSED, is_running=False, name="db-2")
    beside_running = replace(stopped, programs=(*server().programs, *stopped.programs))
    other_kind = replace(seen, cluster=replace(seen.cluster, patroni_clients={}))
    for result in (report(seen, beside_running), report(other_kind, server(login=REFUSED))):
        assert found(result) == "server-login"
        assert (result.exit_status(), result.exit_status(fail_on_clients=True)) == (0, 1)


@pytest.mark.parametrize("flag", [False, True])
def test_the_json_has_the_exit_status_of_the_command(seen, monkeypatch, capsys, flag):
    reports = [report(seen, server()), report(seen, server(outdated=(FILE,)))]
    monkeypatch.setattr(command, "status", lambda *_, **__: reports)
    status = command.run("prod", print_json=True, no_ssh=False, fail_on_clients=flag)
    document = json.loads(capsys.readouterr().out)
    assert status == document["exit"] == flag
    assert [each["exit"] for each in document["clusters"]] == [0, flag]


def test_a_lost_quorum_keeps_its_exit_status(seen):
    result = report(off(seen, 1, 2, 3), server(outdated=(FILE,)))
    assert result.exit_status(fail_on_clients=True) == 2


def test_a_rejected_patroni_counts_without_hosts(seen):
    seen = replace(seen, cluster=replace(seen.cluster, hosted=()))
    for rejections in ((), (Rejection(kind=LOGIN, client="pg", detail="", age=1),)):
        seen = with_facts(seen, 1, rejections=rejections)
        result = with_postgres(analyze(seen), seen, ScopesReading(), "prod")
        assert result.exit_status() == bool(rejections)


@pytest.mark.parametrize("is_refused", [False, True])
def test_a_copy_counts_if_etcd_refuses_its_certificate(well, is_refused):
    files = Mock(end=0, is_stranded=False, endpoints=(), has_refused_certificate=is_refused)
    seen = replace(well, cluster=replace(well.cluster, outdated_files={"pg": files}))
    assert report(seen, None).exit_status(fail_on_clients=True) == is_refused


def test_a_certificate_is_reported_from_30_days_before_its_end(seen):
    begin = GOOD.end - 30 * DAY
    assert found(report(replace(seen, time=begin - 1), server())) == ""
    assert found(report(replace(seen, time=begin), server())) == "server-expiring"


def test_a_certificate_that_is_due_needs_only_an_update(seen):
    (finding,) = report(replace(seen, time=GOOD.end - DAY), server()).clients.findings
    assert finding.remedy.startswith("run `pulumi up")


def test_a_live_member_outside_hosts_is_named(seen):
    scope = replace(MAIN, servers=(*MAIN.servers, Server("db-2")))
    assert found(report(seen, server(), scope)) == "server-unlisted"
    assert found(report(seen, server(), scope, is_stale=True)) == ""


def test_without_etcd_files_are_compared_and_no_server_is_blamed_for_its_login(seen):
    answer = server("CA", outdated=(FILE,), login=REFUSED)
    assert found(report(off(seen, 1, 2, 3), answer, error="no voter")) == "server-files"


def test_a_rotation_explains_the_former_login_and_shows_without_ssh(seen):
    rotations = CredentialRotations(
        (CredentialRotation("pg", "patroni", PREFIX, Hold(("pg",)), ("pg",)),)
    )
    seen = replace(seen, cluster=replace(seen.cluster, rotations=rotations))
    for answer in (None, server("user", "password", outdated=(FILE,))):
        assert found(report(seen, answer)) == "handover-unfinished"
        assert report(seen, answer).exit_status(fail_on_clients=True) == 1
    assert "server-files" in found(report(seen, server("password", "CA", outdated=(FILE,))))


@pytest.mark.parametrize("ending", [Hold(), Hold(("pg",)), Hold(serials=("a1",))])
@pytest.mark.parametrize("answer", [None, DeliveryReport("pg", "timed out", has_answered=False)])
def test_only_access_that_was_to_end_counts_without_a_flag(seen, ending, answer):
    rotation = CredentialRotation("pg", "patroni", PREFIX, Hold(("pg",)) | ending, ("pg",))
    fields = {"rotations": CredentialRotations((rotation,)), "ending_access": {"pg": ending}}
    result = report(replace(seen, cluster=replace(seen.cluster, **fields)), answer)
    assert found(result).endswith("handover-unfinished")
    document = formats.as_json("prod", [result])
    assert result.exit_status() == document["exit"] == bool(ending)
    assert violations(document) == []
    offers_acceptance = "etcd_accept_demotion" in result.clients.findings[-1].message
    assert offers_acceptance is bool(ending and answer)


def test_nothing_unseen_is_called_healthy(well, seen):
    assert report(well, None).clients is None
    text = formats.as_text([report(seen, None)], width=100, colour=False)
    assert "Clients: no server was inspected" in text


def test_the_json_fits_its_schema(seen):
    document = formats.as_json("prod", [report(seen, server("CA", outdated=(FILE,)))])
    assert document["clusters"][0]["clients"]["findings"]
    assert violations(document) == []


def test_a_rejected_login_is_cured_by_an_update(seen):
    seen = with_facts(seen, 1, rejections=(Rejection(kind=LOGIN, client="pg", detail="", age=1),))
    result = with_postgres(analyze(seen), seen, ScopesReading(), "prod")
    assert result.postgres.fix[0].line == "pulumi up --stack prod"


def test_a_server_gets_one_login_for_all_its_clients(monkeypatch):
    visits = []

    def visit(login, requests):
        visits.append(login.host)
        return [DeliveryReport(each.client) for each in requests]

    monkeypatch.setattr(servers, "visit", visit)
    assert servers.observe(map(hosted, "ab")) == {
        name: {ADDRESS: DeliveryReport(name)} for name in "ab"
    }
    assert visits == [ADDRESS]


def test_a_server_that_waits_for_its_new_login_does_not_differ(seen):
    rotations = CredentialRotations(
        (CredentialRotation("pg", "patroni", PREFIX, Hold(("pg",)), ("pg",)),)
    )
    rotating = replace(seen, cluster=replace(seen.cluster, rotations=rotations))
    for observed, cell in (seen, "differ"), (rotating, "new login pending"):
        result = report(observed, server("password", outdated=(FILE,)))
        assert f"running  {cell}  " in formats.as_text([result], width=100, colour=False)
