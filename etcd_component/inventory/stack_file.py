"""Numbers of the stack's file as they are written there.

Pulumi's YAML parser turns `010` into 8, `0x10` into 16, `1e3` into 1000 and `3.10` into 3.1, and
passes only the result to the program. In an inventory file these values stay text, which parameters
for numbers refuse. Reading the stack's file again gives the same result for both.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from etcd_component.inventory import yaml_nodes
from etcd_component.inventory.stack_config import NAMESPACE, GetSetting


def as_written(get: GetSetting, stack: str, project: Path, file: Path | None = None) -> GetSetting:
    """Wrap `get` so that it returns the text of numbers with an ambiguous notation.

    `stack` is the name of the stack, with or without its organisation; `project` is the project's
    directory; `file` is that of `--config-file`. Without a readable stack file, which the engine
    reports, `get` is unchanged.
    """
    nodes = _setting_nodes(file or _default_file(stack, project))

    def get_as_written(key: str) -> Any | None:
        value, node = get(key), nodes.get(key)
        return value if node is None else _as_written(value, node)

    return get_as_written


def settings(stack: str, project: Path, file: Path | None = None) -> Mapping[str, Any]:
    """The project's settings in the stack file, by key without its namespace; secrets encrypted.

    Empty without a readable stack file, which the engine reports.
    """
    nodes = _setting_nodes(file or _default_file(stack, project))
    reader = yaml_nodes.NodeConverter()
    try:
        return {key: reader.value(node) for key, node in nodes.items()}
    except yaml_nodes.Unreadable:
        return {}


def _setting_nodes(file: Path) -> Mapping[str, yaml.Node]:
    """The YAML nodes of the project's settings, by key without its namespace."""
    config = _document(file).get("config")
    return {key.removeprefix(f"{NAMESPACE}:"): node for key, node in _children(config).items()}


def _default_file(stack: str, directory: Path) -> Path:
    """Where Pulumi looks: beside the nearest project file, or in its `stackConfigDir`."""
    candidates = (
        folder / f"Pulumi.{suffix}"
        for folder in (directory, *directory.parents)
        for suffix in ("json", "yaml", "yml")
    )
    project = next(filter(Path.is_file, candidates), directory / "Pulumi.yaml")
    declared = _document(project).get("stackConfigDir")
    folder = str(declared.value) if declared else ""
    return project.parent / folder / f"Pulumi.{stack.rpartition('/')[2]}{project.suffix}"


def _document(file: Path) -> Mapping[str, yaml.Node]:
    try:
        # The engine has emptied a pipe, and to open one may block.
        text = file.read_text(encoding="utf-8-sig") if file.is_file() else ""
        return _children(yaml_nodes.compose(text))
    except (OSError, UnicodeDecodeError, yaml.YAMLError, yaml_nodes.Unreadable):
        return {}


def _children(node: yaml.Node | None) -> dict[str, yaml.Node]:
    """The nodes of a mapping by key; empty for other nodes."""
    if not isinstance(node, yaml.MappingNode):
        return {}
    try:
        return yaml_nodes.entries(node)
    except yaml_nodes.Unreadable:
        return {}


def _as_written(value: Any, node: yaml.Node) -> Any:
    if isinstance(value, Mapping):
        nodes = _children(node)
        return {
            key: _as_written(child, nodes[key]) if key in nodes else child
            for key, child in value.items()
        }
    if isinstance(value, list) and isinstance(node, yaml.SequenceNode):
        if len(value) != len(node.value):
            return value
        return [_as_written(*pair) for pair in zip(value, node.value, strict=True)]
    if not isinstance(node, yaml.ScalarNode) or node.style is not None:
        return value
    return node.value if _was_converted(value, node.value) else value


def _was_converted(value: Any, text: str) -> bool:
    """Whether `value` is the engine's conversion of an ambiguous number in the file.

    False if the value comes from elsewhere, such as `pulumi up -c`.
    """
    if isinstance(value, bool) or not isinstance(value, int | float | str):
        return False
    if isinstance(value, str) and value == text:
        return False
    if yaml_nodes.number(text) is not None:
        return False
    try:
        return float(value) == _parse_go_number(text)
    except (ValueError, OverflowError):
        return False


def _parse_go_number(text: str) -> float:
    """Convert a number like Pulumi's YAML parser. Raises ValueError if it is not a number."""
    digits = text.replace("_", "").lower()
    sign = -1 if digits.startswith("-") else 1
    bare = digits.lstrip("+-")
    if bare.startswith("0") and bare[1:].isdigit():
        try:
            return sign * int(bare, 8)
        except ValueError:
            return float(digits)
    if bare[:2] in {"0x", "0o", "0b"}:
        return sign * int(bare, 0)
    return float(digits)
