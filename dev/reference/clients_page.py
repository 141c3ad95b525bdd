"""The tables of docs/reference/client-effects.md, from the rows that previews and updates show."""

import re
from collections.abc import Iterable

from dev.reference.markdown import table
from etcd_component.advice.clients import ALL, GENERIC, KUBERNETES, PATRONI, TABLE, ClientStep, Need

_NAMES = {PATRONI: "Patroni", KUBERNETES: "Kubernetes", GENERIC: "other programs"}


def tables() -> dict[str, str]:
    """Return the tables by the names of their markers."""
    head = ("when", "who acts before", "who acts afterwards")
    return {
        "interrupting edits": table(head, (_row(need) for need in TABLE if need.interrupts)),
        "other edits": table(head, (_row(need) for need in TABLE if not need.interrupts)),
    }


def _row(need: Need) -> tuple[str, str, str]:
    edit = re.sub(r"etcd_\w+", r"`\g<0>`", need.edit)
    return edit, _kinds(need.before), _kinds(need.afterwards)


def _kinds(steps: Iterable[ClientStep]) -> str:
    kinds = {step.who for step in steps}
    if ALL in kinds:
        return "each affected client"
    return ", ".join(sorted(_NAMES.get(kind, kind) for kind in kinds))
