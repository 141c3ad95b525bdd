"""How the Pulumi program passes structured messages to the `etcd-cluster` command that runs it.

Pulumi's events have no field that a program could set. So `etcd-cluster` puts a `Request` into the
environment, and the program then appends a line of JSON to each message. Plain `pulumi`, and an
`etcd-cluster` that asks for another version of this protocol, get only the message's text.
"""

import json
import os
from dataclasses import asdict, dataclass
from typing import Final

from etcd_component.advice.message import Message, Rank
from etcd_component.command_lines.typed_arguments import TypedArguments

_VARIABLE: Final = "ETCD_CLUSTER_MESSAGES"
_VERSION: Final = 4
"""Raise this with any change of the fields of `Request` or `Message`."""
_MARK: Final = f"\n[etcd-message {_VERSION}] "


@dataclass(frozen=True, slots=True)
class Request(TypedArguments):
    """What `etcd-cluster` tells the program about the command that the user has typed."""

    update_follows: bool = False
    """Whether the run is the preview of `etcd-cluster up`."""
    is_confirmed: bool = False
    """Whether `etcd-cluster up` starts its update without asking, as with `--yes`."""

    def environment(self) -> dict[str, str]:
        """Return the variables that pass this request to the program."""
        return {_VARIABLE: f"{_VERSION} {json.dumps(asdict(self))}"}


def request() -> Request | None:
    """Return this run's request; None if there is none, or it has another protocol version."""
    version, _, fields = os.environ.get(_VARIABLE, "").partition(" ")
    return Request(**json.loads(fields)) if version == str(_VERSION) else None


def runs_under_cli() -> bool:
    """Return whether `etcd-cluster`, with any protocol version, has started this run."""
    return bool(os.environ.get(_VARIABLE))


def encode(value: Message) -> str:
    """Return the text of a Pulumi diagnostic: the readable message, then its fields as JSON."""
    # False is the default of each flag. Omit it, because Pulumi masks the word in a stack whose
    # passphrase for backups is a secret `false`.
    fields = {name: each for name, each in vars(value).items() if each is not False}
    return str(value) + _MARK + json.dumps(fields, ensure_ascii=False)


def decode(diagnostic: str, rank: Rank) -> Message:
    """Return the message in a diagnostic. Any other text becomes a message of the given rank."""
    text, mark, encoded = diagnostic.rpartition(_MARK)
    if not mark:
        return Message(diagnostic, rank=rank)
    try:
        fields = json.loads(encoded)
        tuples = {name: tuple(fields[name]) for name in ("details", "subjects")}
        return Message(**fields | tuples | {"rank": Rank(fields["rank"])})
    except (ValueError, KeyError, TypeError):
        # Pulumi masks each secret of the stack in a message, even one that equals the name of a
        # field. That can damage the JSON, so fall back to the readable text.
        return Message(text, rank=rank)
