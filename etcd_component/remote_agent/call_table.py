"""The timeout and the expected output of each `etcd-node` command that we call directly.

Commands that only Pulumi's Command resources run are not listed.
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

from etcd_component.shared.adoption import contents, found


class Call(NamedTuple):
    """How a command is called, and how it answers."""

    seconds: float
    """The timeout in seconds. It may be long, because `ssh` notices a dead node by itself."""
    key: str = ""
    """A key of the JSON document that the command must print, if any."""
    has_proof: bool = True
    """Whether the output must have the `[... done]` line, which proves that the command ran."""
    name_flag: str = "--name"
    """The option that takes the instance's name; empty if the command takes no name."""
    answers_despite_failure: Callable[[Mapping[str, Any]], bool] = lambda _: False
    """A function that says whether a JSON document is valid despite a non-zero exit status."""


_report = partial(Call, has_proof=False, name_flag="")
"""Builds the `Call` of a read-only command that also works on a node without a stack.

The command's JSON document proves that it has run, so it needs no `[... done]` line.
"""
_rotation = partial(Call, 150, name_flag="--instance")

CALLS: Final = {
    "archive-check": _report(120, "available"),
    "backup": Call(3600, name_flag=""),
    "backup-files": _report(300, "files"),
    "backup-verify": Call(3600, "keys", name_flag=""),
    "contents": _report(90, contents.KEY),
    "defrag": Call(3 * 3600, "space"),
    "disarm": Call(3 * 3600),
    "disconnect": Call(75, "started"),
    "endpoint": Call(40, "serving"),
    # The timeout covers the login (up to 9 s) and the agent, which reports within 12 s even if a
    # check hangs.
    "facts": _report(25, "schema"),
    "handshakes": Call(330, "rejected"),
    "hold": Call(150),
    # The timeout is long, because etcd takes a moment to check each password that is tried.
    "inspect": _report(90, found.KEY),
    "interim-users": _rotation("interim"),
    "leave": Call(600),
    "outdated-logins": _rotation("outdated"),
    "place-leader": Call(90),
    # The timeout allows for the tests of a slow disk (20 s) and of slow package repositories (40
    # s).
    "preflight": Call(130, "passed", answers_despite_failure=lambda result: not result["passed"]),
    "release": _rotation(),
    "renewals": Call(330, "reading"),
    "restore-read": Call(120, "reading"),
    "restore-receive": Call(120),
    "restore-scopes": _report(30, "scopes"),
    "restore-source": _report(300, "entries"),
    "retire": _rotation(),
    "rollout": Call(1300),
    "space": Call(60, "space", has_proof=False),
    "stored-scopes": _report(9, "scopes"),
}
READS_YAML: Final = frozenset({"contents", "inspect", "preflight"})
"""The commands that get PyYAML, to read the configuration files of running etcds."""
GUEST: Final = Call(9, "reports", has_proof=False, answers_despite_failure=bool)
"""The call of the guest, the program that we send to a machine that runs a client of etcd.

The guest prints its reports last, so they are valid even if the connection then breaks.
"""
UPLOADS: Final = _report(15, "home")
