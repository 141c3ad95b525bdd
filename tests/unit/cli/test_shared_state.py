"""The commands notice an outdated secrets provider, and a state that cannot be read."""

import json
import subprocess
import sys

import pytest

from etcd_component.cli.commands import up
from etcd_component.cli.main import main

PASSPHRASE = {"type": "passphrase", "state": {"salt": "v1:salt"}}
KEY_SERVICE = {"type": "cloud", "state": {"url": "awskms://new", "encryptedkey": "bmV3"}}
PULUMI_CLOUD = {"type": "service", "state": {}}
SALT = "encryptionsalt: v1:salt\n"
KEY = "secretsprovider: awskms://new\nencryptedkey: bmV3\n"
FALLBACK = "PULUMI_FALLBACK_TO_STATE_SECRETS_MANAGER"
STARTED = 42


@pytest.fixture
def run(monkeypatch, tmp_path, capsys):
    """Return the exit status and the errors of a command. Each `pulumi` fails with `error`."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PULUMI_BACKEND_URL", "s3://state")
    for name in "PULUMI_STACK", FALLBACK:
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "Pulumi.yaml").write_text("name: etcd\n")
    monkeypatch.setattr(up, "pulumi", lambda *_, **__: STARTED)

    def run(line, file="", provider=None, error=""):
        def pulumi(words, **_):
            answer = {"deployment": {"secrets_providers": provider}} if "export" in words else {}
            return subprocess.CompletedProcess(words, bool(error), json.dumps(answer), error)

        (tmp_path / "Pulumi.prod.yaml").write_text(file)
        monkeypatch.setattr(subprocess, "run", pulumi)
        monkeypatch.setattr(sys, "argv", ["etcd-cluster", *line.split()])
        return main(), " ".join(capsys.readouterr().err.split())

    return run


@pytest.mark.parametrize("command", ["up", "preview"])
@pytest.mark.parametrize(
    ("file", "provider"),
    [
        (SALT, KEY_SERVICE),
        (SALT + "secretsprovider: passphrase", KEY_SERVICE),
        (SALT + "secretsprovider: default", KEY_SERVICE),
        ("config: {}", KEY_SERVICE),
        (SALT, PULUMI_CLOUD),
    ],
)
def test_a_passphrase_does_not_replace_a_key_service(run, command, file, provider):
    status, said = run(f"{command} prod", file, provider)
    assert status == 1
    assert "`pulumi stack change-secrets-provider PROVIDER --stack prod`" in said


@pytest.mark.parametrize(
    ("file", "provider"),
    [
        (SALT, PASSPHRASE),
        (SALT, None),
        (KEY, None),
        (KEY, KEY_SERVICE),
        (KEY + SALT, KEY_SERVICE),
        (KEY.replace("//new", "//new?profile=mine"), KEY_SERVICE),
    ],
)
def test_the_provider_of_the_state_is_accepted(run, file, provider):
    assert run("up prod", file, provider) == (STARTED, "")


@pytest.mark.parametrize("variable", [(FALLBACK, "true"), ("PULUMI_BACKEND_URL", "https://cloud")])
def test_a_file_without_a_provider_may_have_another_default(run, monkeypatch, variable):
    monkeypatch.setenv(*variable)
    assert run("up prod", "config: {}", PULUMI_CLOUD) == (STARTED, "")


@pytest.mark.parametrize("provider", [KEY_SERVICE, PASSPHRASE, PULUMI_CLOUD])
def test_another_key_only_gets_a_warning_because_the_state_may_be_the_older_one(run, provider):
    status, said = run("up prod", KEY.replace("bmV3", "b2xk"), provider)
    assert status == STARTED
    assert said.startswith("warning: the stack file has another encryption key")


@pytest.mark.parametrize(("default", "named", "status"), [(KEY, SALT, 1), (SALT, KEY, STARTED)])
def test_the_file_of_config_file_counts(run, tmp_path, default, named, status):
    (tmp_path / "other.yaml").write_text(named)
    assert run("up prod -- --config-file other.yaml", default, KEY_SERVICE)[0] == status


@pytest.mark.parametrize("line", ["status", "status prod", "up"])
@pytest.mark.parametrize("error", ["ExpiredToken", "connection refused"])
def test_an_unreadable_state_leads_to_the_nodes(run, line, error):
    _, said = run(line, error=error)
    assert "cannot read the state" in said
    assert error in said
    assert "`etcd-node status`" in said
    assert "Name a stack" not in said


def test_a_missing_stack_is_no_unreadable_state(run):
    _, unselected = run("status", error="error: no stack selected; please use")
    _, misspelt = run("status prd", error="error: no stack named 'prd' found")
    assert "Name a stack" in unselected
    assert "etcd-node" not in unselected + misspelt
