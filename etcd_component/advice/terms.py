"""The two vocabularies of messages, one for each way to declare a cluster.

A user declares a cluster either in an inventory (`etcd_lost: true`), or by the arguments of a
component in a Pulumi program (`lost=True`).
"""

from __future__ import annotations

import json
import re
from enum import Enum

_WORDS = {
    "inventory": "program",
    "host": "node",
    "hosts": "nodes",
    "line": "node",
    "lines": "nodes",
}
"""The words for the parts of an inventory, each with its equivalent for a Pulumi program."""

_WITHOUT_ARGUMENT = {"etcd_cluster": "the resource's name", "etcd_monitor": "the Monitor"}


class Terms(Enum):
    """How the reader of a message has declared the cluster."""

    INVENTORY = "inventory"
    ARGUMENTS = "arguments"

    def word(self, word: str) -> str:
        """Return the reader's word for a part of an inventory. Raises KeyError for other words."""
        in_arguments = _WORDS[word]
        return word if self is Terms.INVENTORY else in_arguments

    def setting(self, parameter: str, value: object = None) -> str:
        """Return a parameter as the reader writes it: `etcd_lost: true`, or `lost=True`.

        An argument is put in backticks, because its bare name would read as an ordinary word:
        "restore etcd_data" would become "restore data". What follows a dot is a key within the
        parameter, and stays as it is.
        """
        if self is Terms.INVENTORY:
            return parameter if value is None else f"{parameter}: {_as_yaml(value)}"
        declared, dot, keys = parameter.removeprefix("etcd:").partition(".")
        if words := _WITHOUT_ARGUMENT.get(declared):
            return words if value is None else f"{words} {_as_python(value)}"
        name = f"{argument_name(declared)}{dot}{keys}"
        return f"`{name}`" if value is None else f"`{name}={_as_python(value)}`"


def argument_name(declared: str) -> str:
    """Return the argument for a parameter or setting, such as `lost`, `ssh_host` or `ssh.user`."""
    name = re.sub(r"[A-Z]", lambda letter: f"_{letter[0].lower()}", declared)
    name = re.sub(r"^ssh_", "ssh.", name) if name != declared else name
    return re.sub(r"^ansible_(ssh_)?", "ssh_", name).replace("become", "sudo").removeprefix("etcd_")


def _as_yaml(value: object) -> str:
    if isinstance(value, tuple):
        return f"[{', '.join(map(_as_yaml, value))}]"
    if isinstance(value, dict):
        entries = ", ".join(f"{key}: {_as_yaml(each)}" for key, each in value.items())
        return f"{{ {entries} }}"
    return json.dumps(value) if isinstance(value, bool) else str(value)


def _as_python(value: object) -> str:
    if isinstance(value, tuple):
        return f"[{', '.join(map(_as_python, value))}]"
    if isinstance(value, dict):
        entries = ", ".join(f'"{key}": {_as_python(each)}' for key, each in value.items())
        return f"{{{entries}}}"
    # Strip any quotes that a template has put around the value for YAML, so that it is not quoted
    # twice.
    return json.dumps(value.strip('"')) if isinstance(value, str) else str(value)
