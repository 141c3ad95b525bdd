"""What previews and updates say that an edit asks of clients."""

import re
from dataclasses import replace

import pytest

from etcd_component.advice import clients as table
from etcd_component.cli.terminal import wrap_line
from etcd_component.model import Backup, Client, Permission, Restore, Role, User
from etcd_component.model.adoption import Adoption
from etcd_component.model.rbac import NO_KEYS
from etcd_component.plan.observations import PatroniView
from etcd_component.preview.changes.clients import notices
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state import last_update
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.model.models import with_all, with_instance
from tests.unit.helpers.pki.external_cas import EXPIRED, OTHER, RENEWED, VALID
from tests.unit.helpers.plan.demotions import scope
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.program.saved_plans import with_real_requests
from tests.unit.helpers.state.exported import export, with_client_certificates

PG = Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/main/"))
VIP = Client("vip", "vip-manager", Permission("read", "key", "/pg/main/leader"))
TWO_CAS = {"ca_trusted": (1, 2), "ca_signing": 1}


def used(size=3, **settings):
    return cluster(size, **{"clients": (PG, VIP), **settings})


def adopted(*, found_auth=True, **settings):
    return cluster(3, adopt="1f", adoption=Adoption("1f", auth=found_auth), **settings)


def found(before, after, *, is_preview=True):
    state = LastUpdate()
    if before:
        state = last_update.parse(with_client_certificates(export(recorded(before), revealed=True)))
    return [*notices(plan_of(with_real_requests(state), after), is_preview=is_preview)]


def replaced(model, first):
    return replace(model, instances=model.instances[first - 1 :])


def allowed(*permission, roles=("app",)):
    role = Role("app", (Permission(*permission),))
    return cluster(3, roles=(role,), users=(User("app", roles),))


def named(*names):
    return with_all(used(), cert_names=names)


def tls(*bits, **versions):
    suites = [f"TLS_ECDHE_ECDSA_WITH_AES_{each}" for each in bits]
    options = {f"tls-{end}-version": f"TLS{number}" for end, number in versions.items()}
    return used(options=options | ({"cipher-suites": suites} if suites else {}))


