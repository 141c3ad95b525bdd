"""What a hold keeps on a member, and how it ends."""

import base64
import json
from dataclasses import asdict
from functools import partial

import pytest
from cryptography import x509

from dev.authority import Authority
from etcd_component.agent.member.installation import drift
from etcd_component.agent.pki import tls
from etcd_component.agent.runtime import hold_file
from etcd_component.etcd_api.errors import AuthNotEnabled, NotFound
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.pki import certificates
from tests.unit.agent.fake_cluster import ROOT
from tests.unit.agent.installed import as_input
from tests.unit.helpers.codes import Code

HOLD = Hold(("pg", "old"), ("old",), ("a", "0b"))
LOGINS = f'{ROOT}\n{{"name": "pg", "password": "new"}}\n'


def as_json(hold):
    return json.dumps(asdict(hold))


def serials(crl):
    return [each.serial_number for each in x509.load_der_x509_crl(crl)]


@pytest.fixture
def node(joined, etcd, monkeypatch):
    monkeypatch.setattr(tls, "make_user", lambda: None)
    monkeypatch.setattr(tls, "_try_out", lambda *_: False)
    etcd.answer("auth/user/list", {"users": ["root", "pg", "pg+interim-1", "old"]})
    etcd.answer("auth/role/list", {"roles": ["root", "old"]})
    etcd.answer("auth/user/get", {})
    joined.run("hold", as_json(HOLD))
    return joined


@pytest.fixture
def writes(etcd):
    methods = []
    for method in ("user/add", "user/changepw", "user/delete", "role/delete"):
        etcd.answer(f"auth/{method}", {})
        etcd.after(f"auth/{method}", partial(methods.append, method))
    return methods


def install(node, line="tls"):
    authority = Authority()
    certificate, key = authority.issue_client()
    crl = base64.b64encode(authority.crl(10, 11, 12)).decode() + "\n"
    parts = {"ca_crt": authority.bundle, "server_crt": certificate, "server_key": key}
    node.run(line, as_input({**parts, "revoked_crl": crl}))


def revoked(node):
    return serials((node.paths.pki / "revoked.crl").read_bytes())


@pytest.mark.parametrize("count", [1, 2, 12, 300])
def test_a_list_of_any_length_stays_readable(count):
    numbers = [(1 << 127) + number for number in range(count)]
    crl = certificates.without_serials(Authority().crl(*numbers), [f"{numbers[0]:x}"], b"")
    assert serials(crl) == numbers[1:]


def test_each_release_revokes_its_own_certificates(node):
    install(node)
    assert revoked(node) == [12]
    node.run("release", as_json(Hold(serials=("a",))))
    assert revoked(node) == [10, 12]
    node.run("release", as_json(HOLD))
    assert revoked(node) == [10, 11, 12]
    assert not node.paths.hold.exists()
    assert drift.changed_files(node.paths) == []


def test_a_hold_lifts_no_revocation(node):
    install(node)
    node.run("release", as_json(HOLD))
    node.run("hold", as_json(HOLD))
    install(node)
    assert revoked(node) == [10, 11, 12]


def test_a_hold_that_has_spared_no_certificate_is_released(node):
    node.run("hold", logins := as_json(Hold(("pg",))))
    install(node)
    node.run("release", logins)
    assert revoked(node) == [10, 11, 12]
    assert not node.paths.hold.exists()


def test_a_damaged_list_is_not_put_into_use(node):
    install(node)
    (node.paths.pki / "declared.crl").write_text("damaged")
    node.refuses("release", "the list in use stays", as_json(HOLD))


@pytest.mark.parametrize("counter", ["repair", "rejoin", "restored"])
def test_a_counter_ends_only_a_hold_that_is_not_placed_again(node, counter):
    node.run(f"hold --{counter} 1", as_json(HOLD))
    install(node, f"tls --{counter} 1")
    assert revoked(node) == [12]
    install(node, f"tls --{counter} 2")
    assert revoked(node) == [10, 11, 12]


@pytest.mark.parametrize(
    "line", ["declare --remove --user pg", "drop-user --name old", "drop-role --name old"]
)
def test_no_step_takes_away_what_is_held_or_may_be(node, writes, line):
    node.run(line, LOGINS)
    for text in (node.paths.hold.read_text().replace('"format": 1', '"format": 2'), "{"):
        node.paths.hold.write_text(text)
        node.refuses(line, "damaged, or a later release", LOGINS)
    assert writes == []


def test_the_hold_of_another_stack_does_not_count(node):
    node.paths.hold.write_text(node.paths.hold.read_text().replace('"owner": "', '"owner": "x'))
    assert not hold_file.require(node.paths)


@pytest.mark.parametrize("stdin", ["", as_json(Hold(serials=("no number",)))])
def test_incomplete_input_leaves_the_hold(node, stdin):
    node.refuses("hold", "has no hold", stdin)


def test_no_password_counts_as_set_without_authentication(node, etcd, capsys):
    etcd.answer("auth/authenticate", AuthNotEnabled("authentication is not enabled"))
    node.run("outdated-logins --auth-off", LOGINS)
    assert '{"outdated": ["pg"]}' in capsys.readouterr().out


def test_no_interim_user_is_made_without_roles_to_copy(node, etcd, writes):
    etcd.answer("auth/user/get", NotFound("user name not found"))
    node.refuses("interim-users", "etcd has no user pg", LOGINS)
    assert writes == []


@pytest.mark.parametrize("kind", ["user", "role"])
def test_root_is_not_retired(node, kind):
    node.refuses(f"retire --{kind} root", Code("root-is-built-in", kind=kind))


@pytest.mark.parametrize(("user", "deleted"), [("pg", ["user/delete"]), ("old", [])])
def test_only_the_interim_users_of_the_named_user_are_retired(node, writes, user, deleted):
    node.run(f"retire --interim {user}", f"{ROOT}\n")
    assert writes == deleted
