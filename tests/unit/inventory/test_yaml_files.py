"""Inventory files: the values in them, and errors with their lines."""

import contextlib
import re
from collections import ChainMap
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from etcd_component import inventory
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.text.yaml_nodes import MAX_DEPTH
from tests.unit.helpers.source_code import PACKAGE

Refusal = Callable[[str | bytes], ConfigurationError]


@pytest.fixture
def refusal(tmp_path: Path) -> Refusal:
    """The only error in a file; its location is without the path."""

    def find(content: str | bytes) -> ConfigurationError:
        file = tmp_path / "inventory.yml"
        file.write_bytes(content if isinstance(content, bytes) else content.encode())
        with pytest.raises(InvalidInventory) as invalid:
            inventory.read_file(file)
        (error,) = invalid.value.errors
        return ConfigurationError(error.location.removeprefix(str(file)), error.problem, error.fix)

    return find


# --- values


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("5", 5),
        ("+5", 5),
        ("-5", -5),
        ("2000.0", 2000),
        ("3.6", 3.6),
        ("3.10", "3.10"),
        ("010", "010"),
        ("0x10", "0x10"),
        ("0o10", "0o10"),
        ("0b11", "0b11"),
        ("1_000", "1_000"),
        ("1e3", "1e3"),
        ("1.0e+3", "1.0e+3"),
        ("1:30", "1:30"),
        ("2024-99-99", "2024-99-99"),
        ("9" * 5000, "9" * 5000),
        ("'5'", "5"),
        ('"x\\U0001f600"', "x\U0001f600"),
        ("b\tc", "b\tc"),
        (
            "{url: https://b/?c=d, password: Made.Up?42}",
            {"url": "https://b/?c=d", "password": "Made.Up?42"},
        ),
        ("!!str 5", "5"),
        ("!!int '5'", 5),
        ("!!int five", "five"),
        ("!!float x", "x"),
        ("!!bool maybe", "maybe"),
        ("true", True),
        ("False", False),
        ("yes", "yes"),
        ("no", "no"),
        ("on", "on"),
        ("~", None),
        ("null", None),
        ("", None),
        ("=", "="),
        ("[1, a, {b: c}]", [1, "a", {"b": "c"}]),
    ],
)
def test_scalars_are_read_without_ambiguity(
    yaml_file: Callable[..., Path], text: str, value: Any
) -> None:
    result = inventory.read_file(yaml_file(f"a: {text}\n"))["a"]
    assert result == value
    assert type(result) is type(value)


@pytest.mark.parametrize("text", ["10", "010", "10.10", "true", "on", "~", "2024-01-01"])
def test_keys_are_always_text(yaml_file: Callable[..., Path], text: str) -> None:
    assert list(inventory.read_file(yaml_file(f"{text}: 1\n"))) == [text]


@pytest.mark.parametrize("content", ["", "# nothing\n", "---\n", "---\n...\n", "~\n"])
def test_an_empty_file_is_an_empty_mapping(yaml_file: Callable[..., Path], content: str) -> None:
    assert inventory.read_file(yaml_file(content)) == {}


@pytest.mark.parametrize(
    "content",
    [
        b"\xef\xbb\xbfa: {b: 1}\n",
        b"a:\r\n  b: 1\r\n",
        b'{"a": {"b": 1}}',
        b'{\n\t"a": {\n\t\t"b": 1\n\t}\n}',
        b"a:\t\n  b:\t1\t# aligned\n",
        b"a:\r  b: 1\r",
        b"---\na: {b: 1}\n---\n",
        "a:\r\n  b: 1\r\n".encode("utf-16"),
        b"%YAML 1.2\n---\na: {b: 1}",
    ],
)
def test_json_byte_order_marks_and_windows_line_ends_are_read(
    tmp_path: Path, content: bytes
) -> None:
    file = tmp_path / "inventory.yml"
    file.write_bytes(content)
    assert inventory.read_file(file) == {"a": {"b": 1}}


# --- merged mappings