AES_128, AES_256 = "128_GCM_SHA256", "256_GCM_SHA384"
READER = ("read", "prefix", "/app/")
MOVED_PG = replace(PG, permission=Permission("readwrite", "prefix", "/pg/other/"))
BY_CERTIFICATE = used(clients=(PG, replace(VIP, login="certificate")))
REVOKED = used(clients=(replace(PG, cert_generation=2, revoked=(1,)), VIP))
EDITS = [
    (used(), BY_CERTIFICATE, table.OTHER_LOGIN),
    (BY_CERTIFICATE, used(), table.ENDED_CERTIFICATES, table.OTHER_LOGIN),
    (BY_CERTIFICATE, BY_CERTIFICATE),
    (BY_CERTIFICATE, used(clients=(PG,)), table.ENDED_CERTIFICATES, table.REMOVED_USER),
    (used(), REVOKED, table.LOCKOUT),
    (allowed(*READER), cluster(3), table.REMOVED_USER),
    (allowed(*READER, roles=()), allowed("read", "key", "/app/", roles=()), table.LOST_ACCESS),
    (allowed(*READER, roles=()), cluster(3, users=(User("app", ()),)), table.LOST_ACCESS),
    (used(clients=(replace(PG, cert_generation=2), VIP)), REVOKED, table.REVOCATION),
    (used(), used(clients=(MOVED_PG, VIP)), table.LOST_PERMISSIONS),
    (allowed("readwrite", "prefix", "/app/"), allowed(*READER), table.LOST_PERMISSIONS),
    (allowed(*READER), allowed("read", "prefix", "/app/a"), table.LOST_PERMISSIONS),
    (allowed(*READER), allowed("read", "key", "/app/"), table.LOST_PERMISSIONS),
    (allowed("read", "prefix", ""), allowed(*READER), table.LOST_PERMISSIONS),
    (allowed(*READER), allowed(*READER, roles=()), table.LOST_PERMISSIONS),
    (allowed(*READER, roles=("root",)), allowed(*READER), table.LOST_PERMISSIONS),
    (allowed(*READER), allowed(*READER, roles=("root",))),
    (allowed(*READER), allowed("readwrite", "prefix", "/")),
    (allowed(*READER), allowed("read", "prefix", "")),
    (allowed("read", "key", "/app/a"), allowed(*READER)),
    (named("a.example.com"), named("b.example.com"), table.REMOVED_NAMES),
    (named("a.example.com"), named("a.example.com", "b.example.com")),
    (tls(), tls(min=1.3), table.NARROWER_TLS),
    (tls(), tls(max=1.2), table.NARROWER_TLS),
    (tls(max=1.2), tls(min=1.3), table.NARROWER_TLS),
    (tls(), tls(AES_128), table.NARROWER_TLS),
    (tls(AES_128, AES_256), tls(AES_128), table.NARROWER_TLS),
    (tls(AES_128), tls(AES_256, AES_128)),
    (tls(AES_128), tls()),
    (tls(min=1.3), tls(AES_128)),
    (tls(min=1.3), tls(min=1.3)),
    (tls(), tls(min=1.2, max=1.3)),
    (None, cluster(3, options={"tls-min-version": "TLS1.3"})),
    (used(), used()),
    (None, cluster(3)),
    (None, used(), table.NEW_CLIENT),
    (used(clients=(PG,)), used(), table.NEW_CLIENT),
    (used(), used(snapshot_count=5)),
    (used(), with_all(used(), peer_port=2390)),
    (used(version="3.6.8"), used(version="3.6.9"), table.STRICTER_LOGINS),
    (used(version="3.5.27"), used(version="3.5.28"), table.STRICTER_LOGINS),
    (used(version="3.6.8"), used(version="3.5.33"), table.STRICTER_LOGINS),
    (cluster(3, version="3.6.8"), cluster(3), table.STRICTER_LOGINS),
    (used(version="3.6.7"), used(version="3.6.8")),
    (used(), used(version="3.7.3")),
    (None, adopted(), table.ADOPTION),
    (None, adopted(version="3.6.8")),
    (None, adopted(found_auth=False, auth=False)),
    (None, adopted(found_auth=False, auth=True), table.AUTHENTICATION),
    (used(), used(4), table.SOME_ENDPOINTS),
    (used(), used(2), table.SOME_ENDPOINTS),
    (used(), with_instance(used(), 3, lost=True), table.SOME_ENDPOINTS),
    (used(), with_instance(used(), 2, client_port=2389), table.SOME_ENDPOINTS),
    (with_instance(used(), 3, learner=True), used(), table.SOME_ENDPOINTS),
    (used(), with_instance(used(4), 4, learner=True)),
    (cluster(3), cluster(4)),
    (used(), with_all(used(), client_port=2389), table.ALL_ENDPOINTS),
    (used(), replaced(used(6), 4), table.ALL_ENDPOINTS),
    (used(1), with_all(used(1), node=node("10.20.0.10")), table.ALL_ENDPOINTS),
    (used(), used(restore=Restore(1, file="a")), table.RESTORE),
    (used(), used(**TWO_CAS), table.NEW_CA),
    (used(**TWO_CAS), used(ca_trusted=(1, 2), ca_signing=2), table.NEW_SIGNER),
    (used(ca_trusted=(1, 2), ca_signing=2), used(ca_trusted=(2,)), table.REMOVED_CA),
    (used(**VALID), used(**RENEWED), table.NEW_CA, table.CERTIFICATES),
    (used(**EXPIRED), used(**OTHER), table.EXPIRED_CA),
    (used(), used(cert_generation=2), table.CERTIFICATES),
    (used(), used(revoked=("1f",)), table.REVOCATION),
    (used(), used(clients=(replace(PG, password_generation=2), VIP)), table.PASSWORD),
    (used(), used(clients=(replace(PG, password="of one's own"), VIP)), table.PASSWORD),
    (used(users=(User("app", (), "same"),)), used(users=(User("app", (), "same"),))),
    (used(), used(root_password=None, root_password_generation=2), table.ROOT_PASSWORD),
    (used(), used(clients=(PG,)), table.ENDED_CERTIFICATES, table.REMOVED_USER),
    (used(backup=Backup()), used()),
    (used(), used(unmanaged_access="remove"), table.PRUNING),
    (
        cluster(3, users=(User("a", ()),)),
        cluster(3, users=(User("a", ()),), auth_token="jwt"),
        table.TOKENS,
    ),
]


@pytest.mark.parametrize("edit", EDITS)
def test_an_edit_has_its_rows(edit):
    before, after, *needs = edit
    taken = "revoke|password|lose access|are removed|authentication is turned on"
    if table.LOST_ACCESS not in needs and any(re.search(taken, each.edit) for each in needs):
        needs.append(table.LOST_ACCESS)
    assert [notice.need.edit for notice in found(before, after)] == [each.edit for each in needs]


def test_every_row_is_in_the_table_and_has_an_edit():
    rows = {each for each in vars(table).values() if isinstance(each, table.Need)}
    assert rows == {*table.TABLE}
    # This takes several updates: see tests/unit/plan/pki/test_revocations.py.
    rows -= {table.UNKNOWN_CERTIFICATES}
    assert rows == {need for _, _, *needs in EDITS for need in needs}


def test_a_terminal_wraps_the_steps_but_not_the_command():
    (notice,) = found(used(), with_all(used(), client_port=2389))
    lines = [
        part for line in notice.text.splitlines() for part in wrap_line(line, 120).splitlines()
    ]
    assert max(map(len, lines)) <= 120 < max(map(len, notice.text.splitlines()))
    assert "etcd-cluster client" in lines[-1]
    assert wrap_line(lines[-1], 20) == lines[-1]


