"""Settings of the stack and of the site file: their precedence, and the errors in them."""

import json
import os
import socket
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component.inventory import Configuration, load, stack_config
from etcd_component.model import releases
from etcd_component.model.errors import ConfigurationError, InvalidInventory

INVENTORY = {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1}}}}
KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\nbm90IGEga2V5\n-----END OPENSSH PRIVATE KEY-----\n"
HEX = "0123456789abcdef" * 4
RUNBOOK = "https://git.example.com/etcd/docs/alerts.md"

Load = Callable[..., Configuration]


@pytest.fixture
def load_stack(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Load:
    """Loads a stack in a temporary directory; `site_file` is the content of the site file."""
    monkeypatch.chdir(tmp_path)

    def run(
        stack: Mapping[str, Any], site_file: Mapping[str, Any] | None = None, **environ: str
    ) -> Configuration:
        environ = {"HOME": str(tmp_path / "home"), **environ}
        if site_file is not None:
            (tmp_path / "site").mkdir()
            (tmp_path / "site" / "site.yaml").write_text(yaml.safe_dump(dict(site_file)))
            environ["ETCD_SITE"] = str(tmp_path / "site" / "site.yaml")
        return load(stack.get, environ)

    return run


@pytest.fixture
def login(load_stack: Load) -> Callable[..., Any]:
    def first_login(stack: Mapping[str, Any], **more: Any) -> Any:
        plan = load_stack({"inventory": INVENTORY, "sshHostKeyChecking": False, **stack}, **more)
        return plan.clusters[0].instances[0].node.login

    return first_login


def errors(load_stack: Load, *args: Any, **more: Any) -> list[ConfigurationError]:
    with pytest.raises(InvalidInventory) as invalid:
        load_stack(*args, **more)
    return list(invalid.value.errors)


STACK = {"inventory": INVENTORY, "sshPrivateKey": KEY, "sshHostKeyChecking": "false"}
"""A stack with complete logins, so that no tool runs."""


def test_a_stack_requires_only_an_inventory_and_an_ssh_key(load_stack: Load) -> None:
    plan = load_stack(STACK)
    assert [cluster.name for cluster in plan.clusters] == ["etcd"]
    assert plan.warnings == (
        (
            "sshHostKeyChecking is false: a machine that takes over a node's address receives the"
            " cluster's keys"
        ),
    )


def test_settings_can_be_text_and_empty_settings_are_unset(load_stack: Load) -> None:
    stack = dict.fromkeys(stack_config.KEYS, "") | STACK | {"sshPort": "2222", "sshSudo": "no"}
    (cluster,) = load_stack(stack).clusters
    login = cluster.instances[0].node.login
    assert (login.user, login.port, login.sudo) == ("root", 2222, False)


def test_pulumi_yaml_declares_all_settings() -> None:
    project = yaml.safe_load((Path(__file__).parents[3] / "Pulumi.yaml").read_text())
    assert set(project["config"]) == set(stack_config.KEYS)
    for setting in project["config"].values():
        # Another default would override the site file; without a default, the setting is required.
        assert setting["default"] in ("", {})
        assert setting["description"]


def test_the_example_stack_file_has_all_settings() -> None:
    text = (Path(__file__).parents[3] / "stacks" / "Pulumi.example.yaml.txt").read_text()
    assert all(f"etcd:{key}:" in text for key in stack_config.KEYS)


def test_the_example_stack_file_has_the_default_values(load_stack: Load) -> None:
    text = (Path(__file__).parents[3] / "stacks" / "Pulumi.example.yaml.txt").read_text()
    configured = yaml.safe_load(text)["config"]["etcd:inventory"]
    hosts = {
        host: {"etcd_seq": line["etcd_seq"]} for host, line in configured["etcd"]["hosts"].items()
    }
    example = load_stack({**STACK, "inventory": configured})
    etcd = {"hosts": hosts, "vars": {"etcd_version": releases.default()}}
    default = load_stack({**STACK, "inventory": {"etcd": etcd}})
    assert (example.clusters, example.warnings) == (default.clusters, default.warnings)


@pytest.mark.parametrize(
    ("key", "text", "value"),
    [
        ("inventory", '{"a": 1}', {"a": 1}),
        ("inventory", "hello", "hello"),
        ("etcd_monitor", "{", "{"),
        ("inventory", "", None),
        ("sshPort", "22", "22"),
        ("sshPort", None, None),
    ],
)
def test_values_from_pulumi_are_parsed(key: str, text: str | None, value: Any) -> None:
    assert stack_config.parse_value(key, text) == value


@pytest.mark.parametrize("stack", ["one", "three", "five"])
def test_the_stacks_of_this_project_have_one_three_and_five_members(
    load_stack: Load, stack: str
) -> None:
    file = Path(__file__).parents[3] / "stacks" / f"Pulumi.{stack}.yaml"
    config = yaml.safe_load(file.read_text())["config"]
    assert list(config) == ["etcd:inventory"]
    (cluster,) = load_stack({**STACK, "inventory": config["etcd:inventory"]}).clusters
    size = {"one": 1, "three": 3, "five": 5}[stack]
    assert [instance.node.address for instance in cluster.voters] == [
        f"10.10.10.{9 + n}" for n in range(1, size + 1)
    ]
    assert [instance.name for instance in cluster.instances] == [
        f"etcd-{n}" for n in range(1, size + 1)
    ]


# --- precedence


def test_host_overrides_stack_overrides_site_file(login: Callable[..., Any]) -> None:
    hosts = {"10.10.10.10": {"etcd_seq": 1, "ansible_port": 4}}
    stack = {"sshUser": "stack", "sshPort": 3, "inventory": {"etcd": {"hosts": hosts}}}
    result = login(stack, site_file={"sshUser": "site", "sshPort": 2, "sshPrivateKey": KEY})
    assert (result.user, result.port, result.private_key, result.sudo) == ("stack", 4, KEY, True)


def test_a_key_of_the_stack_overrides_the_key_file_of_the_site_file(
    login: Callable[..., Any],
) -> None:
    assert login({"sshPrivateKey": KEY}, site_file={"sshPrivateKeyFile": "gone"}).private_key == KEY


def test_paths_are_relative_to_the_current_directory(
    login: Callable[..., Any], tmp_path: Path
) -> None:
    for folder in ("site", "home"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "key").write_text(KEY)
    (tmp_path / "key").write_text(KEY)
    (tmp_path / "site").rename(tmp_path / "elsewhere")
    assert login({"sshPrivateKeyFile": "key"}).private_key == KEY
    assert login({"sshPrivateKeyFile": "~/key"}).private_key == KEY
    assert login({"sshPrivateKeyFile": "elsewhere/key"}).private_key == KEY


def test_paths_in_the_site_file_are_relative_to_it(
    login: Callable[..., Any], tmp_path: Path
) -> None:
    (tmp_path / "key").write_text(KEY)
    assert login({}, site_file={"sshPrivateKeyFile": "../key"}).private_key == KEY


def test_paths_in_an_inventory_file_are_relative_to_it(load_stack: Load, tmp_path: Path) -> None:
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf" / "key").write_text(KEY)
    vars_ = {"ansible_ssh_private_key_file": "key"}
    inventory = {"all": {"vars": vars_, "children": INVENTORY}}
    (tmp_path / "conf" / "pigsty.yml").write_text(yaml.safe_dump(inventory))
    plan = load_stack({"inventoryFile": "conf/pigsty.yml", "sshHostKeyChecking": False})
    assert plan.clusters[0].instances[0].node.login.private_key == KEY


def test_the_site_file_can_set_a_mirror(load_stack: Load, tmp_path: Path) -> None:
    (tmp_path / "SHA256SUMS").write_text(f"{HEX}  etcd-v{releases.default()}-linux-amd64.tar.gz\n")
    mirror = "http://10.10.10.1/{version}/{arch}.tgz"
    (cluster,) = load_stack(
        STACK, site_file={"archiveUrl": mirror, "checksumsFile": "../SHA256SUMS"}
    ).clusters
    assert (
        cluster.settings.archive_url_for("amd64")
        == f"http://10.10.10.1/{releases.default()}/amd64.tgz"
    )
    assert cluster.settings.archive_sha256 == {"amd64": HEX}


def test_secrets_of_the_stack_apply_to_all_clusters(load_stack: Load) -> None:
    (cluster,) = load_stack({**STACK, "etcd_root_password": "hunter2"}).clusters
    assert cluster.settings.root_password == "hunter2"


@pytest.mark.parametrize(
    ("text", "user", "host", "port"),
    [
        ("gate", "dba", "gate", 22),
        ("ops@gate", "ops", "gate", 22),
        ("ops@gate:2222", "ops", "gate", 2222),
        ("ops@192.0.2.1", "ops", "192.0.2.1", 22),
        ("[fd00::1]:2222", "dba", "fd00::1", 2222),
    ],
)
def test_a_bastion_has_the_syntax_of_ssh(
    login: Callable[..., Any], text: str, user: str, host: str, port: int
) -> None:
    bastion = login({"sshBastion": text, "sshUser": "dba", "sshPrivateKey": KEY}).bastion
    assert (bastion.user, bastion.host, bastion.port) == (user, host, port)


# --- errors


@pytest.mark.parametrize(
    ("stack", "location", "problem"),
    [
        ({"sshPort": 0}, "etcd:sshPort", "0 is not between 1 and 65535"),
        ({"sshSudo": "perhaps"}, "etcd:sshSudo", "is neither true nor false"),
        ({"sshUser": "a b"}, "etcd:sshUser", "is not a user name"),
        ({"sshBastion": "a:b:c"}, "etcd:sshBastion", "is not a bastion"),
        ({"sshBastion": "me@ho!st"}, "etcd:sshBastion", "neither an IP address nor a DNS name"),
        ({"archiveUrl": "mirror"}, "etcd:archiveUrl", "is not an http or https URL"),
        ({"checksumsFile": "gone"}, "etcd:checksumsFile", "cannot be read"),
        ({"etcd_runbook_url": "docs"}, "etcd:etcd_runbook_url", "is not the URL of a page"),
        ({"etcd_runbook_url": f"{RUNBOOK}#x"}, "etcd:etcd_runbook_url", "is not the URL of a page"),
        ({"inventory": "etcd"}, "etcd:inventory", "it is text, not a mapping"),
        ({"inventoryFile": "pigsty.yml"}, "etcd:inventory", "inventoryFile is set too"),
        ({"sshPrivateKeyFile": "key"}, "etcd:sshPrivateKey", "sshPrivateKeyFile is set too"),
        ({"etcd_root_password": "x" * 73}, "etcd:etcd_root_password", "it has 73 bytes"),
        ({"etcd_ca_cert": "no"}, "etcd:etcd_ca_cert", "it is not a certificate in PEM form"),
    ],
)
def test_an_invalid_setting_is_reported(
    load_stack: Load, stack: dict[str, Any], location: str, problem: str
) -> None:
    reported = errors(load_stack, {**STACK, **stack})
    assert any(error.location == location and problem in error.problem for error in reported)


def test_errors_of_stack_site_file_and_inventory_are_reported_together(load_stack: Load) -> None:
    bad = {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 0}}}}
    reported = errors(
        load_stack,
        {**STACK, "inventory": bad, "sshPort": "x"},
        site_file={"sshUsr": "me", "sshSudo": 3},
    )
    assert {error.location.rpartition("/")[2] for error in reported} == {
        "etcd:sshPort",
        "site.yaml: sshUsr",
        "site.yaml: sshSudo",
        "etcd.hosts.10.10.10.10.etcd_seq",
    }


