"""Reads the scalars of the stack's file as they are written there.

Pulumi's YAML parser turns `010` into 8, `1e3` into 1000, `3.10` into 3.1 and `2024-01-02` into
`2024-01-02 00:00:00 +0000 UTC`, in keys too, and passes only the result to the program. In an
inventory file these values stay text. The stack's file is read again so that both kinds of file
behave alike. Every function here raises InvalidInventory for a file that cannot be parsed, because
Pulumi's values would otherwise apply.
"""

import os
import re
from collections.abc import Hashable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final

import yaml

from etcd_component.advice.text import Text
from etcd_component.command_lines.stack_name import StackName
from etcd_component.debug_log.errors import expecting
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import (
    KEYS,
    NAMESPACE,
    OBJECTS,
    SECRET_SETTINGS,
    GetSetting,
)
from etcd_component.ssh.workstation import paths
from etcd_component.text import yaml_nodes

_TEXTS: Final = SECRET_SETTINGS | {"sshUser"}
"""The settings that are always text, so that even `+5` and `True` must stay as written.

Pulumi would pass those two as `5` and `true`.
"""
_DATE: Final = re.compile(r"(\d{4})-(\d\d?)-(\d\d?)(?:(?:[Tt]| +)(\d\d?):(\d\d?):(\d\d?)\b.*)?")
_NULLS: Final = frozenset({"", "~", "null", "Null", "NULL"})
_BOOLEANS: Final = frozenset({"true", "True", "TRUE", "false", "False", "FALSE"})


def as_written(get: GetSetting, stack: str, project: Path, file: Path | None = None) -> GetSetting:
    """Wrap `get` so that it returns the text of scalars with an ambiguous notation.

    `stack` is the name of the stack, with or without its organisation; `project` is the project's
    directory; `file` is that of `--config-file`. Without a readable stack file, which the engine
    reports, `get` is unchanged.
    """
    nodes = _setting_nodes(file or default_file(stack, project))

    def get_as_written(key: str) -> Any | None:
        value, node = get(key), nodes.get(key)
        return value if node is None else _restore_written_value(value, node, is_text=key in _TEXTS)

    return get_as_written


def warnings(stack: str, project: Path, file: Path | None = None) -> list[str]:
    """Return warnings about misplaced keys, secrets without a value, and ambiguous scalars.

    Pulumi rewrites an ambiguous scalar when it saves the file. The warning names only the line,
    since the scalar may be a password.
    """
    file = file or default_file(stack, project)
    found = [
        f"{file.name}: {key} is ignored, because it is not below `config:`. Indent it"
        for key in yaml_nodes.read_pulumi_file(file)
        if key.removeprefix(f"{NAMESPACE}:") in KEYS
    ]
    for key, node in _setting_nodes(file).items():
        if key in SECRET_SETTINGS and _is_plain(node) and node.value in _NULLS:
            found.append(
                f"{NAMESPACE}:{key} has no value, so it is unset. If the value begins with # or &,"
                " write it in quotes"
            )
        found += [
            Text(
                "{name}, line {number}: Pulumi reads text as a number, date or boolean here, and"
                " changes it in the next {pulumi:config set}. Write it in quotes",
                name=file.name,
                number=scalar.start_mark.line + 1,
            )
            for scalar in _our_scalars(node, is_ours=key != "inventory")
            if _is_ambiguous(scalar, is_text=key in _TEXTS) and (key in OBJECTS or key in _TEXTS)
        ]
    return list(dict.fromkeys(found))


def empty_secret_warnings(
    get: GetSetting, stack: str, project: Path, file: Path | None = None
) -> list[str]:
    """Return warnings about secrets set to an empty string, as by an unset shell variable.

    Pulumi passes unset secrets as empty too, so the stack file is read to tell the two apart.
    """
    return [
        f"{NAMESPACE}:{key} is empty, so it counts as unset. Set it again, or delete it"
        for key, node in _setting_nodes(file or default_file(stack, project)).items()
        if key in SECRET_SETTINGS and not _is_plain(node) and not get(key)
    ]


def _our_scalars(node: yaml.Node, *, is_ours: bool) -> Iterator[yaml.Node]:
    """Yield the keys and values below each `etcd_*` and `ansible_*`; with `is_ours`, all."""
    if isinstance(node, yaml.MappingNode):
        for key, child in node.value:
            if is_ours:
                yield key
            is_parameter = str(key.value).startswith(("etcd_", "ansible_"))
            yield from _our_scalars(child, is_ours=is_ours or is_parameter)
    elif isinstance(node, yaml.SequenceNode):
        for child in node.value:
            yield from _our_scalars(child, is_ours=is_ours)
    elif is_ours:
        yield node


def settings(stack: str, project: Path, file: Path | None = None) -> Mapping[str, Any]:
    """Return the project's settings in the stack file, by key without its namespace.

    Secrets stay encrypted. The result is empty if the file is unreadable, which Pulumi reports.
    """
    nodes = _setting_nodes(file or default_file(stack, project))
    return {key: yaml_nodes.value_of(node, []) for key, node in nodes.items()}


