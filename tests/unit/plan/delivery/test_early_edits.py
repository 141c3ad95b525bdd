"""The review of a cluster whose clients have `hosts`: what it refuses, lifts and says."""

import re
import subprocess
import sys
from dataclasses import replace

import pytest

from etcd_component.advice.clients import TABLE
from etcd_component.advice.database_servers import AFTER_LEADER
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model import Permission, Restore, User
from etcd_component.observe.clients import client_servers
from etcd_component.plan.delivery import early_edits, invalidations
from etcd_component.plan.patroni import known_members
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.patroni.update_work import find_awaited
from etcd_component.preview.changes import deliveries, summary
from etcd_component.preview.changes.clients import announce_connection_resets, notices
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import LOOK, PASSWORD, USER
from etcd_component.ssh.diagnosis.failures import Kind, failure
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_all
from tests.unit.helpers.pki.external_cas import EXPIRED, OTHER, RENEWED, VALID
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.demotions import (
    CERTAIN,
    HARMLESS,
    PG,
    POSSIBLE,
    planned,
    problems,
    said,
    scope,
    used,
    verdict,
)
from tests.unit.helpers.source_code import PACKAGE
from tests.unit.plan.delivery.client_reports import (
    DOWN,
    FIRST,
    GOOD,
    HOSTED,
    SECOND,
    SERVERS,
    running,
    served,
)
from tests.unit.plan.delivery.reviews import (
    BEHIND,
    BOTH,
    BUNDLE,
    COPIED,
    READY,
    REMOVED,
    SIGNED,
    edited,
    hosted,
    proven,
    refusal,
    refusals,
    review,
    rotation,
)

STEPS = pytest.mark.parametrize(("before", "after"), [(BOTH, SIGNED), (SIGNED, REMOVED)])
HAND_WORK = "cluster client|copy|systemctl reload|awk|openssl|runuser|give them|second client"


def advice(stack):
    return "\n".join([said(stack), *(n.text for n in notices(*stack.clusters, is_preview=True))])


@STEPS
def test_verified_servers_need_no_reset_and_no_check(before, after):
    stack = rotation(before, after)
    assert not refusal(stack)
    assert not advice(stack)
    assert proven(stack) == {"/pg/main/"}
    assert not announce_connection_resets(
        *stack.clusters, stack.observed.patroni["etcd"], proven(stack)
    )


@STEPS
@pytest.mark.parametrize("second", [DOWN, running(settings=BEHIND)])
@pytest.mark.parametrize("paused", [False, True])
def test_the_next_step_waits_for_each_server(before, after, second, paused):
    stack = rotation(before, after, served(paused=paused), second=second)
    assert "pause" not in refusal(stack)
    assert Code("client-servers-not-ready") in refusals(stack)
    text = refusal(stack)
    assert SECOND in text
    assert FIRST not in text
    assert "take back this edit and run `pulumi up`" in text
    assert not refusal(rotation(before, before, second=second))


@STEPS
def test_an_acceptance_or_a_half_done_step_only_warns(before, after):
    for stack in (
        rotation(before, {**after, "accept_demotion": ("main",)}, second=DOWN),
        rotation(before, after, second=DOWN, has_begun=True),
    ):
        assert not refusal(stack)
        (warning,) = early_edits.warnings(stack)
        assert warning == Code("client-servers-left-behind")
        assert SECOND in warning.remedy
        assert not proven(stack)


def test_an_outside_ca_signs_only_once_the_servers_trust_it():
    before = {**VALID, "ca_trusted": (1, "external"), "ca_signing": 1}
    second = running(settings=replace(READY, ca=BUNDLE + VALID["ca_cert"]))
    text = refusal(review(hosted(**before | {"ca_signing": "external"}), second=second, **before))
    assert f"{FIRST} lacks the new CA" in text
    assert SECOND not in text


def test_files_prove_nothing_about_cipher_suites():
    assert not proven(rotation(SIGNED, {**REMOVED, "options": {"tls-min-version": "TLS1.3"}}))


def test_a_scope_without_hosts_keeps_its_guard():
    stack = rotation(SIGNED, REMOVED, served(), scope("other"), others=(COPIED,))
    assert not refusal(stack)
    assert proven(stack) == {"/pg/main/"}
    (warning,) = problems(stack)
    assert warning == Code("demotion-possible")
    assert warning == Code("scopes-at-risk", names="other")
    assert "itself delivers the files of pg." in advice(stack)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({}, {}),
        ({}, BOTH),
        ({}, {"cert_generation": 2}),
        (VALID, RENEWED),
        (EXPIRED, OTHER),
        (SIGNED, {**SIGNED, "restore": Restore(1, file="/old.db")}),
    ],
)
def test_a_recovery_or_an_edit_that_ends_nothing_looks_at_no_server(before, after):
    stack = review(hosted(**after), **before)
    assert not stack.observed.servers
    assert not re.search(HAND_WORK, advice(stack))


