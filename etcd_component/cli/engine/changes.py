"""Formats the changed resources of a run, and their diffs. Performs no I/O."""

import difflib
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Self

from etcd_component.model import resource_names, resource_types
from etcd_component.state.values import is_secret

_UNKNOWN: Final = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"
_UNLISTED: Final = frozenset({"same", "read", "refresh", "create-replacement"})
_DONE: Final = {
    "create": "created",
    "update": "updated",
    "delete": "deleted",
    "replace": "replaced",
    "import": "imported",
}


def is_ours(urn: str) -> bool:
    """Return whether a resource belongs to this package rather than to the user's program.

    The stack itself and Pulumi's default providers count as ours.
    """
    kind = resource_types.of_urn(urn)
    if kind.startswith("pulumi:providers:"):
        return resource_names.of_urn(urn).startswith("default")
    is_foreign = resource_types.is_foreign({"urn": urn, "type": kind, "custom": True})
    return not is_foreign or kind.startswith((resource_types.PACKAGE, "pulumi:pulumi:Stack"))


@dataclass(frozen=True, slots=True)
class ResourceChange:
    """One step of Pulumi, with the inputs before and after it."""

    operation: str
    urn: str
    old: Mapping[str, Any]
    new: Mapping[str, Any]
    keys: Sequence[str]
    """The names of the inputs that differ, including secret inputs."""

    @classmethod
    def from_metadata(cls, step: Mapping[str, Any]) -> Self | None:
        """Return the change in an event's metadata; None for operations that are not listed."""
        if step["op"] in _UNLISTED:
            return None
        old, new = ((step.get(side) or {}).get("inputs") or {} for side in ("old", "new"))
        return cls(step["op"], step["urn"], old, new, step.get("diffs") or step.get("keys") or ())

    @property
    def name(self) -> str:
        """The resource's own name."""
        return resource_names.of_urn(self.urn)

    def line(self, *, is_preview: bool) -> str:
        """Return a line such as `to replace: aws:ec2/instance:Instance node-1 (ami)`."""
        keys = f" ({', '.join(self.keys)})" if self.keys else ""
        verb = _verb(self.operation, is_preview=is_preview)
        return f"{verb}: {resource_types.of_urn(self.urn)} {self.name}{keys}"


def without_repeats(changes: Sequence[ResourceChange]) -> list[ResourceChange]:
    """Return the changes without the deletions that are part of a listed replacement."""
    replaced = {("delete-replaced", each.urn) for each in changes if each.operation == "replace"}
    return [each for each in changes if (each.operation, each.urn) not in replaced]


def describe_counts(counts: Mapping[str, int], *, is_preview: bool) -> str:
    """Return Pulumi's counts of resources by operation, as a sentence."""
    ordered = sorted(counts, key=lambda operation: operation == "same")
    parts = [f"{counts[each]} {_verb(each, is_preview=is_preview)}" for each in ordered]
    return f"Resources: {', '.join(parts) or 'none'}."


def _verb(operation: str, *, is_preview: bool) -> str:
    if operation == "same":
        return "unchanged"
    return f"to {operation}" if is_preview else _DONE.get(operation, operation)


def own_resources(changes: Sequence[ResourceChange], *, is_preview: bool) -> Iterator[str]:
    """Yield one line for each operation, with the names of this package's resources."""
    names: dict[str, list[str]] = {}
    for change in changes:
        if is_ours(change.urn):
            names.setdefault(change.operation, []).append(change.name)
    for operation, found in names.items():
        yield f"{_verb(operation, is_preview=is_preview)}: {', '.join(sorted(found))}"


def diffs(changes: Sequence[ResourceChange]) -> Iterator[str]:
    """Yield each changed passage once, below the names of all resources that have it."""
    owners: dict[str, list[str]] = {}
    for change in sorted(changes, key=lambda each: each.name):
        for passage in _passages(change):
            owners.setdefault(passage, []).append(change.name)
    passages: dict[str, list[str]] = {}
    for passage, names in owners.items():
        passages.setdefault(", ".join(dict.fromkeys(names)), []).append(passage)
    for heading, found in passages.items():
        yield "\n".join([f"{heading}:", *found])


def _passages(change: ResourceChange) -> Iterator[str]:
    if not is_ours(change.urn):
        old, new = [*_flatten(change.old)], [*_flatten(change.new)]
    elif change.old and change.new:
        # For our own resources, compare only the input `stdin`, which holds the files for the node.
        # The other inputs only control how the command runs.
        old, new = ([*_flatten(each.get("stdin", ""))] for each in (change.old, change.new))
    else:
        return
    for kind, start, end, new_start, new_end in difflib.SequenceMatcher(a=old, b=new).get_opcodes():
        if kind != "equal":
            removed = [f"  - {line}" for line in old[start:end]]
            yield "\n".join(removed + [f"  + {line}" for line in new[new_start:new_end]])


def _flatten(value: object, path: str = "") -> Iterator[str]:
    """Yield a nested value as lines, each prefixed with the path to its part."""
    if is_secret(value):
        value = "[secret]"
    if isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            if not str(key).startswith("__"):
                yield from _flatten(item, f"{path}.{key}" if path else str(key))
        return
    text = value if isinstance(value, str) else json.dumps(value)
    for line in text.replace(_UNKNOWN, "[unknown]").splitlines():
        yield f"{path}: {line}" if path else line
