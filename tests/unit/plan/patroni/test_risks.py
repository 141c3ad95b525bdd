"""Each edit is certain to demote a primary, may do so, or is harmless."""

from dataclasses import replace

import pytest
from cryptography import x509

from etcd_component.advice import clients as table
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.model import Backup, Permission
from etcd_component.model.adoption import Adoption
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_all, with_instance
from tests.unit.helpers.pki.external_cas import VALID
from tests.unit.helpers.plan.demotions import (
    CERTAIN,
    HARMLESS,
    PG,
    POSSIBLE,
    SECOND,
    client,
    planned,
    problems,
    said,
    scope,
    used,
    user,
    verdict,
)
from tests.unit.helpers.program.recording import node
from tests.unit.helpers.state.adopted_states import RECORD
from tests.unit.helpers.state.states import NEW

ROTATED = replace(PG, password_generation=2)
OTHER = replace(SECOND, permission=Permission("readwrite", "prefix", "/pg/main2/"))
READER = replace(SECOND, kind="generic", permission=Permission("read", "prefix", "/pg/"))
BY_NAME = replace(SECOND, kind="generic", login="certificate")
NEW_ROOT = {"root_password": None, "root_password_generation": 2}
AS_ROOT, OLD = used(clients=()), scope(version="4.0.7")
HALVES = [("readwrite", "range", "/pg/", "/pg/main/m"), ("readwrite", "range", "/pg/main/m", "/q")]


def adopted(**settings):
    return used(2, adopt="1f", adoption=RECORD, **settings)


def beside(other):
    return used(clients=(PG, other)), used(clients=(ROTATED, other))


def cas(trusted, signing):
    return used(ca_trusted=trusted, ca_signing=signing)