@pytest.mark.parametrize(
    ("content", "value"),
    [
        ("a: &a {x: 1}\nb: {<<: *a, x: 2}\n", {"x": 2}),
        ("a: &a {x: 1}\nb: {x: 2, <<: *a}\n", {"x": 2}),
        ("a: &a {x: 1}\nc: &c {<<: *a, x: 2}\nb: {<<: *c, y: 3}\n", {"x": 2, "y": 3}),
        ("a: &a {x: 1}\nc:\n  c: &c {<<: *a, x: 2}\nb: {<<: *c, x: 3}\n", {"x": 3}),
        ("a: &a {x: 1}\nc: {c: [&c {<<: *a, x: 2}]}\nb: {<<: *c}\n", {"x": 2}),
        ("a: &a {x: 1, y: 1}\nc: &c {x: 2}\nb: {<<: [*c, *a]}\n", {"x": 2, "y": 1}),
        ("a: &a {x: 1}\nc: &c {x: 2, y: 2}\nb: {<<: *a, <<: *c, x: 1}\n", {"x": 1, "y": 2}),
    ],
)
def test_a_merged_mapping_can_be_overridden(
    yaml_file: Callable[..., Path], content: str, value: Any
) -> None:
    assert inventory.read_file(yaml_file(content))["b"] == value


NAMES = st.sampled_from("xyz")
MAPPINGS = st.dictionaries(NAMES, st.integers(0, 9), max_size=3)


@settings(max_examples=60)
@given(st.lists(st.tuples(MAPPINGS, st.lists(st.integers(0, 9), max_size=3)), max_size=6))
def test_own_keys_win_a_merge_and_then_those_of_the_earliest_source(
    tmp_path: Path, mappings: list[tuple[dict[str, int], list[int]]]
) -> None:
    """That is YAML's rule. Where PyYAML 6.0.5 breaks it, the file is refused."""
    lines, expected = [], {}
    for number, (own, sources) in enumerate(mappings):
        merged = [f"m{source % number}" for source in sources if number]
        expected[f"m{number}"] = dict(ChainMap(own, *(expected[name] for name in merged)))
        pairs = [f"<<: [{', '.join(f'*{name}' for name in merged)}]"] if merged else []
        pairs += [f"{name}: {value}" for name, value in own.items()]
        lines.append(f"m{number}: &m{number} {{{', '.join(pairs)}}}\n")
    file = tmp_path / "inventory.yml"
    file.write_text("".join(lines))
    if (yaml.safe_load(file.read_text()) or {}) == expected:
        assert inventory.read_file(file) == expected
    else:
        with pytest.raises(InvalidInventory, match="merges a mapping twice"):
            inventory.read_file(file)


# --- errors


def _nested_aliases(innermost: str, more: Callable[[str], str], levels: int) -> str:
    lines = [f"a0: &a0 {innermost}\n"]
    lines += [f"a{n}: &a{n} {more(f'*a{n - 1}')}\n" for n in range(1, levels)]
    return "".join(lines)


