"""The steps of a remedy: an edit, a command, or something that a person does by hand."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Union

from etcd_component.advice.terms import Terms


class Change(Enum):
    """An edit whose value the message does not name."""

    RAISE = "raise"
    DELETE = "delete"
    REVERT = "revert"
    """Back to its value in the last update."""


@dataclass(frozen=True)
class Edit:
    """A change of one parameter. It reads as the parameter, with its value if that is known."""

    parameter: str
    value: object
    """The new value, or a `Change`."""
    instance: str = ""
    """The instance on whose host it is set; empty for the whole cluster."""

    def render(self, terms: Terms) -> str:
        """The parameter in the reader's words."""
        return terms.setting(self.parameter, None if isinstance(self.value, Change) else self.value)


@dataclass(frozen=True)
class Command:
    """A command to run. It reads as its command line in backticks."""

    line: str
    instance: str = ""
    """The instance on whose node it runs; empty for the machine that runs Pulumi."""

    def render(self, _terms: Terms) -> str:
        """The command line, which is the same for all readers."""
        return f"`{self.line}`"


class Action(Enum):
    """What a manual step does, for a program that follows advice."""

    START_MACHINE = "start-machine"
    FREE_DISK = "free-disk"
    DELETE_KEYS = "delete-keys"
    MAKE_ROOM = "make-room"
    """Compact, defragment and disarm with etcdctl, where the agent cannot."""
    USE_FORMER_TOOL = "use-former-tool"
    """Bring a member back that was handed back."""
    SET_CLOCK = "set-clock"
    UNDO_EDIT = "undo-edit"
    """Put the declaration back to that of the last update."""
    OTHER = "other"


@dataclass(frozen=True)
class Manual:
    """Something that only a person can do. It reads as its `words`."""

    action: Action
    words: str
    instance: str = ""

    def render(self, _terms: Terms) -> str:
        """Its words, which name no parameter."""
        return self.words


Step = Union[Edit, Command, Manual]

UP = Command("pulumi up")
DEFRAG = Command("etcd-cluster defrag")
DESTROY = Command("etcd-cluster destroy")
