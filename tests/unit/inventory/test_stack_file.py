"""Numbers and booleans have the same values in a stack file and in an inventory file."""

import textwrap
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component import inventory
from etcd_component.cli.stack import Stack
from etcd_component.inventory.stack_file import (
    as_written,
    empty_secret_warnings,
    settings,
    warnings,
)
from etcd_component.model.errors import InvalidInventory
from etcd_component.resources.components import program
from tests.unit.helpers.program.real_run import as_in_a_real_run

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
    "2024-01-02": "2024-01-02 00:00:00 +0000 UTC",
    "2024-01-02T03:04:05.5+01:00": "2024-01-02 03:04:05.5 +0100 +0100",
    "12345678901234567890123": 1.2345678901234568e22,
    "!abc def": "def",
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
@pytest.mark.parametrize(
    "name", ["etcd_port", "etcd_safeguard", "etcd_quota", "etcd_root_password"]
)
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


@pytest.mark.parametrize("content", ["", "config:\n", "config: [1]\n"])
def test_without_settings_in_the_stack_file_the_values_of_pulumi_are_used(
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


@pytest.mark.parametrize(
    ("written", "engine"),
    [
        ("2024-1-2 3:4:5", "2024-01-02 03:04:05 +0000 UTC"),
        ("True", "true"),
        ("+5", "5"),
        ("2000.0", "2000"),
        ("1e30", "1e+30"),
        ("007", "7"),
    ],
)
def test_a_password_stays_as_written_with_a_warning(tmp_path, stack, written, engine):
    for notation, warned in ((written, 1), (f"'{written}'", 0)):
        value = engine if warned else written
        get = stack(f"etcd:etcd_root_password: {notation}", {"etcd_root_password": value})
        assert get("etcd_root_password") == written
        messages = warnings("prod", tmp_path)
        assert len(messages) == warned
        assert all("line 2: " in each and written not in each for each in messages)


def test_a_stack_file_above_a_symbolic_link_is_found_as_by_pulumi(tmp_path, monkeypatch):
    (project := tmp_path / "real/project").mkdir(parents=True)
    (project / "Pulumi.yaml").write_text("stackConfigDir: ..")
    (tmp_path / "Pulumi.prod.yaml").write_text("config: {etcd:sshUser: a}")
    (tmp_path / "link").symlink_to(project)
    monkeypatch.setenv("PWD", str(tmp_path / "link"))
    assert settings("prod", project) == {"sshUser": "a"}


def test_names_stay_as_written(tmp_path, stack):
    date = "2024-01-02 00:00:00 +0000 UTC"
    users = {"8": "a", "1000": "b", date: "c", "no": "d", "true": "e", "1.1": 8, "5": "g"}
    get = stack(
        """\
        etcd:inventory:
          mode: 0755
          etcd_users: {010: a, 1e3: b, 2024-01-02: c, no: d, True: e, 1.10: 010, 5: g}
        """,
        {"inventory": {"mode": 493, "etcd_users": users}},
    )
    names = ["010", "1e3", "2024-01-02", "no", "True", "1.10", "5"]
    assert get("inventory")["etcd_users"] == dict(zip(names, [*"abcde", "010", "g"], strict=True))
    (warning,) = warnings("prod", tmp_path)
    assert "line 4: " in warning


def test_a_password_that_yaml_drops_is_reported(tmp_path, stack):
    get = stack("etcd:etcd_root_password: !s3cret", {})
    with pytest.raises(InvalidInventory, match="write it in quotes") as refusal:
        inventory.load(get, {}, offline=True)
    assert "s3cret" not in str(refusal.value)
    stack("etcd:etcd_root_password: #s3cret", {})
    (warning,) = warnings("prod", tmp_path)
    assert "etcd:etcd_root_password has no value" in warning


def test_a_stack_file_in_utf_16_is_read(tmp_path):
    (tmp_path / "Pulumi.prod.yaml").write_text("config:\r\n  etcd:sshPort: 022\r\n", "utf-16")
    assert as_written({"sshPort": "18"}.get, "prod", tmp_path)("sshPort") == "022"


@pytest.mark.parametrize(
    ("written", "value", "count"),
    [('""', "", 1), ("{secure: v1:a:b}", "", 1), ("{secure: v1:a:b}", "word", 0), ("", "", 0)],
)
def test_a_secret_that_was_set_to_an_empty_text_gets_a_warning(tmp_path, written, value, count):
    (tmp_path / "Pulumi.prod.yaml").write_text(f"config:\n  etcd:etcd_root_password: {written}\n")
    assert len(empty_secret_warnings({"etcd_root_password": value}.get, "prod", tmp_path)) == count


@pytest.mark.parametrize("other_file", [None, "other.yaml"])
def test_the_error_for_an_empty_stack_names_its_file(other_file, tmp_path, monkeypatch):
    (tmp_path / "Pulumi.yaml").write_text("stackConfigDir: stacks\n")
    as_in_a_real_run(monkeypatch, program)
    monkeypatch.setattr(program.pulumi, "get_root_directory", lambda: str(tmp_path))
    monkeypatch.setattr(program.pulumi, "get_stack", lambda: "prod")
    monkeypatch.setattr(program.run, "stack_name", lambda: "prod")
    monkeypatch.setattr(program.run, "current", lambda: program.run.EngineRun(None))
    monkeypatch.setattr(program, "config_file", lambda _: other_file and tmp_path / other_file)
    with pytest.raises(InvalidInventory) as refused:
        program.load({}.get, {})
    (error,) = refused.value.errors
    assert error.location == f"{other_file or 'stacks/Pulumi.prod.yaml'}: etcd:inventory"


PASSWORD = "config:\n  etcd:etcd_root_password: 07654321\n"


@pytest.fixture(params=["program", "command"])
def read_password(request, tmp_path, monkeypatch):
    """Returns root's password from a stack file's text. Pulumi has taken it for an octal number."""
    file, passed = tmp_path / "Pulumi.prod.yaml", "2054353"
    monkeypatch.chdir(tmp_path)
    as_in_a_real_run(monkeypatch, program)
    monkeypatch.setattr(program, "_stack_file", lambda: ("prod", tmp_path, file))
    monkeypatch.setattr(program, "stack_setting", {"etcd_root_password": passed}.get)
    monkeypatch.setattr(Stack, "values", {"etcd:etcd_root_password": passed})

    def read(text):
        file.write_text(text)
        get = (
            program._settings(program.run.EngineRun().capabilities)[0]
            if request.param == "program"
            else Stack("prod")._get
        )
        return get("etcd_root_password")

    return read


@pytest.mark.parametrize(
    ("rest", "fix", "corrected"),
    [
        ("---\nnote: former\n", "keep one document", ""),
        ("  a:b: [&x 1, &x 2]\n", "unique name", "  a:b: [&x 1, &y 2]\n"),
        ("  a:b: !!c d\n", "in quotes", "  a:b: '!!c d'\n"),
        ("  a:b: {c:, d: 1}\n", "a space after the colon", "  a:b: {c: , d: 1}\n"),
        (f"  a:b: {'[' * 50}{']' * 50}\n", "fewer levels", "  a:b: [https://a/?b, c\td]\n"),
    ],
)
def test_a_stack_file_that_only_pulumi_reads_is_refused(read_password, rest, fix, corrected):
    errors = (program.pulumi.RunError, InvalidInventory)
    with pytest.raises(errors, match=rf"prod\.yaml, line 3: .*{fix}") as refused:
        read_password(PASSWORD + rest)
    assert "7654321" not in str(refused.value)
    assert read_password(PASSWORD + corrected) == "07654321"


def test_the_tag_unsafe_keeps_braces_in_a_stack_file(stack):
    text = "{etcd: {hosts: {a: {etcd_seq: 1}}, vars: {etcd_root_password: TAG'r4{{Vn!8e}}Tq2w'}}}"
    passed = {"inventory": yaml.safe_load(text.replace("TAG", ""))}
    get = stack("etcd:inventory: " + text.replace("TAG", "!unsafe "), passed)
    (cluster,) = inventory.load(get, {}, offline=True).clusters
    assert cluster.settings.root_password == "r4{{Vn!8e}}Tq2w"