@pytest.mark.parametrize(
    ("content", "location", "problem", "fix"),
    [
        ("a: 1\na: 2\n", ", line 2", "duplicate key 'a'", "keep only one"),
        ("a: {1: x,\n  '1': y}\n", ", line 2", "duplicate key '1'", "keep only one"),
        ("b:\n  c:\n    h: {}\n    h: {}\n", ", line 4", "duplicate key 'h'", "keep only one"),
        ('a: 1\nb: "\\ud83d"\n', ", line 2", "not a valid character", "the character itself"),
        ('a: 1\nb: "\\UFFFFFFFF"\n', ", line 2", "not a valid character", "the character itself"),
        ("a: 1\nb: !%C0%80 c\n", ", line 2", "a tag", "in quotes"),
        ("a: 1\nb: !c!d e\n", ", line 2", "a tag", "in quotes"),
        ("a: 1\nb: !c^d\n", ", line 2", "a tag", "in quotes"),
        ("# 生产环境的数据库集群\na: \a\nb: 1\nc: 2\n", ", line 2", "'\\x07' is not", "delete it"),
        ("# 生产环境的数据库集群\na:\n\tb: c\n", ", line 3", "not valid YAML", "instead of tabs"),
        ("# 生产环境\na: b: c\nd:\t1\n", ", line 2", "not valid YAML", "check the indentation"),
        ("a:\n  - b\n  c: 1\n", ", line 3", "not indented like", "align it"),
        ('a: "b" c\n', ", line 1", "not valid YAML", "correct the line"),
        ("a: [1\n", ", line 2", "it is not valid YAML", "correct the line"),
        ("a: b: c\n", ", line 1", "it is not valid YAML", "check the indentation"),
        ("a: *b\n", ", line 1", "an alias has no anchor", "in quotes"),
        ("a: &x 1\nb: &x 2\n", ", line 2", "duplicate anchor", "a unique name"),
        ("a:\n\tb: c\n", ", line 2", "it is not valid YAML", "spaces instead of tabs"),
        (b"a: b\n# gr\xfcn\n", ", line 2", "not UTF-8 text", "save it as UTF-8"),
        ("a:\n\xa0\xa0b: c\n", ", line 2", "invisible character U+00A0", "ordinary spaces"),
        ("a: b\nc:\xa0d\n", ", line 2", "invisible character U+00A0", "ordinary spaces"),
        ("a: b\n<<<<<<< HEAD\nc: d\n", ", line 2", "merge conflict", "resolve"),
        ("```yaml\na: b\n```\n", ", line 1", "Markdown", "delete these lines"),
        ("a:\n    b: 1\n  c: 2\n", ", line 3", "not indented like", "align it"),
        ("a: b\nc: \a\n", ", line 2", "'\\x07' is not allowed", "delete it"),
        ("a: b\n".encode("utf-16-le"), ", line 1", "UTF-16 with a byte order mark", "as UTF-8"),
        ("a: b\n".encode("utf-32"), ", line 1", "not UTF-8 text", "save it as UTF-8"),
        ("a: 1\n---\nb: 2\n", ", line 2", "a second document", "keep one document"),
        ("- a\n", "", "it is a list, not a YAML mapping", "groups with hosts"),
        ("a\n", "", "it is text, not a YAML mapping", "groups with hosts"),
        ("5\n", "", "it is a number, not a YAML mapping", "groups with hosts"),
        ("!vault |\n  x\n", "", "not a YAML mapping", "groups with hosts"),
        ("[etcd]\n10.10.10.10 etcd_seq=1\n", "", "INI", "ansible-inventory -i"),
        ("; c\n10.10.10.10 etcd_seq=1\n", "", "INI", "ansible-inventory -i"),
        ("[etcd:vars]\n", "", "INI", "ansible-inventory -i"),
        ("[members]  # three\n10.10.10.10\n\n[b]\nc\n", "", "INI", "--yaml --export"),
        ("gate\n[etcd]\n10.10.10.10\n", "", "INI", "ansible-inventory -i"),
        ("10.10.10.10\n10.10.10.11\n", "", "INI", "ansible-inventory -i"),
        ("a ansible_ssh_common_args='-J b'\n", "", "INI", "ansible-inventory -i"),
        ("#!/bin/sh\necho x\n", "", "a script", "ansible-inventory -i"),
        ("plugin: amazon.aws.aws_ec2\n", "", "a plugin of Ansible", "ansible-inventory -i"),
        ('{"_meta": {"hostvars": {}}}', "", "ansible-inventory --list", "--yaml --export"),
        ("config: {'etcd:inventory': {}}", "", "the file of a stack", "only the groups"),
        ("g: {vars: {etcd_port: 1, etcd_port: 2}}", ", line 1", "duplicate key", "keep only one"),
        ("g: {hosts: {h: , h: }}", ", line 1", "duplicate key", "keep only one"),
        ("$ANSIBLE_VAULT;1.1;AES256\n33\n", "", "it is encrypted with ansible-vault", "decrypt it"),
        ("a: {<<: x}\n", ", line 1", "<< can only merge a mapping", "alias of a mapping"),
        ("a: {{ b }}\n", ", line 1", "a key is a mapping or list", "quote a value"),
        ("a: b\n? [c]\n: d\n", ", line 2", "a key is a mapping or list", "use text as the key"),
        ("a: !!python/object:x.y z\n", ", line 1", "the tag !!python/object:x.y", "delete it"),
        ("a: !!set {b}\n", ", line 1", "the tag !!set is not supported", "delete it"),
        ("a: &a [*a]\n", ", line 1", "the anchor &a contains its own alias", "the value itself"),
        (
            "a: &a\n  b: *a\n",
            ", line 2",
            "the anchor &a contains its own alias",
            "the value itself",
        ),
        (
            "a: &a\n  <<: *a\n",
            ", line 2",
            "the anchor &a contains its own alias",
            "the value itself",
        ),
        (
            "a: &a\n  b: &b\n    c: [*a]\n",
            ", line 3",
            "the anchor &a contains its own alias",
            "the value itself",
        ),
        ("a: " + "[" * 5000 + "]" * 5000, ", line 1", "the limit of 40 levels", "fewer levels"),
        (
            _nested_aliases("[x]", lambda alias: f"[{alias}, {alias}]", 40),
            ", line 19",
            "the limit of 1000000",
            "fewer aliases",
        ),
        (
            _nested_aliases("{x: 1}", lambda alias: f"{{<<: [{alias}, {alias}]}}", 40),
            ", line 18",
            "the limit of 1000000",
            "fewer aliases",
        ),
    ],
)
def test_an_invalid_file_is_refused_with_line_and_fix(
    refusal: Refusal, content: str | bytes, location: str, problem: str, fix: str
) -> None:
    error = refusal(content)
    assert error.location == location
    assert problem in error.problem
    assert fix in error.fix