def test_an_invalid_setting_is_reported_without_a_host_key_error(load_stack: Load) -> None:
    stack = {"inventory": INVENTORY, "sshPrivateKey": KEY, "sshPort": "x"}
    assert [error.location for error in errors(load_stack, stack)] == ["etcd:sshPort"]


def test_an_unknown_setting_gets_a_suggestion(load_stack: Load) -> None:
    names = json.dumps({"etcd:sshUsr": "me", "etcd:sshUser": "me", "aws:region": "x"})
    (error,) = errors(load_stack, STACK, PULUMI_CONFIG=names)
    assert error == ConfigurationError("etcd:sshUsr", "unknown setting", "did you mean sshUser?")


def test_a_site_file_without_settings_is_reported(load_stack: Load, tmp_path: Path) -> None:
    (tmp_path / "site.yaml").write_text("- sshUser\n")
    (error,) = errors(load_stack, STACK, ETCD_SITE=str(tmp_path / "site.yaml"))
    assert error.location == f"{tmp_path}/site.yaml"
    assert error.fix == "write settings, such as sshUser: admin"


def test_a_missing_site_file_is_reported(load_stack: Load, tmp_path: Path) -> None:
    (error,) = errors(load_stack, STACK, ETCD_SITE=str(tmp_path / "gone.yaml"))
    assert error.location == f"{tmp_path}/gone.yaml"


