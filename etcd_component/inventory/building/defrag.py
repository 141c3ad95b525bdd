"""`etcd_defrag`: its fields, and how they become the model's `Defrag`."""

import re
import zoneinfo
from dataclasses import replace
from typing import Any, Final

from etcd_component.inventory import values
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.access_fields import object_schema
from etcd_component.inventory.schema.declarations import Declaration, with_defaults
from etcd_component.inventory.schema.entries import read_fields
from etcd_component.inventory.values import Located, format_value, quantities
from etcd_component.model import Defrag
from etcd_component.model.defrag import USER
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.shared.values.sizes import MIB
from etcd_component.text.input_text import trim
from etcd_component.text.suggestions import hint

_TIME: Final = r"([01]?[0-9]|2[0-3]|24(?=:00)):([0-5][0-9])"
_WINDOW: Final = re.compile(rf"{_TIME} ?[-\u2013] ?{_TIME}(?: +(\S+))?")


def _size(value: Any) -> int:
    size = quantities.byte_count(value)
    if not MIB <= size <= quantities.MAX_SIZE:
        limit = quantities.size_text(quantities.MAX_SIZE)
        raise InvalidValue(f"{format_value(value)} is not between 1MiB and {limit}", "write 100MiB")
    return size


def _percent(value: Any) -> Any:
    number = trim(value).removesuffix("%").rstrip() if isinstance(value, str) else value
    return values.integer(1, 99)(number)


def _window(value: Any) -> str:
    if not (match := _WINDOW.fullmatch(trim(str(value)))):
        fix = 'write its start and its end, such as "22:00-04:00"'
        raise InvalidValue(
            f"{format_value(value)} is not a time of day from one time to another", fix
        )
    if match[5]:
        raise InvalidValue(
            f"{format_value(value)} has more than two times", "put a zone into time_zone"
        )
    begin, end = (f"{int(match[at]) % 24:02}:{match[at + 1]}" for at in (1, 3))
    if begin == end:
        raise InvalidValue(
            f"{format_value(value)} ends when it starts", "delete window for any time"
        )
    return f"{begin}-{end}"


def _time_zone(value: Any) -> str:
    name = trim(str(value))
    if name.upper() == "UTC":
        return "UTC"
    # If this machine has no time zone database, only the nodes check that the zone exists.
    known = zoneinfo.available_timezones() - {"localtime"}
    name = {each.lower(): each for each in known}.get(name.lower(), name)
    if not re.fullmatch(r"[A-Z][\w+-]*(/[\w+-]+)*", name, re.ASCII) or (
        known and name not in known
    ):
        fix = hint(name, known, "write UTC, or a name such as Europe/Berlin")
        raise InvalidValue(f"{format_value(value)} is not a time zone", fix)
    return name


_PERCENT: Final = types.integer(1, 99)
FIELDS: Final = with_defaults(
    Defrag,
    Declaration(
        "min_free_percent",
        replace(_PERCENT, read=_percent, spellings=types.pattern_schema("[1-9][0-9]? ?%")),
        "A member is defragmented when this share of its file is free, and `min_free_size` too.",
        example=30,
    ),
    Declaration(
        "min_free_size",
        replace(types.SIZE, read=_size, text="1MiB to 100GiB"),
        "How much of the file must be free. Near the quota, less is enough.",
        example="500MiB",
    ),
    Declaration(
        "window",
        types.string(_window, "`HH:MM-HH:MM`"),
        "When a defragmentation may start; it may cross midnight. The alarm NOSPACE overrides it.",
        unset="any time",
        example="22:00-04:00",
    ),
    Declaration(
        "time_zone",
        types.string(_time_zone, "`UTC`, or a name such as `Europe/Berlin`"),
        "The time zone of `window`.",
        example="Europe/Berlin",
    ),
    Declaration(
        "compact",
        types.BOOLEAN,
        "Drop all history when data and history fill 80 % of the quota, whatever"
        " `etcd_compaction_retention` keeps. Watchers that lag must then read their keys again.",
        example=True,
    ),
    Declaration(
        "password_generation",
        types.GENERATION,
        "Add 1 to change the password with which the timers log in.",
        example=2,
    ),
)

TYPE: Final = types.ValueType(
    values.switch_or_mapping,
    "`true`, `false`, or a [mapping](#defragmentation)",
    {"anyOf": [types.BOOLEAN.schema, object_schema(FIELDS, [])]},
)


def read(settings: dict[str, Any], location: str, diagnostics: Diagnostics) -> None:
    """Replace `defrag` in `settings` with a `Defrag`, or remove it.

    The users and clients in `settings` must have been read already.
    """
    if (value := settings.pop("defrag", False)) is False:
        return
    with diagnostics.at(location):
        fields = read_fields(Located({} if value is True else value, location), FIELDS, diagnostics)
        if "time_zone" in fields and "window" not in value:
            diagnostics.warn(f"{location}.time_zone has no effect without window")
        if any(
            each.name == USER for kind in ("users", "clients") for each in settings.get(kind, ())
        ):
            fix = "give the declared user or client another name"
            raise InvalidValue(f"it creates the user {USER}, which is declared too", fix)
        settings["defrag"] = Defrag(**fields)
