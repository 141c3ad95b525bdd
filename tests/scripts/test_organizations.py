"""A stack keeps its organization, with the real `pulumi` and a stand-in for Pulumi Cloud."""

import os
import shutil
import threading
from unittest import mock

import pytest

from etcd_component.cli.commands import init
from etcd_component.cli.main import main
from etcd_component.cli.project import selected_stack
from etcd_component.state.backend import select_stack
from tests.scripts.cloud import Cloud

PERSONAL, SHARED = "ada/etcd/prod", "acme/etcd/prod"


def run(line):
    with mock.patch("sys.argv", ["etcd-cluster", *line.split()]), mock.patch("signal.signal"):
        return main()


@pytest.fixture
def cloud(tmp_path, monkeypatch):
    if shutil.which("pulumi") is None:
        pytest.skip("needs the engine: run by `dev/test`")
    (tmp_path / "etcd").mkdir()
    monkeypatch.chdir(tmp_path / "etcd")
    monkeypatch.setattr(init.environment, "install", lambda: None)
    monkeypatch.setattr(init, "_check_nodes", lambda *_: True)
    with Cloud() as server:
        shell = {
            "PATH": os.environ["PATH"],
            "PULUMI_HOME": str(tmp_path / "home"),
            "PULUMI_BACKEND_URL": server.url,
            "PULUMI_ACCESS_TOKEN": "for-a-test",
            "PULUMI_SKIP_UPDATE_CHECK": "true",
        }
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        with mock.patch.dict(os.environ, shell, clear=True):
            assert run("init --files-only --node a.invalid") == 0
            yield server
        server.shutdown()


def test_a_command_acts_on_the_selected_stack_and_not_on_its_namesake(cloud, capsys):
    cloud.stacks = {PERSONAL, SHARED}
    select_stack("acme/prod", create=False)
    assert run("destroy --skip-preview") == 1
    assert run("status") == 3
    assert {*cloud.exported} == {SHARED}
    assert "the stack acme/prod has no cluster" in capsys.readouterr().err

    assert run("removal prod") == 0
    assert cloud.exported[-1] == PERSONAL
    assert "not the selected acme/prod" in capsys.readouterr().err

    assert run("monitoring acme/prod") == 3
    assert "DIR is missing" in capsys.readouterr().err
    assert run("monitoring out/prod") == 1


def test_only_the_default_organization_is_left_out(cloud):
    cloud.stacks, cloud.default_organization = {PERSONAL, SHARED}, "acme"
    select_stack(SHARED, create=False)
    assert selected_stack() == "prod"
    os.environ["PULUMI_STACK"] = "prod"
    assert selected_stack() == "ada/prod"


def test_init_creates_the_stack_of_an_organization_and_stays_with_it(cloud):
    for flag in "--stack acme/prod", f"--stack {SHARED}", "":
        assert run(f"init --backend {cloud.url} {flag}") == 0
    assert cloud.stacks == {SHARED}
    assert selected_stack() == "acme/prod"


def test_init_warns_before_it_creates_a_namesake(cloud, capsys):
    cloud.stacks = {SHARED}
    assert run(f"init --backend {cloud.url}") == 0
    assert "`pulumi stack select acme/prod`" in capsys.readouterr().err


def test_another_backend_needs_no_organization(project, monkeypatch):
    monkeypatch.chdir(project.directory)
    monkeypatch.delenv("PULUMI_STACK", raising=False)
    with mock.patch.dict(os.environ, project.backend.environment):
        assert selected_stack() == "three"


def test_the_lock_of_a_namesake_is_not_removed(backend):
    lock = backend.put_lock("prod", 1)
    lock.write_text("")
    assert "write organization/etcd/prod" in backend.recover("acme/prod").stderr
    assert lock.exists()
