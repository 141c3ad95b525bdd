"""Which clients and scopes an edit concerns, if it ends a CA, a certificate or a login at once."""

from dataclasses import replace

import pytest

from etcd_component.model import Permission
from etcd_component.plan.delivery import coverage, early_edits, invalidations
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.types import Mode
from tests.unit.helpers.pki.external_cas import EXPIRED
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.demotions import (
    PG,
    used,
)
from tests.unit.plan.delivery.client_reports import (
    APP,
    DOWN,
    FIRST,
    GOOD,
    HOSTED,
    SECOND,
    VIP,
    running,
)
from tests.unit.plan.delivery.reviews import (
    BEHIND,
    BOTH,
    COPIED,
    REMOVED,
    SIGNED,
    hosted,
    proven,
    refusal,
    review,
    rotation,
)

MAIN = "/pg/main/"
NEW_ROOT = {"root_password": None, "root_password_generation": 2}
REVOKED = {"revoked": (f"{BEHIND.serial:x}",)}


def plan_for(after, **before):
    return review(after, **before).clusters[0]


def evidence(stack, **servers):
    seen = having_seen(stack, servers={"etcd": servers}) if servers else stack
    return early_edits.Evidence(seen, *stack.clusters)


def test_only_clients_of_patroni_with_hosts_deliver_to_a_scope():
    wide = replace(HOSTED, name="wide", permission=Permission("readwrite", "prefix", "/pg/"))
    assert coverage.delivering_clients(plan_for(hosted(APP, replace(PG, name="spare"))), MAIN) == [
        HOSTED
    ]
    assert not coverage.delivering_clients(plan_for(used(clients=(wide, PG))), MAIN)


def test_a_client_delivers_only_to_the_scopes_below_its_prefix():
    other = replace(COPIED, delivery=HOSTED.delivery)
    assert coverage.delivering_clients(plan_for(hosted(other)), MAIN) == [HOSTED]


def test_only_clients_of_patroni_without_hosts_have_copied_files():
    plan = plan_for(hosted(COPIED, replace(APP, delivery=None)))
    assert coverage.copied_prefixes(plan) == [COPIED.permission.key]


def test_the_certificate_of_a_removed_client_is_revoked_at_once():
    plan = plan_for(used(clients=()))
    assert coverage.serials_revoked_at_once(plan) == {
        plan.previous.pki.issued_to("pg").current: "pg"
    }


def test_the_end_of_a_login_needs_a_look_only_at_servers_of_patroni():
    assert not early_edits.needs_inspection(
        plan_for(used(clients=(PG, APP), **NEW_ROOT), clients=(PG, APP))
    )
    assert not invalidations.may_wait_for_servers(plan_for(used()))


@pytest.mark.parametrize("stage", [{"unfinished_destroy": True}, {"mode": Mode.ADOPT}])
def test_an_undone_destroy_or_an_adoption_waits_for_no_server(stage):
    plan = plan_for(hosted(**NEW_ROOT))
    assert early_edits.needs_inspection(plan)
    assert not early_edits.needs_inspection(replace(plan, **stage))


def test_an_edit_that_skips_a_step_of_a_ca_rotation_is_left_to_its_own_refusal():
    assert not invalidations.find_all(plan_for(hosted(**REMOVED)))


def test_a_pause_excuses_neither_a_new_signer_nor_a_revocation():
    assert invalidations.harm_of_cut_off(plan_for(hosted(**SIGNED), **BOTH), MAIN) is Harm.LOSS
    assert invalidations.harm_of_cut_off(plan_for(hosted(**REVOKED)), MAIN) is Harm.LOSS