EDITS = {
    "generated password": (CERTAIN, used(), client(password_generation=2)),
    "given password": (CERTAIN, client(password="one"), client(password="two")),
    "rename": (CERTAIN, used(), client(name="pg2")),
    "removal": (CERTAIN, used(), AS_ROOT),
    "prefix": (CERTAIN, used(), client(permission=OTHER.permission)),
    "read-only": (CERTAIN, used(), client(permission=READER.permission)),
    "write-only": (CERTAIN, user(*HALVES), user(("write", "prefix", "/pg/"))),
    "half the keys": (CERTAIN, user(*HALVES), user(HALVES[0])),
    "role": (CERTAIN, user(roles=("root",)), user()),
    "login by certificate": (CERTAIN, used(), client(kind="generic", login="certificate")),
    "certificate in use": (CERTAIN, used(), client(cert_generation=2, revoked=(1,))),
    "second client in the same edit": (CERTAIN, used(), used(clients=(ROTATED, SECOND))),
    "both clients": (CERTAIN, used(clients=(PG, SECOND)), used(clients=(ROTATED,))),
    "beside a reader": (CERTAIN, *beside(READER)),
    "beside another scope's client": (CERTAIN, *beside(OTHER)),
    "beside a login by certificate": (CERTAIN, *beside(BY_NAME)),
    "beside a timer": (CERTAIN, used(backup=Backup()), used(clients=(), backup=Backup())),
    "root as the only login": (CERTAIN, AS_ROOT, used(**NEW_ROOT)),
    "authentication": (CERTAIN, adopted(auth=False, clients=()), adopted(auth=True)),
    "authentication, old Patroni": (CERTAIN, adopted(auth=False), adopted(auth=True), OLD),
    "upgrade, old Patroni": (CERTAIN, used(version="3.6.8"), used(), OLD),
    "port": (CERTAIN, used(), with_all(used(), client_port=2389), scope(is_failsafe=True)),
    "address": (CERTAIN, used(1), with_all(used(1), node=node("10.20.0.10"))),
    "all machines": (CERTAIN, used(1), replace(used(2), instances=used(2).instances[1:])),
    "one of two passwords": (POSSIBLE, *beside(SECOND)),
    "one of two clients": (POSSIBLE, used(clients=(PG, SECOND)), client(name="pg2")),
    "root beside a client": (POSSIBLE, used(), used(**NEW_ROOT)),
    "authentication with a user": (POSSIBLE, adopted(auth=False), adopted(auth=True)),
    "upgrade, unknown Patroni": (POSSIBLE, used(version="3.6.8"), used(), scope(version="")),
    "restart, too old before": (CERTAIN, used(), used(version="3.7.3"), OLD),
    "signer": (POSSIBLE, cas((1, 2), 1), cas((1, 2), 2)),
    "former CA": (POSSIBLE, cas((1, 2), 2), cas((2,), 2)),
    "unknown certificate": (POSSIBLE, used(), used(revoked=("1f",))),
    "borrowed certificate": (POSSIBLE, used(clients=(READER,)), AS_ROOT),
    "names": (POSSIBLE, with_all(used(), cert_names=("lb.example",)), used()),
    "listener": (POSSIBLE, with_all(used(), listen_address="10.9.9.9"), used()),
    "TLS": (POSSIBLE, used(), used(options={"tls-min-version": "TLS1.3"})),
    "transactions": (CERTAIN, used(), used(options={"max-txn-ops": 1})),
    "requests": (CERTAIN, used(), used(options={"max-request-bytes": 4096})),
    "election": (CERTAIN, used(), used(election_timeout=15000)),
    "only member": (CERTAIN, used(1), used(1, log_level="warn")),
    "only member, failsafe": (
        HARMLESS,
        used(1),
        used(1, log_level="warn"),
        scope(is_failsafe=True),
    ),
    "election, long times": (
        HARMLESS,
        used(),
        used(election_timeout=15000),
        scope(ttl=82, retry_timeout=36),
    ),
    "shorter election": (HARMLESS, used(election_timeout=15000), used(election_timeout=9000)),
    "upgrade": (HARMLESS, used(version="3.6.8"), used()),
    "lenient etcd, old Patroni": (HARMLESS, used(), used(version="3.6.8"), OLD),
    "new client": (HARMLESS, used(), used(clients=(PG, SECOND))),
    "another scope's client": (HARMLESS, used(clients=(PG, OTHER)), used()),
    "fewer keys that suffice": (HARMLESS, user(roles=("root",)), user(*HALVES)),
    "password without authentication": (
        HARMLESS,
        adopted(auth=False),
        adopted(auth=False, clients=(ROTATED,)),
    ),
    "pruning": (HARMLESS, used(), used(unmanaged_access="remove")),
    "new CA": (HARMLESS, used(), cas((1, 2), 1)),
    "new certificates": (HARMLESS, used(), used(cert_generation=2)),
    "tokens": (HARMLESS, used(), used(auth_token="jwt")),
    "one port": (HARMLESS, used(), with_instance(used(), 2, client_port=2389)),
}
OTHER_ROWS = {
    table.NEW_CLIENT: "takes nothing away",
    table.SOME_ENDPOINTS: "the update waits until Patroni knows a member that stays",
    table.NEW_CA: "the former CA still signs",
    table.CERTIFICATES: "the former ones stay valid",
    table.TOKENS: "Patroni logs in again after `invalid auth token`",
    table.UNKNOWN_CERTIFICATES: "Patroni cannot log in by certificate",
    table.LOST_ACCESS: "only follows other edits",
    table.RESTORE: "is a recovery",
    table.EXPIRED_CA: "is a recovery",
}
CLASSIFIED = {
    "judged": """cluster seq adopt port listen_address version election_timeout options auth roles
        users clients root_password root_password_generation unmanaged_access revoked ca_cert
        ca_trusted ca_signing cert_names repair accept_demotion""",
    "cures": "lost rejoin restore",
    "refused elsewhere if they would stop writes": "quota data learner cert_logins",
    "at most a rolling restart": """peer_port heartbeat_interval compaction_retention metrics
        snapshot_count log_level auth_token auth_token_generation defrag""",
    "former certificates stay valid": "ca_key cert_generation cert_days cert_renew_days ca_days",
    "invisible to Patroni": """zone leader_zone init exporter_port textfile_dir pigsty_paths install
        arch archive_url archive_file archive_sha256 proxy proxy_login no_proxy backup safeguard
        rm_data final_snapshot rm_pkg""",
}


@pytest.mark.parametrize("name", EDITS)
def test_an_edit_has_its_verdict(name):
    expected, *edit = EDITS[name]
    stack = planned(*edit)
    assert verdict(stack) == expected, said(stack)
    assert (Code("scopes-at-risk", names="main") in problems(stack)) == (expected != HARMLESS)