def test_the_end_of_a_ca_beside_a_restore_is_checked_on_the_servers():
    assert review(hosted(**REMOVED, restore=Restore(1, file="/old.db")), **SIGNED).observed.servers


def test_a_serial_number_in_use_is_not_revoked():
    after = hosted(revoked=(f"{BEHIND.serial:x}",))
    assert SECOND in refusal(review(after, second=running(settings=BEHIND)))
    assert SECOND in refusal(review(after, second=DOWN))
    assert SECOND in refusal(review(after, served(paused=True), second=DOWN))
    assert not refusal(review(after))


def test_a_hold_does_not_protect_a_certificate_without_a_successor():
    pki = review(hosted()).clusters[0].previous.pki
    (pem,) = (each.pem for name, each in pki.certificates.items() if name.endswith(":pg"))
    second = running(settings=replace(GOOD, certificate=pem))
    stack = review(hosted(revoked=(pki.issued_to("pg").current,)), second=second)
    assert "raise the cert_generation of pg" in refusal(stack)


def test_a_server_that_is_down_does_not_keep_another_client():
    assert not refusal(review(hosted(), second=DOWN, clients=(HOSTED, COPIED)))


@pytest.mark.parametrize(
    "edit", [{"password_generation": 2}, {"name": "pg2"}, {"cert_generation": 2, "revoked": (1,)}]
)
def test_a_rotation_lifts_the_refusal(edit):
    for before in (HOSTED, PG):
        stack = review(edited(**edit), clients=(before,))
        assert verdict(stack) == HARMLESS
        assert not re.search(HAND_WORK, advice(stack))
        assert not stack.observed.servers
        assert not stack.clusters[0].trust_change.at_install
        assert "`hosts`" in refusal(review(edited(**edit, delivery=None), clients=(before,)))


@pytest.mark.parametrize("name", ["pg", "pg2"])
@pytest.mark.parametrize("permission", [COPIED.permission, Permission("read", "prefix", "/pg/")])
def test_a_rotation_does_not_excuse_lost_rights(name, permission):
    stack = review(edited(name=name, permission=permission, password_generation=2))
    assert verdict(stack) == CERTAIN
    assert not re.search(HAND_WORK, said(stack))


def test_a_second_user_does_not_excuse_the_removal_of_the_delivered_one():
    spare = replace(PG, name="spare")
    assert verdict(review(used(clients=(spare,)), clients=(HOSTED, spare))) == CERTAIN
    assert verdict(review(hosted(), clients=(HOSTED, spare))) == HARMLESS


def test_a_verified_scope_does_not_log_in_as_root():
    after = hosted(root_password=None, root_password_generation=2)
    assert not said(review(after))
    assert "etcd-cluster status" in said(review(after, second=DOWN))


def test_a_login_that_a_running_patroni_is_seen_to_use_does_not_end():
    def using(user, **fields):
        return running(settings=replace(GOOD, user=user, differs=(USER, PASSWORD)), **fields)

    former = User("former", ("pg",))
    for user, after in (
        ("root", hosted(users=(former,), root_password=None, root_password_generation=2)),
        ("former", hosted(users=(replace(former, password_generation=2),))),
        ("former", hosted()),
    ):
        stack = review(after, second=using(user), users=(former,))
        assert verdict(stack) == CERTAIN
        assert Code("login-in-use-ends", server=SECOND, user=user) in problems(stack)
        assert "until it names no server" in said(stack)
        assert refusal(review(after, served(paused=True), second=using(user), users=(former,)))
        for second in (using("another"), using(user, is_running=False)):
            other = review(after, second=second, users=(former,))
            assert Code("login-in-use-ends") not in problems(other)
            assert verdict(other) == (POSSIBLE if user == "root" else CERTAIN)


@pytest.mark.parametrize("second", [DOWN, running(has_loaded_login=False)])
def test_a_former_user_stays_until_each_server_is_verified_to_do_without_it(second):
    users = (User("former", ("pg",)),)
    stack = review(hosted(), second=second, users=users)
    (found,) = refusals(stack)
    assert found == Code("demotion-not-ruled-out")
    assert found == Code("login-may-end", users="former")
    text = str(found)
    assert SECOND in text
    assert FIRST not in text
    assert not refusal(review(hosted(users=users), second=second, users=users))
    assert not said(review(hosted(), users=users))
    assert SECOND in refusal(review(hosted(), served(paused=True), second=second, users=users))
    waived = review(hosted(accept_demotion=("main",)), second=second, users=users)
    assert verdict(waived) == POSSIBLE
    assert re.search(f"locked out: .*{SECOND}", said(waived))


