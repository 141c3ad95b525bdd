"""The reader of a cluster's ID."""

import re
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.inventory.values import format_value
from etcd_component.model.errors import InvalidValue

PATTERN: Final = r"^\s*(0[xX])?[0-9a-fA-F]{1,16}\s*$"
_SOURCE: Final = Text("as {etcd-cluster:inspect} prints it")


def cluster_id(value: Any) -> str:
    """Read a cluster ID, and return it as etcd prints it: lower-case hex, no leading zeros."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        # Refuse a number, because the written digits cannot be recovered from it: Pulumi reads 12e4
        # as 120000, and rounds above 2**53.
        raise InvalidValue("YAML reads this ID as a number", "write it in quotes, " + _SOURCE)
    if isinstance(value, str) and re.fullmatch(PATTERN, value) and (number := int(value, 16)):
        return f"{number:x}"
    raise InvalidValue(
        Text("{shown} is not a cluster ID", shown=format_value(value)),
        "write up to 16 hexadecimal digits, " + _SOURCE,
    )
