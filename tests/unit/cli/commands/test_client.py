"""The files of a client: quoting, file modes and errors."""

from __future__ import annotations

import json
import shutil
import stat
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component.cli import main as command_line
from etcd_component.model import Client, Permission
from etcd_component.model.decoding import from_json
from etcd_component.model.errors import ReportedError
from etcd_component.render import client_files
from etcd_component.render.client_files import ClientBundle
from tests.unit.helpers.clients.bundles import AWKWARD, client_bundle, write_client_bundle
from tests.unit.helpers.program.recording import cluster, recorded


def text(name: str, bundle: ClientBundle, directory: str | None = None) -> str:
    return dict(client_files.config_files(bundle, directory))[name]


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Sets the outputs of the stack to those with these clients."""

    def offer(*clients: ClientBundle) -> None:
        by_cluster: dict[str, dict[str, Any]] = {}
        for client in clients:
            by_cluster.setdefault(client.cluster, {})[client.user] = client.output
        outputs = json.loads(json.dumps({"clients": by_cluster}))
        monkeypatch.setattr(
            "etcd_component.cli.commands.outputs.read_revealed", lambda stack: outputs
        )

    return offer


@pytest.mark.parametrize("password", AWKWARD)
@pytest.mark.parametrize("kind", ["patroni", "vip-manager"])
def test_any_password_is_quoted_for_yaml(kind: Any, password: str) -> None:
    (name, text), _ = client_files.config_files(client_bundle(kind=kind, password=password))
    parsed = yaml.safe_load(text)
    assert (
        parsed["etcd3"]["password"] if kind == "patroni" else parsed["etcd-password"]
    ) == password
    # Without quotes, other YAML parsers may read a number.
    assert 'password: "' in text, name


@pytest.mark.parametrize("shell", ["sh", "bash"])
@pytest.mark.parametrize("password", AWKWARD)
def test_any_password_is_quoted_for_a_shell(password: str, shell: str) -> None:
    lines = text("etcdctl.env", client_bundle(password=password), "/a place/with $signs")
    done = subprocess.run(
        [shell, "-c", f'{lines}printf "%s|%s" "$ETCDCTL_PASSWORD" "$ETCDCTL_KEY"'],
        capture_output=True,
        text=True,
        check=True,
    )
    assert done.stdout == f"{password}|/a place/with $signs/client.key"
    assert done.stderr == ""


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({}, ""),
        ({"NO_PROXY": "a.example"}, "a.example"),
        ({"no_proxy": "b.example"}, "b.example"),
        ({"NO_PROXY": "a.example", "no_proxy": "b.example"}, "a.example"),
    ],
)
def test_etcdctl_bypasses_a_proxy(before: dict[str, str], after: str) -> None:
    lines = text("etcdctl.env", client_bundle(), "/place")
    done = subprocess.run(
        ["sh", "-euc", f'{lines}printf %s "$NO_PROXY"'],
        env=before,
        capture_output=True,
        text=True,
        check=True,
    )
    first, *others = done.stdout.split(",")
    assert first == after
    assert others == [
        endpoint.rpartition(":")[0].strip("[]") for endpoint in client_bundle().endpoints
    ]


@pytest.mark.parametrize(
    ("prefix", "expected"),
    [
        ("/pg/main/", {"namespace": "/pg", "scope": "main"}),
        ("/db/pg/7/", {"namespace": "/db/pg", "scope": "7"}),
        ("/service/", {"namespace": "/service"}),
    ],
)
def test_the_prefix_of_patroni_is_its_namespace_and_scope(
    prefix: str, expected: dict[str, str]
) -> None:
    parsed = yaml.safe_load(text("patroni.yml", client_bundle(keys=prefix)))
    etcd3 = parsed.pop("etcd3")
    assert parsed == expected
    # The path of Patroni's keys, as in patroni/dcs/__init__.py.
    base = "/" + "/".join([parsed["namespace"].strip("/"), parsed.get("scope", "any")])
    assert f"{base}/".startswith(prefix)
    assert etcd3["hosts"] == ["10.10.10.10:2379", "[fd00::1]:2379"]
    assert etcd3["cert"] == "/etc/etcd-client/pg-main/client.crt"


def test_the_file_for_vip_manager_has_its_key_and_login() -> None:
    yaml_text = text(
        "vip-manager.yml", client_bundle(kind="vip-manager", keys="/pg/main/leader"), "/x"
    )
    assert yaml.safe_load(yaml_text) == {
        "dcs-type": "etcd",
        "dcs-endpoints": ["https://10.10.10.10:2379", "https://[fd00::1]:2379"],
        "trigger-key": "/pg/main/leader",
        "etcd-user": "pg-main",
        "etcd-password": "secret password",
        "etcd-ca-file": "/x/ca.crt",
        "etcd-cert-file": "/x/client.crt",
        "etcd-key-file": "/x/client.key",
    }


def test_a_bundle_can_be_read_back_from_the_outputs() -> None:
    for kind in ("patroni", "vip-manager", "generic"):
        bundle = client_bundle(kind=kind)
        assert from_json(ClientBundle, json.loads(json.dumps(bundle.output))) == bundle
    assert "secret password" not in repr(client_bundle())
    assert "PEM of the key" not in repr(client_bundle())
    assert set(client_bundle(kind="vip-manager").output) >= {"vip_manager_yml", "etcdctl_env"}
    assert set(client_bundle().output) >= {"patroni_yml", "etcdctl_env"}


def test_the_outputs_of_clients_are_complete_and_secret() -> None:
    clients = (
        Client(
            "pg-main", "patroni", Permission("readwrite", "prefix", "/pg/main/"), "its password"
        ),
        Client("vip-main", "vip-manager", Permission("read", "key", "/pg/main/leader")),
    )
    recording = recorded(cluster(2, clients=clients))
    assert "clients" in recording.secret_outputs
    outputs = recording.outputs["etcd"]["clients"]
    assert list(outputs) == ["pg-main", "vip-main"]
    assert from_json(ClientBundle, outputs["pg-main"]) == ClientBundle(
        cluster="etcd",
        user="pg-main",
        kind="patroni",
        keys="/pg/main/",
        endpoints=("10.10.10.10:2379", "10.10.10.11:2379"),
        password="its password",
        ca="certPem of etcd-ca\n",
        cert="certPem of etcd:pg-main\n",
        key="privateKeyPem of etcd:pg-main\n",
    )
    assert len(from_json(ClientBundle, outputs["vip-main"]).password) == 32
    assert recorded(cluster(1)).outputs["etcd"]["clients"] == {}


def test_files_are_private_and_written_only_when_they_change(
    stack: Callable[..., None], tmp_path: Path
) -> None:
    directory = tmp_path / "made" / "pg-main"
    stack(client_bundle())
    assert {*write_client_bundle("prod", "pg-main", directory), ".gitignore"} == {
        path.name for path in directory.iterdir()
    }
    assert stat.S_IMODE(directory.stat().st_mode) == 0o700
    assert {stat.S_IMODE(path.stat().st_mode) for path in directory.iterdir()} == {0o600}
    assert yaml.safe_load((directory / "patroni.yml").read_text())["etcd3"]["key"] == str(
        directory / "client.key"
    )
    assert write_client_bundle("prod", "pg-main", directory) == []

    (directory / "client.key").chmod(0o644)
    stack(client_bundle(password="another"))
    assert write_client_bundle("prod", "pg-main", directory) == [
        "client.key",
        "patroni.yml",
        "etcdctl.env",
    ]
    assert stat.S_IMODE((directory / "client.key").stat().st_mode) == 0o600
    changed = write_client_bundle("prod", "pg-main", directory, target="/etc/patroni/etcd")
    assert changed == ["patroni.yml", "etcdctl.env"]
    assert '  cacert: "/etc/patroni/etcd/ca.crt"\n' in (directory / "patroni.yml").read_text()


def test_an_unknown_client_is_an_error_with_a_suggestion(
    stack: Callable[..., None], tmp_path: Path
) -> None:
    stack(client_bundle(), client_bundle(user="tool", kind="generic"))
    with pytest.raises(ReportedError) as refusal:
        write_client_bundle("prod", "pgmain", tmp_path)
    assert str(refusal.value).startswith(
        "there is no client pgmain; did you mean pg-main? Existing clients: pg-main, tool. A user"
    )
    with pytest.raises(ReportedError, match="no cluster other with clients; choose one of: etcd"):
        write_client_bundle("prod", "pg-main", tmp_path, cluster="other")
    stack()
    with pytest.raises(ReportedError, match="has no clients; declare one"):
        write_client_bundle("prod", "pg-main", tmp_path)
    assert not [*tmp_path.iterdir()]


def test_a_client_of_two_clusters_needs_the_cluster(
    stack: Callable[..., None], tmp_path: Path
) -> None:
    stack(
        client_bundle(),
        client_bundle(cluster="other", password="of the other"),
        client_bundle(user="user"),
    )
    with pytest.raises(ReportedError, match="such as --cluster etcd"):
        write_client_bundle("prod", "pg-main", tmp_path)
    write_client_bundle("prod", "pg-main", tmp_path, cluster="other")
    assert "of the other" in (tmp_path / "patroni.yml").read_text()
    assert write_client_bundle("prod", "user", tmp_path / "user")


def test_the_command_line_prints_file_names_and_no_secret(
    stack: Callable[..., None],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stack(client_bundle())
    argv = ["etcd_component", "client", "prod"]
    monkeypatch.setattr("sys.argv", [*argv, "pg-main", str(tmp_path), "--at", "/etc/patroni/etcd"])
    assert command_line.main() == 0
    assert command_line.main() == 0
    monkeypatch.setattr("sys.argv", [*argv, "pg", str(tmp_path)])
    assert command_line.main() == 1
    output = capsys.readouterr()
    names = "client.key, client.crt, ca.crt, patroni.yml, etcdctl.env"
    assert output.out == (
        f"pg-main: wrote {names} ({tmp_path})\npg-main: all files are up to date ({tmp_path})\n"
    )
    assert output.err.startswith("client: there is no client pg; ")
    assert not [
        secret for secret in ("secret password", "PEM") if secret in output.out + output.err
    ]


def test_an_error_of_pulumi_is_reported(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    fake = tmp_path / "pulumi"
    fake.write_text("#!/bin/sh\necho 'error: no stack named '\"'prod'\"' found' >&2\nexit 255\n")
    fake.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    assert shutil.which("pulumi") == str(fake)
    with pytest.raises(ReportedError, match="no stack named 'prod' found"):
        write_client_bundle("prod", "pg-main", tmp_path / "files")
    fake.write_text("#!/bin/sh\necho '{\"deployment\": null}'\n")
    with pytest.raises(ReportedError, match="run `pulumi up`"):
        write_client_bundle("prod", "pg-main", tmp_path / "files")
