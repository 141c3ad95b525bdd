"""Risks: how an update may cost a scope its primary, and what to do about it."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.shared.patroni.scope import Scope

COPY_FIRST: Final = (
    "Otherwise first install its current files, as `etcd-cluster help connect-clients` says. If"
    " the paths of its certificates have changed since it started, restart it in a pause"
)
RESUME: Final = (
    "When `patronictl list` shows every member and the Leader, run `patronictl resume` until it"
    " prints Success"
)
"""The advice on when to end a pause.

It asks for every member, because a replica that alone has come back would be promoted beside the
primary. It asks to repeat `resume`, because `patronictl list` also shows keys that have not expired
yet. A `resume` that comes too early fails, but exits with 0.
"""


def must_show(command: str, expected: str) -> str:
    """Describe a check of Patroni's configuration, which an empty output does not pass."""
    return (
        "On each database server, Patroni's unit must set no variable PATRONI_ETCD3_*, and"
        f" `{command}` must show {expected}"
    )


@dataclass(frozen=True, slots=True)
class Certain:
    """A risk that is certain to cut Patroni off. Scopes with an equal risk share one message."""

    cause: str
    repair: str
    """The steps that connect Patroni again after the update."""
    safe_way: str = ""
    """The steps that make the same change without an outage; empty if only a pause helps."""
    has_begun: bool = False
    """An earlier update has begun the harmful change, so this update only warns of it."""
    safe_way_pauses: bool = False
    """`safe_way` includes a pause, so the advice does not offer a pause as an alternative."""
    locked_out: tuple[str, ...] = ()
    """The servers of a client with `hosts` that lose their login.

    If there are any, pausing Patroni does not lift the refusal.
    """


@dataclass(frozen=True, slots=True)
class Possible:
    """A risk whose outcome depends on something that Patroni's keys do not show."""

    condition: str
    """The clause that follows "Patroni demotes its primary if"."""
    check: str
    needs_writes: bool = False
    """The advised steps pause Patroni or change its timeouts, so etcd must take writes."""
    renews_files: bool = False
    """The advised steps replace certificates, so a vip-manager needs new files too."""
    is_local: bool = False
    """The steps in `check` run on the user's machine, without a shell on a database server."""
    afterwards: str | None = None
    """The steps that the user must still take after the update has seen Patroni renew its key.

    Empty if there are none. None if a renewed key does not rule the risk out, because the risk may
    show only at a later restart or fault.
    """
    unverified: tuple[str, ...] = ()
    """Why servers in `hosts` were not verified to be safe from the risk.

    If there is any such reason, the edit is refused even while Patroni is paused.
    """


Risk = Certain | Possible


@dataclass(frozen=True, slots=True)
class Objection:
    """Why an update must not stop a serving voter, or change a login. See `rule`."""

    text: Coded
    """A clause that says what the update would do to Patroni."""
    scopes: Sequence[Scope]
    """The scopes at risk, including those whose demotion is accepted."""
    ways: Sequence[str]
    """How to mend the cause, or to pause Patroni if that helps. Each lacks its full stop."""
