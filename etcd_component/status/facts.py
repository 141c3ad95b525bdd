"""Reading the JSON document that `etcd-node facts` prints about an instance."""

import contextlib
import json
from dataclasses import fields
from typing import Any, get_args

from etcd_component.etcd_api.errors import UnexpectedAnswer
from etcd_component.etcd_api.members import parse_members
from etcd_component.model.decoding import from_json
from etcd_component.shared.machine.dependent_units import Dependent
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, SCHEMA, Facts
from etcd_component.shared.space.disk import Disk
from etcd_component.ssh.errors import InspectionError

_TYPES = {field.name: field.type for field in fields(Facts)}
_SINCE_0_4 = {"under_way", "disks", "has_boot_drop_in", "dependents", "unmounted", "hidden_data"}
"""Fields that the agent of an earlier release omits."""
_TEXTS = tuple[str, ...]


def document_in(output: str, key: str) -> dict[str, Any]:
    """The last line of a node's output that is a JSON object with this key.

    A login banner and messages of the agent may surround it. Raises InspectionError without one.
    """
    for line in reversed(output.splitlines()):
        with contextlib.suppress(ValueError):
            document = json.loads(line)
            if isinstance(document, dict) and key in document:
                return document
    raise InspectionError("unexpected output from the node")


def parse(output: str) -> Facts:
    """The facts in a node's output. Raises InspectionError if it has none of this version."""
    document = document_in(output, "schema")
    try:
        if document["schema"] != SCHEMA:
            raise ValueError
        values = {name: _value(name, document[name]) for name in _TYPES if name in document}
        facts = Facts(**values)
        if facts.stage != NO_CONFIGURATION and _TYPES.keys() - values.keys() - _SINCE_0_4:
            raise ValueError
    except (KeyError, TypeError, ValueError, UnexpectedAnswer):
        raise InspectionError(
            "the agent on the node has another version; run `pulumi up`"
        ) from None
    return facts


def _value(name: str, value: Any) -> Any:
    """A value of the document. Raises ValueError if its type is wrong."""
    type_ = _TYPES[name]
    if name == "members":
        return parse_members(value) if value else ()
    if name in {"backups", "defrag", "left_behind", "unmounted", "hidden_data"}:
        record, _ = get_args(type_)
        return tuple(record(**entry) for entry in value)
    if name == "disks":
        return tuple(map(Disk.parse, value))
    if name == "dependents":
        return tuple(from_json(Dependent, entry) for entry in value)
    if name == "terms":
        return tuple((int(term), int(first)) for term, first in value)
    if type_ == _TEXTS and isinstance(value, list) and all(isinstance(text, str) for text in value):
        return tuple(value)
    if type(value) is not type_:
        raise ValueError(name)
    return value