@pytest.mark.parametrize(
    ("content", "fix", "corrected"),
    [
        ('a: "\\ud83d\\ude00"', "write the character itself", 'a: "\U0001f600"'),
        ("a: {b:, c:}", "write a space after the colon", "a: {b: , c: }"),
        ("a: {b: c\n\t}", "write spaces instead of tabs", "a: {b: c\n }"),
    ],
)
def test_what_only_the_parser_in_python_reads_has_a_fix(
    refusal, yaml_file, content, fix, corrected
):
    assert fix in refusal(content).fix
    assert inventory.read_file(yaml_file(corrected))


def test_without_libyaml_there_is_one_error(yaml_file, monkeypatch):
    monkeypatch.delattr(yaml, "CSafeLoader")
    monkeypatch.setattr(yaml, "__with_libyaml__", False)
    environment = {"ETCD_SITE": str(yaml_file("sshUser: a"))}
    with pytest.raises(InvalidInventory) as invalid:
        inventory.load({"inventoryFile": environment["ETCD_SITE"]}.get, environment, offline=True)
    (error,) = invalid.value.errors
    assert "libyaml" in error.problem


def test_the_workstation_uses_yaml_only_through_one_composer():
    parses = re.compile(r"\byaml\.(\w*load|compose|parse|scan)\w*\(|Loader\b")
    found = {
        file.relative_to(PACKAGE).as_posix()
        for file in PACKAGE.rglob("*.py")
        if file.relative_to(PACKAGE).parts[0] not in {"guest", "agent"}
        and re.search(r"(?m)^\s*(import|from) yaml\b", text := file.read_text())
        and parses.search(text)
    }
    assert found == {"text/yaml_nodes.py"}


def test_nesting_is_limited(yaml_file: Callable[..., Path]) -> None:
    def nested(levels: int) -> Path:
        return yaml_file("a: " + "[" * levels + "]" * levels)

    # The mapping at the top is a level too.
    assert inventory.read_file(nested(MAX_DEPTH - 1))
    with pytest.raises(InvalidInventory, match="nested deeper than"):
        inventory.read_file(nested(MAX_DEPTH))


@pytest.mark.parametrize("path", ["missing.yml", ".", "\0", "a" * 5000])
def test_a_path_that_is_not_a_file_is_refused(tmp_path: Path, path: str) -> None:
    with pytest.raises(
        InvalidInventory, match=r"cannot be read|is a directory|is not a valid path"
    ):
        inventory.read_file(tmp_path / path)


@settings(max_examples=150)
@given(st.text("ab:-{}[]&*!<>|'\"#%@`,? \n\t01", max_size=40))
def test_no_file_causes_a_traceback(tmp_path: Path, content: str) -> None:
    file = tmp_path / "inventory.yml"
    file.write_text(content)
    with contextlib.suppress(InvalidInventory):
        assert isinstance(inventory.read_file(file), dict)
