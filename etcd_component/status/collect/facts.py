"""Reading the JSON document that `etcd-node facts` prints about an instance."""

from dataclasses import fields, is_dataclass, replace
from typing import Any, get_args, get_origin

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.etcd_api.errors import UnexpectedAnswer
from etcd_component.etcd_api.members import parse_members
from etcd_component.model.decoding import from_json
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, SCHEMA, Facts
from etcd_component.ssh.diagnosis.failures import failure
from etcd_component.ssh.errors import InspectionError

_TYPES = {field.name: field.type for field in fields(Facts)}
_OPTIONAL = {
    "under_way",
    "disks",
    "has_boot_drop_in",
    "dependents",
    "unmounted",
    "hidden_data",
    "instance",
    "stored_members",
    "has_unreadable_backup_settings",
    "readings",
    "refusal",
    "rejections",
    "elections",
    "start_obstacles",
    "lost_python",
    "services",
    "ssh_limit",
    "hold",
}
"""Fields that the agent of an earlier release omits."""


def decode(document: dict[str, Any]) -> Facts:
    """Return the facts in a document.

    Raises InspectionError if the document has the format of another version of the agent.
    """
    try:
        if document["schema"] != SCHEMA:
            raise ValueError
        values = {name: document[name] for name in _TYPES if name in document}
        if not all(_has_type(value, _TYPES[name]) for name, value in values.items()):
            raise ValueError
        # Parse the member list separately, because it is the only field in etcd's own format.
        members = parse_members(values["members"]) if values.get("members") else ()
        facts = replace(from_json(Facts, values | {"members": []}), members=members)
        if facts.stage != NO_CONFIGURATION and _TYPES.keys() - values.keys() - _OPTIONAL:
            raise ValueError
    except (KeyError, TypeError, ValueError, UnexpectedAnswer):
        raise InspectionError(
            failure("the agent on the node has another version", Remedy("run {up}", up=UP))
        ) from None
    return facts


def _has_type(value: Any, type_: Any) -> bool:
    """Return whether a JSON value matches a field's type. Nested records are not checked."""
    if get_origin(type_) is tuple:
        item_type = get_args(type_)[0]
        return isinstance(value, list) and all(_has_type(item, item_type) for item in value)
    if isinstance(value, str):
        return type_ is str  # Accept subclasses too, such as `Text`, which quotes a command.
    return type(value) is (dict if is_dataclass(type_) else type_)