def test_every_row_is_classified():
    assert {*table.TABLE} - table.MAY_DEMOTE == {*OTHER_ROWS}
    plans = (planned(*edit) for expected, *edit in EDITS.values() if expected != HARMLESS)
    met = {each.need for plan in plans for each in plan.clusters[0].client_needs}
    assert table.MAY_DEMOTE - met == {table.PRUNING, table.ADOPTION}, "these two are tested below"


def test_every_parameter_is_classified():
    names = {f"etcd_{name}" for names in CLASSIFIED.values() for name in names.split()}
    own = {name for name, each in PARAMETERS.items() if "etcd_" in name and not each.is_promoted}
    assert own == names, "decide what a change of it does to Patroni"


@pytest.mark.parametrize(
    ("expected", "after"),
    [
        (CERTAIN, used(clients=(), unmanaged_access="remove")),
        (CERTAIN, used()),
        (POSSIBLE, client(password="the present one")),
        (POSSIBLE, used(clients=(), **NEW_ROOT)),
        (HARMLESS, client(name="pg2")),
    ],
)
def test_an_unmanaged_user_counts(expected, after):
    assert verdict(planned(AS_ROOT, after, in_etcd=used())) == expected


def test_an_edit_of_other_users_takes_back_a_permission_that_was_granted_by_hand():
    wrong = replace(PG, permission=OTHER.permission)
    edit = used(clients=(wrong,)), used(clients=(wrong, READER))
    assert verdict(planned(*edit, in_etcd=used())) == CERTAIN


@pytest.mark.parametrize("former", ["3.6.4", ""])
def test_an_adoption_is_refused_only_under_an_outdated_patroni(former):
    model = used(clients=(), adopt="1f", adoption=Adoption("1f", auth=True, upgraded_from=former))
    assert verdict(planned(AS_ROOT, model, OLD, previous=NEW)) == CERTAIN
    assert verdict(planned(AS_ROOT, model, previous=NEW)) == HARMLESS


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("rename", "declare a second client pg-main-2 of kind patroni with the prefix /pg/main/"),
        (
            "rename",
            "After the update, write its files with `etcd-cluster client pg2 ./pg2 --at",
        ),
        ("removal", "After the update, declare a client"),
        ("certificate in use", "Revoke the former certificate in the next update"),
        ("upgrade, old Patroni", "first run `patronictl pause --wait`, update Patroni to 4.1.3"),
        ("upgrade, old Patroni", "prints its table on each server, run `systemctl restart"),
        ("port", "prints its table on each server, run `systemctl restart"),
        ("port", "`systemctl restart patroni` there, on the primary first"),
        ("TLS", "must show TLSv1.3."),
        ("one of two clients", "must show pg2"),
        ("unknown certificate", "must show a serial other than 1F"),
        ("election", "`patronictl edit-config -s retry_timeout=36 -s ttl=82`"),
    ],
)
def test_a_message_has_the_remedy(name, words):
    assert words in said(planned(*EDITS[name][1:]))


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("port", ", because none of the endpoints stays"),
        ("generated password", ", because the password of pg changes"),
        ("former CA", " if it still has a certificate of the CA that is removed"),
    ],
)
def test_a_message_has_the_reason(name, words):
    (found,) = problems(planned(*EDITS[name][1:]))
    assert found.text.removesuffix(".") == f"Patroni demotes its primary in scope main{words}"


def test_the_check_names_the_ca_as_openssl_does():
    edit = used(ca_trusted=("external", 1), ca_signing="external", **VALID), used(**VALID)
    subject = x509.load_pem_x509_certificate(VALID["ca_cert"].encode()).subject.rfc4514_string()
    assert f"must show {subject.removeprefix('CN=')}." in said(planned(*edit))


def test_only_the_first_voter_takes_back_a_permission_that_was_granted_by_hand():
    wrong = client(permission=OTHER.permission)
    for after in (with_instance(wrong, 1, repair=1), replace(wrong, instances=wrong.instances[1:])):
        stack = planned(wrong, after, in_etcd=used())
        assert verdict(stack) == CERTAIN
        assert "by hand" in said(stack)
    assert verdict(planned(wrong, with_instance(wrong, 3, repair=1), in_etcd=used())) == HARMLESS
