"""The login that a running Patroni has stored is tried at our members."""

import re
import socket
from dataclasses import replace

import pytest

from dev.authority import Authority
from etcd_component.etcd_api import errors
from etcd_component.etcd_api.connection import Connection
from etcd_component.shared.protocol.delivery import LOOK, StoredLogin
from tests.unit.guest.database_server import Etcd

KEY = "/pg/main/members/db-1"


@pytest.fixture
def bundle(server, etcd):
    server.one_file(made := etcd.bundle())
    server.start()
    etcd.keys[KEY] = "{}"
    return made


@pytest.fixture
def closed_port():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{bound.getsockname()[1]}"


def edit(server, old, new):
    file = server.etc / "patroni/config.yml"
    file.write_text(file.read_text().replace(old, new))
    return file


def tried(server, bundle, **fields):
    before = server.snapshot()
    (login,) = server.visit(bundle, LOOK, members=(KEY,), tries_login=False, **fields).stored_logins
    assert server.snapshot() == before
    return login


def test_a_file_that_was_corrected_by_hand_is_not_a_loaded_login(server, bundle):
    assert tried(server, bundle) == StoredLogin(KEY, is_loaded=True)
    edit(server, bundle.password, "outdated")
    assert tried(server, bundle).is_rejected
    edit(server, "outdated", bundle.password)
    assert tried(server, bundle) == StoredLogin(KEY, is_loaded=False)


def test_a_server_says_which_of_the_advertised_hosts_are_its_own(server, bundle):
    # No packet is sent, and the names need no name server.
    hosts = "localhost", "127.0.1.1", "192.0.2.1", "a..b"
    assert server.visit(bundle, LOOK, unmatched_hosts=hosts).own_hosts == hosts[:2]


def test_only_the_running_members_of_the_request_are_tried(server, bundle):
    assert not server.visit(bundle, LOOK, members=("/pg/main/members/db-2",)).stored_logins
    server.processes, server.units = [], [server.units[0]._replace(pid=0)]
    assert not server.visit(bundle, LOOK, members=(KEY,)).stored_logins


@pytest.mark.parametrize("directory", ["", "patroni/etcd"])
def test_it_does_not_count_that_another_etcd_accepts_it(server, etcd, bundle, tmp_path, directory):
    with Etcd(tmp_path, etcd.authority) as other:
        edit(server, etcd.endpoint, other.endpoint)
        edit(server, bundle.password, other.bundle().password)
        assert tried(server, bundle, directory=directory and server.etc / directory).is_rejected


@pytest.mark.parametrize("shares_ca", [True, False])
def test_a_file_that_another_etcd_rejects_is_not_edited(server, etcd, bundle, tmp_path, shares_ca):
    with Etcd(tmp_path, etcd.authority if shares_ca else None) as other:
        file = edit(server, etcd.endpoint, other.endpoint)
        assert server.visit(bundle, config=file).programs[0].is_foreign
        assert other.endpoint in file.read_text()


def test_the_login_is_tried_at_our_members_despite_a_wrong_port(server, etcd, bundle, closed_port):
    edit(server, etcd.endpoint, closed_port)
    assert tried(server, bundle) == StoredLogin(KEY, is_loaded=False)


def test_another_address_of_a_member_leads_here(server, bundle, closed_port):
    edit(server, bundle.password, "outdated")
    report = server.visit(replace(bundle, endpoints=(closed_port,)), LOOK)
    assert not report.programs[0].is_foreign


def test_an_unreadable_key_counts(server, bundle):
    (server.etc / "patroni/etcd/client.key").unlink()
    assert tried(server, bundle).is_rejected


def test_a_member_that_is_down_hides_no_rejection(server, etcd, bundle, closed_port):
    server.write("patroni/etcd/ca.crt", Authority().pem)
    assert tried(server, replace(bundle, endpoints=(etcd.endpoint, closed_port))).is_rejected


def test_silence_is_no_rejection(server, bundle, closed_port):
    login = tried(server, replace(bundle, endpoints=(closed_port,)))
    assert (login.error, login.is_rejected) == ("connection refused", False)


def test_missing_rights_count_only_for_another_user(server, etcd, bundle):
    etcd.grants = False
    assert not tried(server, bundle).is_rejected
    assert tried(server, etcd.bundle("other")).is_rejected


@pytest.mark.parametrize("is_revoked", [True, False])
def test_a_connection_that_is_closed_again_is_a_rejection(server, bundle, monkeypatch, is_revoked):
    """The certificate of the request proves nothing, because it may be the revoked one."""
    closed = errors.ConnectionLost("closed")
    answers = iter([closed])

    def answer(*_):
        raise next(answers, closed if is_revoked else errors.ConnectionRefused("refused"))

    monkeypatch.setattr(Connection, "_request", answer)
    assert tried(server, bundle).is_rejected is is_revoked


@pytest.mark.parametrize("key", ["scope", "namespace", "name"])
def test_a_process_keeps_its_key_when_its_file_names_another(server, bundle, key):
    edit(server, bundle.password, "outdated")
    text = (server.etc / "patroni/config.yml").read_text()
    server.write("patroni/config.yml", re.sub(f"(?m)^{key}: .*", f"{key}: other", text))
    login = tried(server, bundle, local_members=(KEY,))
    assert (login.member, login.is_rejected, "other" in login.renamed_to) == (KEY, True, True)


@pytest.mark.parametrize("is_changed", [False, True])
def test_an_unreadable_file_counts_as_loaded_only_if_it_is_unchanged(server, bundle, is_changed):
    server.write("patroni/config.yml", "etcd3: [")
    if not is_changed:
        server.start()
    login = tried(server, bundle, local_members=(KEY,))
    assert (login.member, login.is_loaded, login.is_rejected) == (KEY, not is_changed, False)
    assert "config.yml" in login.error


def test_a_renamed_process_is_still_found_once_it_has_loaded_its_file(server, bundle):
    text = (server.etc / "patroni/config.yml").read_text()
    server.write("patroni/config.yml", re.sub("(?m)^name: .*", "name: other", text))
    server.start()
    login = tried(server, bundle, local_members=(KEY,))
    assert (login.member, login.is_loaded, login.error) == (KEY, True, "")


def test_no_edit_changes_a_login_from_the_environment(server, etcd):
    own = etcd.bundle()
    values = {"HOSTS": etcd.endpoint, "USERNAME": own.user, "PASSWORD": own.password}
    server.one_file(own, **{f"PATRONI_ETCD3_{name}": each for name, each in values.items()})
    server.start()
    edit(server, own.password, "outdated")
    assert tried(server, own) == StoredLogin(KEY, is_loaded=True)


def test_an_unreadable_file_behind_a_new_link_does_not_count_as_loaded(server, bundle):
    older, config = server.write("patroni/older", "etcd3: ["), server.etc / "patroni/config.yml"
    server.start()
    config.unlink()
    config.symlink_to(older)
    assert not tried(server, bundle, local_members=(KEY,)).is_loaded
