"""Reads an inventory file, and recognises other files that users mistake for an inventory."""

import re
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from etcd_component.inventory.reading import variables, yaml_files
from etcd_component.model.errors import InvalidInventory
from etcd_component.text.yaml_nodes import Budget, file_error

_SECTION: Final = re.compile(r"\[[^][,]+\]\s*([#;].*)?")
_HOST_WITH_VARIABLES: Final = re.compile(r"\S*[^\s:]\s+\w+=.*")
_HOST: Final = re.compile(r"[\w.:\[\]-]*[\w\]]\s*([#;].*)?")
_SAMPLE: Final = 100_000
"""The number of characters that are examined to detect a file's format."""


def read_file(path: Path, budget: Budget | None = None) -> dict[Any, Any]:
    """Return the content of an inventory file in YAML, such as Pigsty's `pigsty.yml`.

    Raises InvalidInventory if the file cannot be read or has another format, and for duplicate keys
    outside the variables of other programs.
    """
    content = yaml_files.read_text(path)
    example = "groups with hosts, as in Pigsty"
    try:
        tree = yaml_files.parse_mapping(path, content, example, budget, _is_foreign)
    except InvalidInventory as invalid:
        raise _wrong_format_error(path, content[:_SAMPLE]) or invalid from None
    if other := _wrong_content_error(path, tree):
        raise other
    return tree


def _is_foreign(keys: Sequence[str]) -> bool:
    while "children" in keys[1:2]:
        keys = keys[2:]
    start = {"vars": 2, "hosts": 3}.get("".join(keys[1:2]), len(keys))
    return variables.is_foreign(keys[start:])


def _conversion_advice(source: Path | str, what: str = "it") -> str:
    # The empty ANSIBLE_VARS_ENABLED keeps Ansible from copying group_vars and host_vars into the
    # output, with their vaults decrypted. --export keeps it from repeating the variables of groups
    # on each host.
    return (
        f"convert {what}, and use the output as a new file in the same directory:"
        f" ANSIBLE_VARS_ENABLED= ansible-inventory -i {shlex.quote(str(source))} --list --yaml"
        " --export"
    )


def _wrong_format_error(path: Path, content: str) -> InvalidInventory | None:
    """Return an error if the text is an inventory that only Ansible reads, such as INI."""
    stripped = (line.strip() for line in content.splitlines())
    lines = [line for line in stripped if line and line[0] not in "#;"] or [""]
    is_host_list = all(map(_HOST.fullmatch, lines[:2])) and (len(lines) > 1 or "." in lines[0])
    if content.startswith("#!") and not re.search(r"^(---|all:)", content, re.MULTILINE):
        what = "a script"
    elif path.suffix == ".toml":
        what = "a TOML inventory"
    elif _is_ini(lines[:1]) or (_HOST.fullmatch(lines[0]) and _is_ini(lines[1:])) or is_host_list:
        what = "an INI inventory"
    else:
        return None
    return file_error(path, f"it is {what}, not a YAML inventory", _conversion_advice(path))


def _is_ini(lines: Sequence[str]) -> bool:
    return any(_SECTION.fullmatch(line) or _HOST_WITH_VARIABLES.fullmatch(line) for line in lines)


def _wrong_content_error(path: Path, tree: Mapping[str, Any]) -> InvalidInventory | None:
    """Return an error if the mapping is a known kind of file other than an inventory."""
    meta, config = tree.get("_meta"), tree.get("config")
    if isinstance(tree.get("plugin"), str):
        return file_error(path, "it configures a plugin of Ansible", _conversion_advice(path))
    if isinstance(meta, Mapping) and "hostvars" in meta:
        problem = (
            "it is the JSON of `ansible-inventory --list`, which is not an inventory, and may have"
            " the secrets of vaults in plain text"
        )
        return file_error(path, problem, _conversion_advice("ORIGINAL", "the original"))
    if isinstance(config, Mapping) and any(key.startswith("etcd:") for key in config):
        fix = "use a file with only the groups that are below etcd:inventory"
        return file_error(path, "it is the file of a stack, not an inventory", fix)
    return None
