"""The status holds the Patronis that run on the servers in `hosts` against their keys."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import DEFRAG
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.diagnosis.rejections import LOGIN, Rejection
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.status.analysis import analyze
from etcd_component.status.clients import with_clients
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.output import formats
from etcd_component.status.postgres import with_postgres
from etcd_component.status.triage.fix import steps_of
from tests.unit.status.client_servers import (
    ADDRESS,
    FILE,
    PREFIX,
    REFUSED,
    server,
    with_hosted_client,
)
from tests.unit.status.observations import plain_certificates, with_facts, with_nospace

__all__ = ["plain_certificates"]

LEADER = Server("db-0", is_primary=True, lease_age=4, position=5)
OWN = Server("db-1", hosts=(ADDRESS,), position=5)
WITHOUT = Scope(PREFIX, name="main", servers=(LEADER,), leader="db-0", system_id="7")
WITH = replace(WITHOUT, servers=(LEADER, OWN))
GONE = replace(WITHOUT, servers=(), leader="")
WRONG_LOGIN = server("password", outdated=(FILE,), login=REFUSED)


@pytest.fixture
def seen(well):
    rights = frozenset({RangePermission("readwrite", PREFIX, "/pg/main0")})
    access = UsersAndRoles({"pg": frozenset({"pg"})}, {"pg": rights})
    return with_hosted_client(replace(well, cluster=replace(well.cluster, access=access)))


def report(seen, answer, *scopes, **fields):
    seen = replace(seen, servers={"pg": {ADDRESS: answer}})
    reading = ScopesReading(scopes, **fields)
    return with_clients(with_postgres(analyze(seen), seen, reading, "prod"), seen, reading, "prod")


def words(report):
    print(printed := formats.as_text([report], width=100, colour=False))
    return " ".join(printed.split())


def keys(report):
    return [each.key for each in report.postgres.findings if not each.note]


@pytest.mark.parametrize("scopes", [(WITHOUT,), ()])
def test_a_running_patroni_without_a_member_key_fails_the_status(seen, scopes):
    result = report(seen, server(), *scopes)
    assert (keys(result), result.exit_status()) == (["patroni-no-key"], 1)
    assert "PostgreSQL: needs attention" in words(result)
    assert f"Patroni runs on {ADDRESS}, but has no member key (db-1)" in words(result)
    assert "`etcd-cluster help under-patroni/silent-members`" in result.postgres.fix[-1].words


@pytest.mark.parametrize(
    ("answer", "scopes", "reading"),
    [
        (server(), (WITH,), {}),
        (server(is_running=False), (WITHOUT,), {}),
        (server(is_foreign=True), (WITHOUT,), {}),
        (server(role="replica"), (WITHOUT,), {}),
        (server(role="leader"), (), {}),
        (server(name="renamed in its file"), (WITH,), {}),
        (server(), (WITHOUT,), {"is_stale": True}),
        (server(), (), {"error": "timeout"}),
        (server(), (), {"skipped": ("/pg/",)}),
    ],
)
def test_no_key_is_missed_without_proof(seen, answer, scopes, reading):
    assert "patroni-no-key" not in keys(report(seen, answer, *scopes, **reading))


def test_the_key_of_one_patroni_does_not_count_for_another_on_its_server(seen):
    both = replace(server(), programs=(*server().programs, *server(name="db-2").programs))
    assert keys(report(seen, both, WITH)) == ["patroni-no-key"]


@pytest.mark.parametrize("is_running", [False, True])
def test_a_scope_whose_patroni_runs_is_not_taken_for_retired(seen, is_running):
    result = report(seen, server(is_running=is_running), GONE)
    assert keys(result) == ["scope-no-members"]
    assert (f"although Patroni runs on {ADDRESS}" in words(result)) is is_running
    assert ("etcdctl del" in words(result)) is not is_running


def test_under_nospace_a_missing_key_waits_for_the_cure(seen):
    result = report(with_nospace(seen), server(), WITHOUT)
    assert "patroni-no-key" in keys(result)
    assert (steps_of(result), result.postgres.fix) == ((DEFRAG,), ())


def test_under_nospace_a_failed_login_is_corrected_before_the_defragmentation(seen):
    update, confirm, defrag = steps_of(report(with_nospace(seen), WRONG_LOGIN, WITH))
    assert (update.line, defrag) == ("pulumi up --stack prod", DEFRAG)
    assert "until none says that Patroni's login fails" in confirm.words


def test_a_login_that_only_etcds_log_shows_comes_first_too_and_only_once(seen):
    seen = with_facts(seen, 2, rejections=(Rejection(LOGIN, "pg", age=1),))
    seen = replace(seen, cluster=replace(seen.cluster, hosted=()))
    result = report(with_nospace(seen), server(), WITH)
    write, *_, defrag = steps_of(result)
    assert (write.line.split()[1], defrag) == ("client", DEFRAG)
    assert words(result).count("etcd-cluster client") == 1


def test_a_login_holds_up_no_other_fix_and_none_if_patroni_is_stopped(seen):
    stopped = server("password", outdated=(FILE,), login=REFUSED, is_running=False)
    assert steps_of(report(with_nospace(seen), stopped, WITHOUT)) == (DEFRAG,)
    assert steps_of(report(seen, WRONG_LOGIN, WITH)) == ()
