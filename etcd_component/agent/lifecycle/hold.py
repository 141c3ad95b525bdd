"""Commands `hold` and `release`: begin and end a hold on this member. Neither needs etcd.

A hold is the set of former logins and certificates that stay valid during a credential rotation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.pki import revocation_list
from etcd_component.agent.runtime import hold_file
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.values.json_object import json_object

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run


def place(run: Run) -> None:
    """Replace the member's hold by that on standard input. Raises Refusal."""
    hold = _read_hold(run)
    hold_file.write(run.paths, hold, run.options)
    say(f"this member holds {hold or 'nothing'}")


def release(run: Run) -> None:
    """Remove the logins and certificates on standard input from the hold.

    The removed certificates are revoked. Raises Refusal.
    """
    rest = hold_file.require(run.paths) - _read_hold(run)
    revocation_list.revoke_released(run.paths, rest)
    hold_file.reduce_to(run.paths, rest)
    say(f"this member holds {rest or 'nothing'}")


def _read_hold(run: Run) -> Hold:
    try:
        return Hold.from_json(json_object(run.stdin))
    except (KeyError, TypeError, ValueError):
        refuse("standard input has no hold, so the present one stays")
