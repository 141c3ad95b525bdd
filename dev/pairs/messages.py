"""Reads remedies from what the product prints. Pure.

The status has the steps of its closing Fix as values. An error of an update has only words, of
which the usual phrases are known here.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import yaml

from dev.walk import advice
from etcd_component.advice.remedy import DESTROY, UP, Action, Command, Edit, EditKind, Manual, Step
from etcd_component.etcd_api import minors

Remedy = tuple[Step, ...]
"""Steps that are taken one after another."""

POSTGRES = "postgres"
"""The section of `status --json` with the findings and the Fix for PostgreSQL."""
UNDO = Manual(Action.UNDO_EDIT, "undo the edit")
REMOVE_MEMBER = Manual(Action.OTHER, "remove the members that are down")
ADD_SUCCESSOR = Manual(Action.OTHER, "add its successor")
_INDEFINITE = {Action.LOOK.value, Action.DECIDE.value, Action.REFER.value}
_INSTANCE = r"(etcd-\d+)\b(?:(?!etcd-\d).)*?"
"""The instance that is named last before a phrase."""
_SETTING = r"(etcd_(?:version|quota|ca_\w+)): (\[.*?\]|\w+(?:\.\w+)*)"
_WARNING = re.compile(r"^( *)warning: .*(\n\1 .*)*", re.MULTILINE)


def _settings(match: re.Match[str]) -> Remedy:
    """The edits and updates of a way, in the order of its words."""
    steps: list[Step] = []
    for name, value, deleted in re.findall(
        rf"{_SETTING}|this edit, without (.*?),|{advice.UPDATE}", match[0]
    ):
        if name:
            parsed = yaml.safe_load(value)
            steps.append(Edit(name, tuple(parsed) if isinstance(parsed, list) else parsed))
        else:
            steps += [Edit(each, EditKind.DELETE) for each in re.findall(r"etcd_\w+", deleted)] or [
                UP
            ]
    return (*steps,) if steps[-1] == UP else (*steps, UP)


_CORRECTIONS: Mapping[str, Callable[[re.Match[str]], Remedy]] = {
    r"\b[Uu]ndo (only )?(this|the|that) (edit|change)": lambda _: (UNDO, UP),
    r"delete this instance's|Set etcd_restore .* again": lambda _: (UNDO, UP),
    rf"\b[Ss]et {_SETTING}.*?(?=\. | error: |$)": _settings,
    # The lab serves one release of each minor version.
    r"et etcd_version to [^,]* first, such as (\d+\.\d+)": lambda match: (
        Edit("etcd_version", minors.SUPPORTED[match[1]].tested_release),
        UP,
    ),
    # That step is for a host whose line was deleted, so only the second way applies.
    r"-former\):(?=.*or restore its line)": lambda _: (UNDO, UP),
    rf"{_INSTANCE}Delete etcd_lost": lambda match: (
        Edit("etcd_lost", EditKind.DELETE, match[1]),
        UP,
    ),
    r"add ((?:\"\w+\",? )+)to etcd_revoked": lambda match: (
        Edit("etcd_revoked", (*re.findall(r"\w+", match[1]),)),
        UP,
    ),
    r"with --skip-unreachable": lambda _: (Command(f"{DESTROY.line} --skip-unreachable"),),
    rf"{_INSTANCE}To let it join again, raise etcd_rejoin": lambda match: (
        Edit("etcd_rejoin", EditKind.RAISE, match[1]),
        UP,
    ),
}
_CURES: Mapping[str, Callable[[re.Match[str]], Remedy]] = {
    r"[Ss]tart the members? that": lambda match: (Manual(Action.START_MACHINE, match[0]),),
    r"if its data is lost, remove its member": lambda _: (REMOVE_MEMBER, UP),
    r"[Ff]ree (some )?space (or inodes )?on": lambda match: (Manual(Action.FREE_DISK, match[0]),),
    rf"{_INSTANCE}(?:[Rr]aise|[Ss]et) `?(etcd_(?:repair|rejoin))": lambda match: (
        Edit(match[2], EditKind.RAISE, match[1]),
        UP,
    ),
}


def closing_fix(text: str, section: str = "") -> Remedy:
    """The Fix in the output of `etcd-cluster status --json`, without steps that change nothing.

    It is the Fix for etcd, or that of a section such as POSTGRES.
    """
    steps = (step for each in _sections(text, section) for step in each["fix"])
    found = [_step(each) for each in steps if each.get("action") not in _INDEFINITE]
    if found and isinstance(found[-1], Manual) and found[-1].action is Action.WAIT:
        found.pop()  # Whoever follows a Fix asks again until there is news.
    return tuple(found)


def problems(text: str, section: str = "") -> tuple[str, ...]:
    """The keys of the problems in that output, each with its member if it has one."""
    found = (each for part in _sections(text, section) for each in part["findings"])
    names = (f"{each.get('member', '')} {each['key']}" for each in found if not each["note"])
    return tuple(sorted(map(str.strip, names)))


def servers_to_inspect(text: str) -> tuple[str, ...]:
    """The database servers on which the Fix in that output says to look for a cause."""
    steps = (step for each in _sections(text, POSTGRES) for step in each["fix"])
    looks = (each for each in steps if each.get("action") == Action.LOOK.value)
    return tuple(each["server"] for each in looks if each.get("server"))


def without_server(text: str) -> Remedy:
    """What that output advises if a database server cannot be started again."""
    return tuple(
        _step(step) for each in _sections(text, POSTGRES) for step in each.get("alternative", ())
    )


def without_member(text: str) -> Remedy:
    """What the plain `etcd-cluster status` advises if a machine of etcd cannot be started again."""
    found = re.search(r"^Only if (.*?):\n((?: {4}[^\n]*\n)+)", text, re.MULTILINE | re.DOTALL)
    if not found:
        return ()
    steps: list[Step] = [ADD_SUCCESSOR] if ADD_SUCCESSOR.words in " ".join(found[1].split()) else []
    for key, value in yaml.safe_load(found[2]).items():
        if seq := value.pop("etcd_seq", None):
            steps += [Edit(name, each, f"etcd-{seq}") for name, each in value.items()]
        else:
            steps.append(Edit(key, value))
    return *steps, UP


def _sections(text: str, name: str) -> list[dict[str, Any]]:
    clusters = json.loads(text).get("clusters", ()) if text.startswith("{") else ()
    return [each[name] for each in clusters if name in each] if name else [*clusters]


def _step(fields: Mapping[str, Any]) -> Step:
    if fields["kind"] == "edit":
        value = EditKind(fields["change"]) if fields["value"] is None else fields["value"]
        return Edit(fields["parameter"], value, fields["instance"])
    place = fields["instance"], fields.get("server", "")
    if fields["kind"] == "command":
        return Command(fields["line"], *place)
    return Manual(Action(fields["action"]), fields["words"], *place)


def errors_of(text: str) -> str:
    """What a failed command says about its failure, in one line and without its warnings."""
    if "Diagnostics:" not in text:  # `etcd-cluster` prints its errors after an empty line.
        text = text[max(text.find("\n\nerror: "), 0) :]
    return " ".join(_WARNING.sub("", text.rpartition("Diagnostics:")[2]).split())


def correction(error: str) -> Remedy:
    """How a refused edit or command is to be changed; empty if its error does not say."""
    return next(_phrases(_CORRECTIONS, error), ())


def cure(error: str) -> Remedy:
    """The first cure of a trouble in an error; empty if it has none."""
    return next(_phrases(_CURES, error), ()) or _for_space(error)


def _phrases(
    known: Mapping[str, Callable[[re.Match[str]], Remedy]], words: str
) -> Iterator[Remedy]:
    matches = filter(None, (re.search(phrase, words) for phrase in known))
    return (known[each.re.pattern](each) for each in sorted(matches, key=re.Match.end))


def _for_space(words: str) -> Remedy:
    if not (found := advice.for_space(words, raises_quota=True)):
        return ()
    command = Command(" ".join(["etcd-cluster", *found.command]))
    if found.raises_quota:
        return Edit("etcd_quota", EditKind.RAISE), UP, command
    return (Manual(Action.DELETE_KEYS, "delete keys"), command) if found.prefix else (command,)