def test_an_update_repeats_the_steps_before_it_only_for_patronis_sake():
    edit = used(), with_all(used(), client_port=2389)
    (preview,), (update,) = found(*edit), found(*edit, is_preview=False)
    assert "Before the update:\n  - Patroni: run `patronictl pause --wait`" in preview.text
    assert update.text == preview.text
    alone = used(clients=(VIP,))
    assert not any(
        "Before" in each.text
        for each in found(alone, used(clients=(VIP,), revoked=("1f",)), is_preview=False)
    )
    assert "then run `patronictl resume`" in update.text
    assert "`etcd-cluster client vip ./vip --at /etc/vip-manager`" in update.text


@pytest.mark.parametrize(
    ("settings", "is_named"),
    [
        ({"clients": (PG,)}, False),
        ({"clients": (PG, VIP)}, True),
        ({"clients": ()}, False),
        ({"clients": (PG,), "pigsty_paths": True}, True),
    ],
)
def test_vip_manager_is_named_only_with_a_sign_of_it(settings, is_named):
    (notice,) = found(used(**settings), used(**settings, restore=Restore(1, file="a")))
    assert ("vip-manager: restart it" in notice.text) == is_named


@pytest.mark.parametrize(
    "edit",
    [
        {"clients": (replace(PG, password_generation=2), VIP)},
        {"root_password": None, "root_password_generation": 2},
        {"users": (User("app", (), "new"),)},
        {"revoked": ("1f",)},
        {"clients": ()},
    ],
)
def test_lost_access_gets_one_sentence_on_the_connections(edit):
    before = {"users": (User("app", (), "old"),)}
    notice = found(used(**before), used(**before | edit))[-1]
    assert (notice.text, notice.afterwards) == (f"Cluster etcd: {table.RECONNECT}.", "")


def test_a_restore_leaves_new_endpoints_to_its_update():
    edit = used(), used(5, restore=Restore(1, file="a"))
    assert [each.need for each in found(*edit)] == [table.RESTORE]
    assert table.SOME_ENDPOINTS in [each.need for each in found(*edit, is_preview=False)]


def told(before, after, seen, *, is_preview):
    state = last_update.parse(with_client_certificates(export(recorded(before), revealed=True)))
    plan = plan_of(with_real_requests(state), after)
    return " ".join(each.text for each in notices(plan, is_preview=is_preview, seen=seen))


def on_a_new_machine(**settings):
    model = used(2, restore=Restore(1, file="a"), **settings)
    return used(1, **settings), with_instance(model, 1, lost=True)


ALL_LOST = PatroniView(ScopesReading(error="timed out"), lacks_quorum=True)


@pytest.mark.parametrize("is_preview", [True, False])
@pytest.mark.parametrize(
    ("settings", "seen", "is_named"),
    [
        ({}, ALL_LOST, True),
        ({"clients": ()}, ALL_LOST, False),
        ({"clients": (), "users": (User("app", ()),)}, PatroniView(ScopesReading()), False),
        ({"clients": ()}, PatroniView(ScopesReading((scope(),), is_stale=True)), True),
        ({"clients": (), "pigsty_paths": True}, ALL_LOST, True),
    ],
)
def test_a_restore_names_patroni_only_with_a_sign_of_it(settings, seen, is_named, is_preview):
    text = told(*on_a_new_machine(**settings), seen, is_preview=is_preview)
    assert ("Patroni" in text) == is_named


@pytest.mark.parametrize("is_preview", [True, False])
@pytest.mark.parametrize("is_paused", [True, False])
def test_a_resume_is_advised_only_after_a_pause(is_paused, is_preview):
    seen = PatroniView(ScopesReading((scope(paused=is_paused),), is_stale=True))
    text = told(*on_a_new_machine(), seen, is_preview=is_preview)
    assert "systemctl restart patroni" in text
    assert ("patronictl resume" in text) == is_paused


def test_a_new_password_concerns_only_its_client():
    notice, _ = found(used(), used(clients=(replace(PG, password_generation=2), VIP)))
    assert notice.text.startswith("Clients of cluster etcd: passwords of users change (pg).")
    assert "run `systemctl reload patroni`" in notice.text
    assert "vip" not in notice.text


@pytest.mark.parametrize("users", [(), (User("app", ()),)])
def test_kubernetes_is_told_of_new_endpoints_if_it_is_declared(users):
    k8s = Client("k8s", "kubernetes", NO_KEYS, roles=("root",), login="certificate")
    for client in (k8s, PG):
        (notice,) = found(*(used(size, clients=(client,), users=users) for size in (3, 4)))
        assert ("give each API server the new list" in notice.text) == (client is k8s)


def test_no_step_restarts_patroni_without_a_trial_of_its_files():
    steps = [step for need in table.TABLE for step in (*need.before, *need.afterwards)]
    texts = [str(each.what) for each in steps if each.who == table.PATRONI]
    restarts = [each for each in texts if re.search("restart (it|patroni)", each)]
    assert restarts
    assert all(table.TRY_LOGIN in each for each in restarts)
