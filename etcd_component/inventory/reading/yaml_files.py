"""Strict reading of YAML files: duplicate keys and ambiguous content are errors."""

import json
import re
from pathlib import Path
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.debug_log.errors import expecting
from etcd_component.inventory.reading.limits import MAX_BYTES
from etcd_component.inventory.values import kind
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.shared.values import pasted_text
from etcd_component.ssh.workstation import loaded_files
from etcd_component.text import input_text, yaml_nodes
from etcd_component.text.yaml_nodes import SPLIT, Budget, file_error

_SURROGATE_PAIR: Final = r"\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}"


def read_text(path: Path, errors: str = "strict") -> str:
    """Return the text of a file. `errors` is as for `bytes.decode`. Raises InvalidInventory."""
    loaded_files.note(path)
    try:
        with path.open("rb") as file:
            content = file.read(MAX_BYTES + 1)
    except IsADirectoryError:
        fix = "use a file in it, such as pigsty.yml"
        raise file_error(path, "it is a directory", fix) from None
    except OSError as error:
        fix = "allow reading it" if isinstance(error, PermissionError) else "correct the path"
        raise file_error(path, f"it cannot be read ({error.strerror})", fix) from None
    except ValueError:
        raise file_error(path, "it is not a valid path", "correct the path") from None
    if len(content) > MAX_BYTES:
        raise file_error(path, f"it is larger than the limit of {MAX_BYTES // 1024**2} MiB", SPLIT)
    try:
        return input_text.decode(content, errors)
    except input_text.UndecodableError as error:
        raise file_error(path, str(error), error.fix, error.line) from None


def encrypted_with(content: str) -> str:
    """Return the program that has encrypted the whole file; empty if the file is plain."""
    if re.match(r"\s*(!vault \|\s*)?\$ANSIBLE_VAULT;", content):
        return "ansible-vault"
    return "git-crypt" if content.startswith("\0GITCRYPT\0") else ""


def parse_mapping(
    path: Path,
    content: str,
    example: str,
    budget: Budget | None = None,
    is_foreign: yaml_nodes.IsForeign = lambda _: False,
) -> dict[str, Any]:
    """Parse the text of a YAML file as a mapping; an empty file is an empty mapping.

    `example` tells the user what to write if the file has another kind of value. Parts for which
    `is_foreign` is true may have any form, and count only against the limits of nesting and of
    expanded values. Keys are text. See `yaml_nodes` for values; those with a tag of
    another program (`!vault`) become Foreign. Raises InvalidInventory if the text is not a YAML
    mapping, and for duplicate keys.
    """
    if program := encrypted_with(content):
        fix = Text("decrypt it, and set its secrets with {pulumi:config set --secret}")
        raise file_error(path, f"it is encrypted with {program}", fix)
    repeated: yaml_nodes.Duplicates = []
    try:
        node = yaml_nodes.compose(_without_surrogates(content), budget, is_foreign)
        value = None if node is None else yaml_nodes.value_of(node, repeated, is_foreign)
    except yaml_nodes.Unreadable as error:
        damage = isinstance(error, yaml_nodes.BadSyntax) and _damage_error(path, content)
        raise damage or file_error(path, error.problem, error.fix, error.line) from None
    if not isinstance(value, dict | None):
        problem = f"it is {kind(value)}, not a YAML mapping"
        raise _damage_error(path, content) or file_error(path, problem, f"write {example}")
    # YAML reads a line that is indented with unusual spaces as a top-level key, without an error.
    # So look for such keys, and report the character.
    has_odd_key = any(map(pasted_text.ODD_SPACE.match, value or ()))
    if has_odd_key and (damage := _damage_error(path, content)):
        raise damage
    if repeated:
        raise InvalidInventory(
            ConfigurationError(f"{path}, line {each.line}", each.problem, each.fix)
            for each in repeated
        )
    return value or {}


def _without_surrogates(content: str) -> str:
    """Unescape the surrogate pairs of a JSON text. Ansible reads them, but libyaml does not."""
    if re.search(_SURROGATE_PAIR, content, re.IGNORECASE):
        with expecting(ValueError, RecursionError):
            json.loads(content)
            return re.sub(
                rf"(\\\\)|{_SURROGATE_PAIR}",
                lambda escape: escape[1] or json.loads(f'"{escape[0]}"'),
                content,
                flags=re.IGNORECASE,
            )
    return content


def _damage_error(path: Path, content: str) -> InvalidInventory | None:
    """Return an error for a merge conflict or a paste mistake, which the parser would not name."""
    slip = pasted_text.find_in_yaml(content)
    return file_error(path, f"it has {slip.what}", slip.correction, slip.line) if slip else None