@pytest.mark.parametrize(
    "clients",
    [
        (),
        (replace(PG, password_generation=2),),
        (replace(PG, name="pg2"),),
        (replace(PG, cert_generation=2, revoked=(1,)),),
        (replace(HOSTED, permission=COPIED.permission),),
    ],
)
def test_only_an_acceptance_takes_the_login_of_hosts_away(clients):
    after, paused = used(clients=clients), served(paused=True)
    assert "patronictl pause" not in refusal(review(after))
    assert "A pause only defers" in refusal(review(after, paused))
    assert refusal(review(after, served(paused=True, servers=())))
    assert not refusal(review(after, served(servers=())))
    accepted = review(used(clients=clients, accept_demotion=("main",)), paused)
    assert not refusal(accepted)
    assert f"locked out on db1 ({FIRST}) and db2 ({SECOND})" in said(accepted)


def test_a_pause_does_not_excuse_a_ca_that_goes_with_the_hosts():
    assert (
        invalidations.harm_of_cut_off(*review(used(**REMOVED), **SIGNED).clusters, "/pg/main/")
        is Harm.LOSS
    )


def test_other_waivers_of_a_pause_stay():
    paused = served(paused=True)
    assert not refusal(review(with_all(hosted(), client_port=2389), paused))
    assert not refusal(review(edited(password_generation=2, delivery=None), paused, clients=(PG,)))
    (plan,) = rotation(SIGNED, REMOVED, others=(COPIED,)).clusters
    assert invalidations.harm_of_cut_off(plan, "/pg/other/") is Harm.OPEN_GAP
    assert invalidations.harm_of_cut_off(plan, "/pg/main/") is Harm.LOSS
    (plan,) = review(hosted(options={"tls-min-version": "TLS1.3"})).clusters
    assert invalidations.harm_of_cut_off(plan, "/pg/main/") is Harm.OPEN_GAP


def test_each_restart_of_vip_manager_waits_for_the_leader_and_checks_the_address():
    steps = [s for need in TABLE for s in need.afterwards if s.who == "vip-manager"]
    assert {AFTER_LEADER in each.what for each in steps} == {True}


def test_a_pause_is_not_offered_for_scopes_that_the_keys_may_hide():
    wide = replace(HOSTED, permission=Permission("readwrite", "prefix", "/pg/"))
    stack = review(used(clients=(wide,), revoked=("1f",)), clients=(wide,))
    seen = stack.observed.patroni["etcd"]
    crowded = replace(seen, reading=replace(seen.reading, skipped=("/pg/crowd/",)))
    text = refusal(having_seen(stack, patroni={"etcd": crowded}))
    assert '"/pg/"' in text
    assert "pause" not in text


def test_a_delivery_lifts_no_refusal_about_addresses():
    stack = review(with_all(hosted(), client_port=2389), second=running())
    assert Code("all-endpoints-replaced") in refusals(stack)
    assert "restart patroni" in said(stack)
    # Patroni's file is tried before the restart, which is the only use of `runuser`.
    without_trial, trials = re.subn(
        r"runuser -u postgres [^`]*patronictl[^`]* list", "", advice(stack)
    )
    assert trials
    assert not re.search(HAND_WORK, without_trial)


def test_a_delivery_shortens_no_wait():
    def seconds(client):
        model = used(6, clients=(client,))
        stack = review(replace(model, instances=model.instances[3:]), clients=(client,))
        (plan,) = stack.clusters
        scopes = known_members.scopes_to_wait_for(plan, ScopesReading((served(),)))
        return known_members.longest_wait(find_awaited(stack, plan), scopes, {}).seconds

    assert seconds(HOSTED) == seconds(PG) >= 300


def test_the_preview_names_files_and_reloads():
    def sentences(after):
        return "; ".join(deliveries.changes(*review(after).clusters))

    files = f"{FIRST} and {SECOND} get its files"
    assert not sentences(hosted())
    assert (
        sentences(edited(cert_generation=2)) == sentences(hosted(**BOTH)) == f"Client pg: {files}."
    )
    assert re.search(f"{files}.*reloaded.*pending settings", sentences(edited(name="pg2")))
    assert "no new ones" in sentences(edited(delivery=None))
    assert "locked out" not in sentences(edited(delivery=None))
    assert "locked out" in sentences(used(clients=()))


def test_the_preview_finds_an_overwritten_file_on_a_recorded_server(monkeypatch):
    def visit(login, requests):
        assert [each.mode for each in requests] == [LOOK]
        old = running(settings=replace(GOOD, differs=(PASSWORD,)))
        return [replace(old, outdated=("/p.yml",)) if login.host == SECOND else running("db1")]

    monkeypatch.setattr(client_servers, "visit", visit)
    stack = review(edited(delivery=replace(SERVERS, is_complete=False)))
    text = deliveries.describe_catch_up(
        *stack.clusters, client_servers.PreviewLook(stack).wait_for_reports()["etcd"]
    )
    assert FIRST not in text
    assert f"to correct /p.yml; Patroni is reloaded on {SECOND}, which also applies" in text


