"""Numbers and booleans have the same values in a stack file and in an inventory file."""

import textwrap
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component import inventory
from etcd_component.inventory.stack_file import as_written, settings

ENGINE: dict[str, Any] = {
    "010": 8,
    "-010": -8,
    "08": 8,
    "0x10": 16,
    "0o10": 8,
    "0b11": 3,
    "1_000": 1000,
    "1e3": 1000,
    "1.0e+3": 1000,
    "3.10": 3.1,
    "2379": 2379,
    "+5": 5,
    "2000.0": 2000,
    '"010"': "010",
    '"2379"': "2379",
    "no": "no",
    "yes": "yes",
    "true": True,
    "~": None,
    "1:30": "1:30",
}
"""The value that Pulumi 3.274 passes to the program for each notation, as measured."""


@pytest.fixture
def stack(tmp_path: Path) -> Callable[[str, dict[str, Any]], Callable[[str], Any]]:
    """Makes a `get` for settings from the text of a stack file and the values of Pulumi."""

    def make(notation: str, engine: dict[str, Any]) -> Callable[[str], Any]:
        file = tmp_path / "Pulumi.prod.yaml"
        file.write_text("config:\n" + textwrap.indent(textwrap.dedent(notation), "  "))
        return as_written(engine.get, "organisation/etcd/prod", tmp_path)

    return make


@pytest.mark.parametrize("notation", ENGINE)
@pytest.mark.parametrize("name", ["etcd_port", "etcd_safeguard", "etcd_quota", "etcd_cluster"])
def test_inventory_file_and_stack_file_accept_the_same_values(
    stack: Callable[..., Any],
    yaml_file: Callable[..., Path],
    errors: Callable[..., Any],
    read: Callable[..., Any],
    notation: str,
    name: str,
) -> None:
    def tree(value: Any) -> dict[str, Any]:
        return {"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": {name: value}}}

    text = f"etcd: {{hosts: {{a: {{etcd_seq: 1}}}}, vars: {{{name}: {notation}}}}}"
    get = stack(f"etcd:inventory: {{{text}}}\n", {"inventory": tree(ENGINE[notation])})
    from_file = inventory.read_file(yaml_file(text))
    from_stack = get("inventory")
    assert errors(from_stack) == errors(from_file)
    if not errors(from_file):
        assert read(from_stack) == read(from_file)


@pytest.mark.parametrize(
    ("notation", "engine", "value"),
    [
        ("etcd:sshPort: 022", "18", "022"),
        ("etcd:sshPort: 22", "22", "22"),
        ("etcd:sshPort: '022'", "022", "022"),
        ("sshPort: 0x16", "22", "0x16"),
        ("etcd:sshPort: 022", "2222", "2222"),  # overridden by `pulumi up -c`
        ("etcd:sshPort: {secure: AAA}", "22", "22"),
        ("etcd:sshUser: 022", "22", "22"),
        ("etcd:sshPort: .inf", "22", "22"),
    ],
)
def test_ambiguous_numbers_stay_text(
    stack: Callable[..., Any], notation: str, engine: str, value: str
) -> None:
    assert stack(notation, {"sshPort": engine})("sshPort") == value


def test_ambiguous_numbers_in_lists_and_merged_mappings_stay_text(
    stack: Callable[..., Any],
) -> None:
    get = stack(
        """
        etcd:inventory:
          a: &a { port: 010, name: x }
          b: { <<: *a, name: 0x10, list: [1, 1_0, [010]] }
        """,
        {
            "inventory": {
                "a": {"port": 8, "name": "x"},
                "b": {"port": 8, "name": 16, "list": [1, 10, [8]]},
            }
        },
    )
    assert get("inventory") == {
        "a": {"port": "010", "name": "x"},
        "b": {"port": "010", "name": "0x10", "list": [1, "1_0", ["010"]]},
    }


@pytest.mark.parametrize(
    "content", ["", "config:\n", "config: [1]\n", "a: [\n", "config: &a [*a]\n"]
)
def test_without_a_readable_stack_file_the_values_of_pulumi_are_used(
    tmp_path: Path, content: str
) -> None:
    (tmp_path / "Pulumi.prod.yaml").write_text(content)
    for name in ("prod", "other"):
        assert as_written({"sshPort": "8"}.get, name, tmp_path)("sshPort") == "8"
        assert as_written({"sshPort": "8"}.get, name, tmp_path)("sshUser") is None


def test_secrets_in_the_settings_of_a_stack_file_stay_encrypted(tmp_path: Path) -> None:
    encrypted = {"secure": "AAABAKo="}
    config = {"etcd:etcd_root_password": encrypted, "etcd:sshUser": "admin"}
    text = yaml.safe_dump({"config": config})
    (tmp_path / "Pulumi.prod.yaml").write_text(text)
    result = settings("acme/etcd/prod", tmp_path)
    assert result == {"etcd_root_password": encrypted, "sshUser": "admin"}
    assert settings("other", tmp_path) == {}


@pytest.mark.parametrize(
    ("project", "text", "used"),
    [
        ("Pulumi.yaml", "name: etcd", "Pulumi.prod.yaml"),
        ("Pulumi.yaml", "stackConfigDir: stacks", "stacks/Pulumi.prod.yaml"),
        ("Pulumi.yml", "stackConfigDir: other", "other/Pulumi.prod.yml"),
    ],
)
def test_the_file_that_the_engine_uses_is_read_each_time(tmp_path, project, text, used):
    (tmp_path / project).write_text(text)
    for name in ("Pulumi.prod.yaml", "stacks/Pulumi.prod.yaml", "other/Pulumi.prod.yml", "given"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(f"config: {{etcd:sshUser: {name}}}")
    assert settings("prod", tmp_path) == settings("prod", tmp_path / "other") == {"sshUser": used}
    assert settings("prod", tmp_path, tmp_path / "given") == {"sshUser": "given"}
    (tmp_path / used).write_text("")
    assert settings("prod", tmp_path) == {}