def test_a_missing_inventory_file_is_reported(load_stack: Load, tmp_path: Path) -> None:
    (error,) = errors(load_stack, {**STACK, "inventory": {}, "inventoryFile": "gone.yml"})
    assert error.location == f"{tmp_path}/gone.yml"


def test_a_missing_inventory_is_reported_with_an_example(load_stack: Load) -> None:
    (error,) = errors(load_stack, {**STACK, "inventory": {}})
    assert error.location == "etcd:inventory"
    assert "etcd_seq: 1" in error.fix


def test_a_dead_ssh_agent_is_reported(load_stack: Load, tmp_path: Path) -> None:
    path = tmp_path / "dead"
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
    (error,) = errors(load_stack, STACK, SSH_AUTH_SOCK=str(path))
    assert error.location == "SSH_AUTH_SOCK"
    assert "`unset SSH_AUTH_SOCK`" in error.fix


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("sshPrivateKey", "ssh-ed25519 hunter2"),
        ("sshPrivateKey", ["hunter2"]),
        ("sshPrivateKeyPassphrase", ["hunter2"]),
        ("etcd_root_password", "hunter2\n"),
        ("etcd_ca_cert", "hunter2"),
        ("etcd_ca_key", "hunter2"),
        ("archiveUrl", "https://me:hunter2@mirror/{os}"),
        ("archiveUrl", "https://me:x/hunter2@mirror/etcd"),
        ("archiveUrl", "https://me:#hunter2@mirror/etcd"),
        ("archiveUrl", "me:hunter2@mirror/etcd"),
        ("archiveUrl", ["https://me:hunter2@mirror/etcd"]),
        ("sshBastion", "me:hunter2@10.10.10.1"),
        ("sshBastion", "me:hunter2@10.10.10.1:x"),
        ("sshBastion", "me:x@hunter2@10.10.10.1"),
        ("sshBastion", ["me:hunter2@10.10.10.1"]),
    ],
)
def test_no_message_contains_a_secret(load_stack: Load, key: str, value: Any) -> None:
    reported = errors(load_stack, {**STACK, key: value})
    assert reported
    assert "hunter2" not in str(reported)


def test_unknown_host_keys_of_all_hosts_are_reported_together(load_stack: Load) -> None:
    hosts = {f"10.10.10.{n}": {"etcd_seq": n} for n in range(1, 6)}
    stack = {"inventory": {"etcd": {"hosts": hosts}}, "sshPrivateKey": KEY}
    (error,) = errors(load_stack, stack, PATH=os.environ["PATH"])
    assert error.location == "etcd.hosts.10.10.10.1"
    assert "ssh-keyscan -t ed25519" in error.fix
    assert all(host in error.fix for host in hosts)
