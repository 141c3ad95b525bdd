"""A remedy and its steps: edits, commands, and what a person does by hand.

Steps are rendered in the *reader's terms*: as parameters of an inventory, or as arguments of a
Pulumi program.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Union

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Part, Text, aside, flatten, join, parts

if TYPE_CHECKING:
    from etcd_component.advice.text import Spelling


class EditKind(Enum):
    """The kind of an edit, for a message that names no new value."""

    SET = "set"
    """Set it to a value that the surrounding words describe, or that the reader chooses."""
    RAISE = "raise"
    DELETE = "delete"
    REVERT = "revert"
    """Set it back to its value in the last update."""


@dataclass(frozen=True)
class Edit(Part):
    """A change of one parameter. It prints as the parameter, with its value if that is known."""

    parameter: str
    value: object
    """The new value, or an `EditKind`."""
    instance: str = ""
    """The instance on whose host the parameter is set; empty for the whole cluster."""
    is_parameter = True

    def render(self, terms: Terms, _spell: Spelling = str) -> str:
        """Return the parameter in the reader's terms."""
        return terms.setting(
            self.parameter, None if isinstance(self.value, EditKind) else self.value
        )


@dataclass(frozen=True)
class Command(Part):
    """A command to run. It reads as its command line in backticks."""

    line: str
    instance: str = ""
    """The instance on whose node it runs; empty for the machine that runs Pulumi."""
    server: str = ""
    """The address of the database server on which it runs instead.

    Root can paste the line there as it stands, and it never prompts.
    """

    @property
    def is_local(self) -> bool:
        """Whether it runs on the machine that runs Pulumi."""
        return not (self.instance or self.server)

    def render(self, _terms: Terms, spell: Spelling = str) -> str:
        """Return the command line as the reader has to type it."""
        return f"`{spell(self.line) if self.is_local else self.line}`"


class Action(Enum):
    """What a manual step does, for a program that follows advice."""

    START_MACHINE = "start-machine"
    FREE_DISK = "free-disk"
    SPEED_UP_DISK = "speed-up-disk"
    OPEN_PORT = "open-port"
    MEND_NETWORK = "mend-network"
    """Let packets of every size pass between the members again."""
    DELETE_KEYS = "delete-keys"
    MAKE_ROOM = "make-room"
    """Compact, defragment and disarm with etcdctl, where the agent cannot."""
    USE_FORMER_TOOL = "use-former-tool"
    """Start a member that was handed back, with the tool that ran it before its adoption."""
    SET_CLOCK = "set-clock"
    UNDO_EDIT = "undo-edit"
    """Change the inventory or program back to what the last update applied."""
    NEW_CLUSTER = "new-cluster"
    """Move the clients to a new cluster, because the running one cannot be adopted."""
    OTHER = "other"
    DECIDE = "decide"
    """What to do depends on something that only the reader knows."""
    LOOK = "look"
    """The cause is unknown, and the words say where to look."""
    WAIT = "wait"
    """The situation may end by itself, and the words say when to ask again."""
    REFER = "refer"
    """The reader is referred to another finding, which has the steps to take."""


_INDEFINITE = (Action.DECIDE, Action.LOOK, Action.WAIT, Action.REFER)


@dataclass(frozen=True)
class Manual(Part):
    """Something that only a person can do. It reads as its `words`."""

    action: Action
    words: str
    instance: str = ""
    server: str = ""
    """The address of the database server that it concerns, if any. The words name it too."""

    def render(self, terms: Terms, spell: Spelling = str) -> str:
        """Return the step's words in the reader's terms."""
        return flatten(self.words, terms, spell)


Step = Union[Edit, Command, Manual]


class Remedy(Text):
    """What to do about a problem: a text with steps among its values, in the order to take them.

        Remedy("set {lost} and run {up}", lost=Edit("etcd_lost", True, "etcd-3"), up=UP)

    A step counts even if the template does not name it, and a remedy may have no words at all. Code
    must therefore inspect `steps`, never the string. `remedy + "words"` is still a remedy.
    """

    is_partial = False
    """Whether the problem may remain after the steps, as when they only prepare its fix."""

    def __add__(self, other: str) -> Remedy:
        remedy = Remedy("{first}{rest}", first=self, rest=other)
        remedy.is_partial = self.is_partial
        return remedy

    @property
    def steps(self) -> tuple[Step, ...]:
        """All its steps, without those of alternatives."""
        return steps(self)

    @property
    def definite_steps(self) -> tuple[Step, ...]:
        """The steps that a program can follow without reading the words."""
        return tuple(
            step
            for step in self.steps
            if not (isinstance(step, Manual) and step.action in _INDEFINITE)
        )

    def with_alternatives(self, *alternatives: str) -> Remedy:
        """Return a remedy with the same steps, and the words of alternatives after its own."""
        words = join("; ", filter(None, (self, *alternatives)))
        remedy = Remedy("{words}", words=aside(words), first=self)
        remedy.is_partial = self.is_partial
        return remedy

    def with_step(self, old: Step, new: Step) -> Remedy:
        """Return the same remedy with another step in place of `old`, also in nested remedies."""
        values = dict(self.values)
        for name, value in values.items():
            if isinstance(value, Remedy):
                values[name] = value.with_step(old, new)
            elif value == old:
                values[name] = new
        remedy = Remedy(self.template, **values)
        remedy.is_partial = self.is_partial
        return remedy

    def as_partial(self) -> Remedy:
        """Return a copy that does not promise that its steps end the problem."""
        remedy = Remedy(self.template, **self.values)
        remedy.is_partial = True
        return remedy


def by_hand(action: Action, words: str, instance: str = "") -> Remedy:
    """Return a remedy of one manual step."""
    return Remedy("{step}", step=Manual(action, words, instance))


def mention(line: str) -> Text:
    """Return a command that is not a step of a remedy. In a template, write `{pulumi:up}`."""
    return aside(Remedy("{command}", command=Command(line)))


def steps(message: str) -> tuple[Step, ...]:
    """Return the steps of the remedies within a message."""
    return tuple(part for part in parts(message) if isinstance(part, (Edit, Command, Manual)))


UP = Command("pulumi up")
DEFRAG = Command("etcd-cluster defrag")
DESTROY = Command("etcd-cluster destroy")
UNDO = Manual(Action.UNDO_EDIT, "undo this edit")
"""A generic step for the rules in `shared.operations.table_rows`.

The plan replaces it with a step that names the edit.
"""

NO_REMEDY = Remedy("")
REPEAT_LATER = Remedy("{undo}, run {up}, and then repeat it", undo=UNDO, up=UP)
"""The remedy for an edit that must wait until an unfinished update has ended."""


def advise_lifting_safeguard(failing_at: str = "") -> Remedy:
    """Return the steps that allow the destroy at the end of a hand-back.

    `failing_at` names the handed-back members if an operation may be half done. Each update tries
    to finish that operation, which fails on such a member. It still lifts the default safeguard, or
    reduces `etcd_safeguard: true` to that default.
    """
    repeat = ""
    if failing_at:
        repeat = f" until the status no longer asks for it, even if it fails at {failing_at}"
    allow = Edit("etcd_safeguard", False)
    return Remedy("set {allow}, and run {up}{repeat}", allow=allow, up=UP, repeat=repeat)
