"""A login counts as loaded only while Patroni cannot have read another one."""

import json
import shutil
import time

import pytest

from etcd_component.guest.patroni import memory, reloading
from etcd_component.shared.protocol.delivery import LOOK, RELOAD
from tests.unit.guest.database_server import OWN

EXTRA = "etcd3: {password: secret-outdated}\n"


def is_loaded(server, bundle):
    return server.visit(bundle, LOOK, tries_login=False).programs[0].has_loaded_login


@pytest.fixture
def bundle(etcd):
    return etcd.bundle()


@pytest.fixture(params=["no note", "note", "note of 0.8"])
def start(request, server, bundle):
    def run():
        server.visit(bundle, tries_login=False)
        server.start()
        if request.param != "no note":
            server.visit(bundle, tries_login=False)
            (path,) = memory.DIRECTORY.glob("[0-9]*")
        if request.param == "note of 0.8":
            note = json.loads(path.read_text())
            path.write_text(json.dumps({key: note[key] for key in ("paths", "loaded", "due")}))
        assert is_loaded(server, bundle)
        time.sleep(0.02)  # The clock of files ticks every 10 ms.

    return run


@pytest.mark.parametrize("name", ["patroni/zzz.yml", "secrets/linked.yml"])
def test_an_extra_file_that_came_and_went_may_have_been_loaded(server, bundle, start, name):
    server.write("patroni/own.yml", OWN)
    (server.etc / "secrets").mkdir()
    (server.etc / "patroni/zzzz.yaml").symlink_to("../secrets/linked.yml")
    (server.etc / "patroni/loop.yml").symlink_to("../patroni/loop.yml")
    server.install("patroni")
    start()
    server.write(name, EXTRA).unlink()
    assert not is_loaded(server, bundle)
    server.visit(bundle)
    assert not is_loaded(server, bundle)


@pytest.mark.parametrize("moved", ["current", "versions/1"])
def test_a_link_or_directory_that_was_swapped_may_have_led_elsewhere(server, bundle, start, moved):
    server.write("versions/1/config.yml", OWN + server.copy(bundle))
    (server.etc / "current").symlink_to("versions/1")
    (server.etc / "config.yml").symlink_to("current/config.yml")
    server.install("config.yml")
    start()
    (server.etc / moved).rename(server.etc / "aside").rename(server.etc / moved)
    assert not is_loaded(server, bundle)


def test_a_variable_does_not_replace_a_deleted_file(server, bundle, start, monkeypatch):
    monkeypatch.setattr(reloading, "os", None)
    text = OWN + server.copy(bundle)
    server.install(file := server.write("own/config.yml", text), PATRONI_CONFIGURATION=text)
    start()
    shutil.rmtree(file.parent)
    assert not is_loaded(server, bundle)
    assert "has no configuration file" in server.visit(bundle, RELOAD).error


def test_a_file_beside_patronis_only_one_changes_nothing(server, bundle, start):
    server.one_file(bundle)
    start()
    server.write("patroni/zzz.yml", EXTRA)
    assert is_loaded(server, bundle)


def test_a_renewal_within_patronis_directory_keeps_the_proof(server, etcd, bundle, start):
    server.write("patroni/own.yml", OWN)
    server.copy(bundle, "patroni")
    server.install("patroni")
    start()
    assert server.visit(etcd.renewed(bundle)).directory == str(server.etc / "patroni")
    assert is_loaded(server, bundle)


def test_a_variable_that_patroni_may_ignore_does_not_hide_a_new_password(server, etcd, bundle):
    file = server.one_file(etcd.bundle(), PATRONI_ETCD3_PASSWORD=bundle.password)
    server.start()
    assert str(file) in server.visit(bundle, config=file).written
    assert not is_loaded(server, bundle)
