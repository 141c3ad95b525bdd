"""A trial of a login shows what the program itself would meet."""

import itertools
import os
import threading
from unittest.mock import Mock

import pytest

from etcd_component.etcd_api import errors
from etcd_component.guest.programs import access, etcd_login
from etcd_component.guest.system import accounts
from tests.unit.guest.database_server import OTHER_USER


@pytest.fixture
def settings(public_server, etcd):
    public_server.copy(etcd.bundle(), "tls")
    return access.from_variables((public_server.etc / "tls/etcdctl.env").read_text())


def log_in(settings, kind="patroni", account=None):
    etcd_login.log_in(account or accounts.own(), settings, kind, "/pg/main/")


def test_the_password_of_any_kind_of_client_is_tried(settings):
    with pytest.raises(errors.WrongPassword):
        log_in(settings._replace(password="wrong"), "generic")


def test_patronis_rights_are_tried_without_a_password_too(settings, etcd):
    etcd.grants = False
    log_in(settings._replace(password=""), "generic")
    with pytest.raises(errors.NoLogin):
        log_in(settings._replace(password=""))


@pytest.mark.parametrize("part", ["ca", "cert"])
def test_a_file_that_is_not_set_is_not_called_damaged(settings, part):
    with pytest.raises(errors.ApiError, match="it has no certificate or no CA"):
        log_in(settings._replace(paths=settings.paths._replace(**{part: ""})))


def test_a_damaged_key_is_a_fault_of_the_files(settings):
    os.truncate(settings.paths.key, 50)
    with pytest.raises(etcd_login.UnusableFiles, match="is damaged"):
        log_in(settings)


@pytest.mark.root
def test_a_file_that_only_root_can_read_is_named(settings):
    with pytest.raises(etcd_login.UnusableFiles, match=f"cannot read {settings.paths.ca}"):
        log_in(settings, account=accounts.find(OTHER_USER))


@pytest.mark.root
@pytest.mark.parametrize("ask", [etcd_login.handshakes, etcd_login.cluster_ids])
def test_no_thread_gives_the_others_roots_rights_back(settings, monkeypatch, ask):
    users = []

    def for_each(function, urls):
        results = []
        for url in urls:
            results.append(function(url))
            users.append(os.geteuid())
        return results

    monkeypatch.setattr(etcd_login, "for_each", for_each)
    ask(accounts.find(OTHER_USER), settings)
    assert {*users} == {OTHER_USER}


def test_one_stalled_connection_makes_no_member_unreachable(settings, monkeypatch):
    numbers, is_repeated = itertools.count(), threading.Event()

    def stall_once(*_, **__):
        if next(numbers) == 0:
            is_repeated.wait(10)
            raise errors.AnswerTimeout("no answer in time")
        is_repeated.set()

    monkeypatch.setattr(etcd_login, "_HEAD_START", 0)
    monkeypatch.setattr(etcd_login, "_ask", stall_once)
    assert etcd_login.try_endpoints(accounts.own(), settings) == {settings.urls[0]: None}


def test_a_quick_rejection_is_not_tried_again(settings, monkeypatch):
    monkeypatch.setattr(etcd_login, "_ask", ask := Mock(side_effect=errors.ConnectionLost()))
    assert etcd_login.handshakes(accounts.own(), settings) == {settings.urls[0]: ask.side_effect}
    assert ask.call_count == 1
