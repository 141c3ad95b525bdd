"""Messages for a program with arguments, which has no inventory and no `etcd:` settings."""

import re
from typing import Final

from etcd_component.advice.terms import argument_name
from etcd_component.inventory.arguments.table import WITHOUT_ARGUMENT
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import KEYS

_PHRASES: Final = (
    (r"set it from the file: `pulumi config set [^`]*`", "pass the whole text of the key's file"),
    (
        r"(?<!or )run `(?=(ssh -p \d+ \S+ )?ssh-keyscan [^`]*>>)",
        "set `host_key` (for a bastion `ssh.bastion_host_key`), or run `",
    ),
    (r"restore etcd_cluster: ([\w.-]+)", r'name the resource "\1" again'),
    (r"`?\betcd_monitor\b`?", "the Monitor"),
    (r"write one `name: \.\.\.` a line below it", "pass the entries by name"),
    (r"write each machine on its own line", "give each machine a node of its own"),
    (r"(?<=\S): \{ (etcd_seq: [^{}]*) \}", r" with \1"),
    (r"\bon its host\b", "on its node"),
    (r"`lost: true`", "`lost=True`"),
    (r"\bthe line of\b", "the node"),
    (r"\b(its|their|deleted) line(s?)\b(?! break)", r"\1 node\2"),
    (r"\bthe host's line\b", "the node"),
    (r"\bdelete the line\b", "omit it"),
    (r"\badd the line (?=`etcd_)", "add "),
    (r"\b([Tt]he) inventory\b", r"\1 program"),
)

_DECLARED: Final = {
    name for name in {*PARAMETERS, *KEYS} - WITHOUT_ARGUMENT if argument_name(name) != name
}
_NAME: Final = re.compile(
    # Not inside a path, a file's name or a quoted value.
    rf"""(?<![\w/"'.-])(?:etcd:)?({"|".join(sorted(_DECLARED))}|(?<=etcd:)drift)"""
    r"(?![\w/-]|\.(?:service|timer|socket))((?:\.[\w-]+)*)"
    r"(?:: (true|false|\d+(?!\.\w)|\{[^{}]*\}"
    r"|archive|upload|package|preinstalled|jwt|external)(?![\w-]))?"
)


def in_argument_terms(text: str) -> str:
    """A message with the names of arguments: `etcd_lost: true` becomes `lost=True`. Idempotent."""
    for pattern, replacement in _PHRASES:
        text = re.sub(pattern, replacement, text)
    return _NAME.sub(_argument, text)


def _argument(match: re.Match[str]) -> str:
    name, fields, value = match.groups("")
    if value in {"true", "false"}:
        value = value.capitalize()
    else:
        value = re.sub(r"[\w./-]*[A-Za-z][\w./-]*", r'"\g<0>"', value)
    code = argument_name(name) + fields + (f"={value}" if value else "")
    # Without marks, "restore etcd_data" would read "restore data".
    is_marked = match.string.count("`", 0, match.start()) % 2
    return code if is_marked else f"`{code}`"
