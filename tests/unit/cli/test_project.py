"""The backend of the project in the current directory."""

import json
import os
import pwd
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.cli import project
from etcd_component.cli.commands import completion
from etcd_component.model.errors import InvalidInventory
from etcd_component.observe.pulumi_arguments import Invocation
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.ssh.workstation import paths


def test_the_login_is_read_where_pulumi_keeps_it_even_if_home_differs(tmp_path, monkeypatch):
    for name in ("account", "home"):
        (tmp_path / name / ".pulumi").mkdir(parents=True)
        login = json.dumps({"current": f"file:///{name}"})
        (tmp_path / name / ".pulumi/credentials.json").write_text(login)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("PULUMI_HOME", raising=False)
    monkeypatch.delenv("PULUMI_BACKEND_URL", raising=False)
    monkeypatch.setattr(pwd, "getpwuid", lambda _: SimpleNamespace(pw_dir=tmp_path / "account"))
    assert project.backend_url() == "file:///account"


@pytest.fixture
def whoami(tmp_path, monkeypatch):
    """Encrypts the login, and takes what `pulumi` answers. Returns the file with its calls."""
    (tmp_path / "credentials.json").write_text('{"$pulumiSecureStore": 1, "data": "AAAA"}')
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PULUMI_HOME", str(tmp_path))
    monkeypatch.setenv("PULUMI_ACCESS_TOKEN", "would-log-in")
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.delenv("PULUMI_BACKEND_URL", raising=False)

    def answer(line):
        script = tmp_path / "pulumi"
        script.write_text(f'#!/bin/sh\necho "$*$PULUMI_ACCESS_TOKEN" >> {tmp_path}/calls\n{line}\n')
        script.chmod(0o700)
        return tmp_path / "calls"

    return answer


@pytest.mark.parametrize(
    ("line", "url"),
    [
        ("""echo '{"user": "a", "url": "file://~/state"}'""", "file://~/state"),
        ("""echo '{"user": "a", "url": "https://app.example.com"}'""", "https://api.example.com"),
        ("exit 255", ""),
    ],
)
def test_pulumi_is_asked_once_for_an_encrypted_login_and_cannot_log_in(whoami, line, url):
    calls = whoami(line)
    assert project.backend_url() == project.backend_url() == url
    assert calls.read_text() == "whoami --json --non-interactive\n"


@pytest.mark.parametrize(
    ("line", "is_encrypted", "count"),
    [("exit 255", True, 1), ("""echo '{"url": "s3://a"}'""", True, 0), ("exit 255", False, 0)],
)
def test_a_program_warns_if_pulumi_does_not_name_the_backend(
    whoami, monkeypatch, line, is_encrypted, count
):
    whoami(line)
    if not is_encrypted:
        Path("credentials.json").unlink()
    warnings = []
    monkeypatch.setattr(display, "warn", warnings.append)
    monkeypatch.setattr(run, "_full_stack_name", lambda: "organization/etcd/prod")
    run._keep_whole_state(SimpleNamespace(invoked=Invocation()))
    assert ["gets no copy" in each for each in warnings] == [True] * count


def test_pulumi_is_not_asked_without_need(whoami, tmp_path):
    calls = whoami("exit 1")
    (tmp_path / "Pulumi.yaml").write_text("backend: {url: 's3://a'}")
    assert project.backend_url() == "s3://a"
    (tmp_path / "Pulumi.yaml").unlink()
    (tmp_path / "credentials.json").unlink()
    assert project.backend_url() == ""
    assert not calls.exists()


@pytest.mark.parametrize("read", [project.backend_url, paths.program_directory])
@pytest.mark.parametrize("rest", ["---\na: b", "a: " + "[" * 5000 + "]" * 5000])
def test_a_project_file_that_cannot_be_parsed_is_refused(tmp_path, monkeypatch, read, rest):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Pulumi.yaml").write_text(f"backend: {{url: 'file://~'}}\n{rest}")
    with pytest.raises(InvalidInventory, match=r"Pulumi\.yaml, line 2: "):
        read()


def test_completion_offers_no_stack_if_the_project_file_is_invalid(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Pulumi.yaml").write_text("name: [")
    assert not completion._complete_value(SimpleNamespace(metavar="STACK"))