def test_a_pause_suffices_for_a_scope_that_never_got_its_files_from_an_update():
    assert invalidations.harm_of_cut_off(plan_for(used(**REVOKED)), "/pg/other/") is Harm.OPEN_GAP
    after = used(clients=(PG, replace(APP, delivery=None)), **REVOKED)
    assert invalidations.harm_of_cut_off(plan_for(after, clients=(PG, APP)), MAIN) is Harm.OPEN_GAP
    wide = replace(HOSTED, permission=Permission("readwrite", "prefix", "/pg/"))
    assert (
        invalidations.harm_of_cut_off(
            plan_for(used(clients=(wide, COPIED), **REVOKED)), "/pg/other/"
        )
        is Harm.OPEN_GAP
    )


def suspects(after, **before):
    return [each.name for each in invalidations.find_all(plan_for(after, **before))[0].suspects]


def test_the_removal_of_a_ca_concerns_every_client_but_a_new_one_of_another_program():
    new, before = replace(APP, name="new"), {"clients": (APP,), **SIGNED}
    assert suspects(hosted(APP, new, **REMOVED), **before) == ["pg", "app"]
    assert suspects(hosted(new, **REMOVED), **before) == ["pg", "new"]


def test_an_expired_ca_that_a_member_still_has_does_not_hide_that_the_removal_has_begun():
    (plan,) = rotation(SIGNED, REMOVED, has_begun=True).clusters
    plan.previous.instance("etcd-1").pki["ca.crt"] += EXPIRED["ca_cert"]
    assert invalidations.find_all(plan)[0].has_begun


def test_a_revocation_concerns_the_holder_or_else_patroni():
    both = HOSTED, APP
    serial = plan_for(hosted(APP), clients=both).previous.pki.issued_to("app").current
    assert suspects(hosted(APP, revoked=(serial,)), clients=both) == ["app"]
    assert suspects(hosted(APP, **REVOKED), clients=both) == ["pg"]


def test_a_revocation_that_one_member_has_is_not_refused():
    plan = plan_for(hosted(**REVOKED))
    (found,) = invalidations.find_all(plan)
    assert (found.has_begun, found.first_step) == (False, "")
    done = plan_for(hosted(**REVOKED), **REVOKED).previous.instance("etcd-1")
    previous = replace(plan.previous, instances={**plan.previous.instances, "etcd-1": done})
    assert invalidations.find_all(replace(plan, previous=previous))[0].has_begun


@pytest.mark.parametrize(
    ("certificate", "servers"), [(BEHIND.certificate, [SECOND]), ("", [])], ids=["seen", "unread"]
)
def test_another_client_counts_only_if_it_is_seen_to_be_cut_off(certificate, servers):
    stack = rotation(
        SIGNED, REMOVED, second=running(settings=replace(GOOD, certificate=certificate))
    )
    seen = evidence(stack)
    found = seen.find_obstacles(replace(*seen.invalidations, suspects=()))
    assert [each.server for each in found] == servers


def test_no_scope_is_proven_without_a_look():
    assert not proven(having_seen(review(hosted(**REVOKED)), servers={}))


def test_the_logins_of_a_scope_are_judged_only_by_its_own_patronis():
    stack = review(hosted(replace(VIP, name="vip"), **NEW_ROOT), second=DOWN)
    seen = evidence(stack)
    assert seen.unverified_logins(MAIN)
    assert not seen.unverified_logins("/pg/other/")
    assert not seen.logins_in_use("/pg/other/")
    seen = evidence(stack, pg={FIRST: running("db1"), SECOND: running()}, vip={SECOND: DOWN})
    assert seen.scopes_with_own_login() == {MAIN}


def test_unreadable_keys_ask_for_a_delivery_only_if_a_certificate_is_missing():
    def unread(serial):
        return refusal(having_seen(review(hosted(revoked=(serial,))), patroni={}))

    assert "leave this edit out" in unread("1f")
    assert "cert_generation of pg" in unread(
        plan_for(hosted()).previous.pki.issued_to("pg").current
    )


def test_the_refusal_names_a_recovery_that_it_holds_up():
    stack = review(hosted(quota_bytes=1 << 36, **REVOKED), second=DOWN)
    assert "the higher quota can go ahead" in str(*early_edits.refusals(stack))