def environments(stack: str, project: Path) -> Any:
    """Return what the stack file imports from Pulumi ESC; None if it imports nothing."""
    node = yaml_nodes.read_pulumi_file(default_file(stack, project)).get("environment")
    return node and yaml_nodes.value_of(node, [])


def top_level_keys(stack: str, project: Path, file: Path | None = None) -> Mapping[str, str]:
    """Return the stack file's top-level keys, with each scalar's text; empty if unreadable."""
    nodes = yaml_nodes.read_pulumi_file(file or default_file(stack, project))
    return {key: n.value if isinstance(n, yaml.ScalarNode) else "" for key, n in nodes.items()}


def _setting_nodes(file: Path) -> Mapping[str, yaml.Node]:
    """Return the YAML nodes of the project's settings, by key without its namespace."""
    config = yaml_nodes.read_pulumi_file(file).get("config")
    return {key.removeprefix(f"{NAMESPACE}:"): node for key, node in _children(config).items()}


def default_file(stack: str, directory: Path) -> Path:
    """Return the stack's file: beside the nearest project file, or in its `stackConfigDir`."""
    directory = paths.as_in_shell(directory)
    project = paths.project_file(directory) or directory / "Pulumi.yaml"
    folder = project.parent / str(paths.project_settings(directory).get("stackConfigDir") or "")
    return Path(os.path.normpath(folder), f"Pulumi.{StackName.parse(stack).name}{project.suffix}")


def _children(node: yaml.Node | None) -> dict[str, yaml.Node]:
    """Return the child nodes of a mapping by key; empty for other nodes."""
    return yaml_nodes.entries(node) if isinstance(node, yaml.MappingNode) else {}


def _restore_written_value(value: Any, node: yaml.Node, *, is_text: bool = False) -> Any:
    if isinstance(value, Mapping):
        nodes = _children(node)
        written = {_read_like_pulumi(key): key for key in nodes if key not in value}
        keys: dict[Any, Any] = {
            key: key if key in nodes else written.get(_read_like_pulumi(key), key) for key in value
        }
        result = {
            keys[key]: _restore_written_value(child, nodes[keys[key]])
            if keys[key] in nodes
            else child
            for key, child in value.items()
        }
        if PARAMETERS.keys().isdisjoint(nodes):
            return result
        # Restore the file's key order, which Pulumi has sorted. In `{password: x,y}` the comma
        # makes `y` a key, and that mistake is recognised only if `y` still follows `password`.
        return {key: result[key] for key in nodes if key in result} | result
    if isinstance(value, list) and isinstance(node, yaml.SequenceNode):
        if len(value) != len(node.value):
            return value
        return [_restore_written_value(*pair) for pair in zip(value, node.value, strict=True)]
    is_tagged = isinstance(node, yaml.ScalarNode) and node.tag.startswith("!")
    if is_tagged and (value or "") == node.value:
        # Pulumi drops tags. YAML reads `!abc def` as the tag `!abc` and the value `def`, so a
        # password would be truncated. Keep the tag: validation refuses it unless it is `!unsafe`.
        return yaml_nodes.value_of(node, [])
    # Use the file's text only if it matches Pulumi's value. A different value comes from elsewhere,
    # such as `pulumi up -c`.
    if _is_ambiguous(node, is_text=is_text) and _read_like_pulumi(str(value)) == _read_like_pulumi(
        node.value
    ):
        return node.value
    return value


def _is_plain(node: yaml.Node) -> bool:
    return isinstance(node, yaml.ScalarNode) and not node.style


def _is_ambiguous(node: yaml.Node, *, is_text: bool) -> bool:
    """Return whether Pulumi reads a scalar differently than an inventory file's parser does."""
    if not _is_plain(node) or node.value in _NULLS or _read_like_pulumi(node.value) == node.value:
        return False
    if is_text:
        return not re.fullmatch(r"true|false|0|-?[1-9][0-9]{0,17}", node.value)
    return node.value not in _BOOLEANS and yaml_nodes.number(node.value) is None


def _read_like_pulumi(text: str) -> Hashable:
    """Return the value that Pulumi reads from a plain scalar, in comparable form.

    The scalar and the text that Pulumi passes for it give the same result.
    """
    if text in _NULLS or text == "<nil>":
        return None
    if text in _BOOLEANS:
        return (text.lower(),)
    if date := _DATE.fullmatch(text):
        return tuple(int(part or 0) for part in date.groups())
    # An address or a version also begins with a digit, but fails to parse and so stays text.
    with expecting(ValueError, OverflowError):
        return _parse_go_number(text) if re.match(r"[-+]?\.?[0-9]", text) else text
    return text


def _parse_go_number(text: str) -> float:
    """Convert a number like Pulumi's YAML parser. Raises ValueError if it is not a number."""
    digits = text.replace("_", "").lower()
    bare = digits.lstrip("+-")
    if bare.startswith("0") and bare[1:].isdigit():
        with expecting(ValueError):
            return float(int(digits, 8))
        return float(digits)
    if bare[:2] in {"0x", "0o", "0b"}:
        return float(int(digits, 0))
    return float(digits)
