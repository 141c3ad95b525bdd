"""Reads remedies from what the product prints. Pure.

The status has its steps as values. An error of an update has only words, of which the usual
phrases are known here.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from dev.walk import advice
from etcd_component.advice.remedy import DESTROY, UP, Action, Change, Command, Edit, Manual, Step

Remedy = tuple[Step, ...]
"""Steps that are taken one after another."""

UNDO = Manual(Action.UNDO_EDIT, "undo the edit")
REMOVE_MEMBER = Manual(Action.OTHER, "remove the members that are down")
_PHRASES: Mapping[str, Remedy] = {
    r"\b[Uu]ndo (this|the|that) (edit|change)|delete this instance's": (UNDO, UP),
    r"or restore its line|Set etcd_restore .* again|for the restore, or change": (UNDO, UP),
    r"[Ss]tart the members? that": (Manual(Action.START_MACHINE, "start them"),),
    r"if its data is lost, remove its member": (REMOVE_MEMBER, UP),
    r"[Ff]ree (some )?space on": (Manual(Action.FREE_DISK, "free space"),),
    r"with --skip-unreachable": (Command(f"{DESTROY.line} --skip-unreachable"),),
}
_COUNTER = r"(etcd-\d+)\b(?:(?!etcd-\d).)*?(?:[Rr]aise|[Ss]et) `?(etcd_(?:repair|rejoin))"


def in_status(text: str) -> list[Remedy]:
    """The remedy of each problem in the output of `etcd-cluster status --json`."""
    remedies = (_with_update(tuple(map(_step, each["steps"]))) for each in _findings(text))
    return [*dict.fromkeys(filter(None, remedies))]


def problems(text: str) -> tuple[str, ...]:
    """The keys of the problems in that output, each with its member."""
    return tuple(sorted(f"{each['member']} {each['key']}".strip() for each in _findings(text)))


def _findings(text: str) -> list[dict[str, Any]]:
    clusters = json.loads(text).get("clusters", ()) if text.startswith("{") else ()
    return [each for cluster in clusters for each in cluster["findings"] if not each["note"]]


def _step(fields: Mapping[str, Any]) -> Step:
    if fields["kind"] == "edit":
        value = fields["value"] if fields["change"] == "set" else Change(fields["change"])
        return Edit(fields["parameter"], value, fields["instance"])
    if fields["kind"] == "command":
        return Command(fields["line"], fields["instance"])
    return Manual(Action(fields["action"]), fields["words"], fields["instance"])


def _with_update(steps: Remedy) -> Remedy:
    """An edit takes effect with an update, which goes without saying."""
    needs_update = any(isinstance(step, Edit) for step in steps) and UP not in steps
    return (*steps, UP) if needs_update else steps


def errors_of(text: str) -> str:
    """What a failed command says about its failure, in one line."""
    return " ".join(text.rpartition("Diagnostics:")[2].split())


def in_error(text: str) -> list[Remedy]:
    """The remedies in the output of a failed command, except that of running it again."""
    words = errors_of(text)
    found = [
        (match.start(), remedy)
        for phrase, remedy in _PHRASES.items()
        if (match := re.search(phrase, words))
    ]
    found += [
        (match.end(), (Edit(match[2], Change.RAISE, match[1]), UP))
        for match in re.finditer(_COUNTER, words)
    ]
    remedies = [remedy for _, remedy in sorted(found, key=lambda each: each[0])]
    return [*dict.fromkeys([*remedies, *_for_space(words)])]


def _for_space(words: str) -> Iterator[Remedy]:
    if cure := advice.for_space(words, raises_quota=True):
        command = Command(" ".join(["etcd-cluster", *cure.command]))
        if cure.raises_quota:
            yield Edit("etcd_quota", Change.RAISE), UP, command
        elif cure.prefix:
            yield Manual(Action.DELETE_KEYS, "delete keys"), command
        else:
            yield (command,)


def advises_update(text: str) -> bool:
    """Whether a failed command says to run `pulumi up`."""
    return bool(re.search(r"`pulumi up`|etcd-cluster up", errors_of(text)))