def test_the_preview_of_a_recovery_looks_at_no_server(monkeypatch):
    monkeypatch.setattr(client_servers, "visit", lambda *_: [DOWN])
    assert client_servers.PreviewLook(review(hosted())).wait_for_reports()
    assert not client_servers.PreviewLook(review(hosted(quota_bytes=1 << 36))).wait_for_reports()


def test_a_preview_ends_although_a_server_hangs():
    program = """
import threading
from etcd_component.observe.clients import client_servers
from tests.unit.plan.delivery.client_reports import HOSTED
from tests.unit.helpers.plan.demotions import planned, used

asked = threading.Event()
client_servers.visit = lambda *_: asked.set() or threading.Event().wait()
client_servers.PreviewLook(planned(used(1), used(1, clients=(HOSTED,))))
assert asked.wait(60)
"""
    subprocess.run([sys.executable, "-c", program], cwd=PACKAGE.parent, check=True, timeout=120)


def of_servers(report, client=HOSTED):
    (plan,) = review(used(clients=(client, replace(client, name="twin")))).clusters
    seen = {name: {SECOND: report} for name in ("pg", "twin")}
    return "\n".join(
        [deliveries.describe_catch_up(plan, seen), *deliveries.warn_of_unreached(plan, seen)]
    )


@pytest.mark.parametrize("report", [DOWN, replace(DOWN, has_answered=True)])
def test_the_preview_names_a_server_that_cannot_be_served(report):
    assert re.search(f"{SECOND}.*{report.error}", of_servers(report))


@pytest.mark.parametrize("kind", Kind)
def test_a_failed_login_is_named_once_and_with_its_own_cause(kind):
    text = of_servers(replace(DOWN, error=failure("a cause", by_hand(Action.OTHER, "a fix"), kind)))
    assert [text.count(each) for each in ("a cause", "a fix")] == [1, 1]
    assert ("does not answer" in text) == (kind is Kind.UNCLEAR)


def test_the_preview_does_not_repeat_the_warning_of_the_inventory():
    servers = SERVERS.with_each_server(lambda each: each.with_obstacle("no host key", "add it"))
    assert not of_servers(DOWN, replace(HOSTED, delivery=servers))


def test_a_removal_comes_before_the_files_of_clients():
    text = summary.summarize(review(used(2, clients=(HOSTED,))), ["etcd-3 leaves"]).text
    assert text == f"etcd-3 leaves.\nClient pg: {FIRST} and {SECOND} get its files."


@pytest.mark.parametrize(
    ("versions", "is_advised"),
    [
        (("4.1.5", "4.0.9"), False),
        (("4.1.5", "4.1.2"), True),
        (("4.1.5", ""), True),
        (("4.1.5",), True),
        ((), True),
    ],
)
def test_a_release_of_patroni_is_advised_unless_all_were_seen_to_have_it(versions, is_advised):
    servers = tuple(replace(served().servers[0], version=each) for each in versions)
    stack = review(edited(name="pg2"), replace(served(), servers=servers))
    found = notices(*stack.clusters, is_preview=True, seen=stack.observed.patroni["etcd"])
    assert any("4.1.3" in each.text for each in found) == is_advised


def test_a_restart_that_two_edits_need_is_asked_for_once():
    app = replace(HOSTED, kind="generic", delivery=replace(SERVERS, restart=False))
    after = used(clients=(replace(app, cert_generation=2, password_generation=2),))
    found = notices(*review(after, clients=(app,)).clusters, is_preview=True)
    (notice,) = (each for each in found if "restart the program" in each.afterwards)
    assert notice.need.interrupts


def test_recorded_servers_stand_for_outputs():
    client = replace(HOSTED, delivery=replace(SERVERS, is_complete=False))
    assert proven(review(used(clients=(client,), revoked=("1f",))))


@pytest.mark.parametrize("restart", [True, False])
def test_another_program_is_restarted_or_the_reader_is_asked_to(restart):
    vip = replace(HOSTED, kind="vip-manager", delivery=replace(SERVERS, restart=restart))
    stack = review(used(clients=(replace(vip, cert_generation=2),)), clients=(vip,))
    assert ("drops the address" in "".join(deliveries.changes(*stack.clusters))) == restart
    assert ("restart it" in advice(stack)) == (AFTER_LEADER in advice(stack)) != restart


def test_an_interim_user_is_no_second_login():
    in_etcd = hosted(replace(PG, name="pg+interim-1"))
    assert (
        verdict(planned(hosted(), edited(permission=COPIED.permission), in_etcd=in_etcd)) == CERTAIN
    )
