"""Findings about a member or a node that does not answer. Pure."""

import re

from etcd_component.advice.remedy import NO_REMEDY, Action, Manual, Remedy, by_hand
from etcd_component.status.results import Finding, Row

_FROM_A_MACHINE = re.compile("Permission denied|Host key|sudo|python3|etcd-node")
"""Errors of ssh and of the remote command that only a running machine can cause."""
_WAIT = Manual(Action.LOOK, "if the network has only just come back, check again in two minutes")
"""After a cut, TCP may wait that long before it sends again on an old connection."""


def no_answer(row: Row, ssh_error: str) -> Finding:
    """`ssh_error` is why its node was not inspected; empty if it was, or if nothing tried to."""
    seen = row.observed
    is_active = row.facts is not None and row.facts.unit == "active"
    problem = "etcd is running, but unreachable from here" if is_active else "unreachable"
    if row.facts and not is_active:
        remedy = NO_REMEDY  # A unit that is down has a finding of its own.
    elif is_active and seen.is_silent:
        problem = "etcd accepts connections, but hangs"
        remedy = Remedy("{look}", wait=_WAIT, look=row.unknown_cause)
    elif _shows_life(row, ssh_error):
        remedy = row.unknown_cause
    else:
        words = f"start the machine of {row.name}; if it runs, check its etcd and its network"
        remedy = Remedy(
            "it is unknown whether its machine is off, cut off or elsewhere"
            " (see `etcd-cluster help dead-machine`)",
            start=Manual(Action.START_MACHINE, words, row.name),
        )
    return Finding("no-answer", f"{problem} at {seen.address}: {seen.error}", remedy, row.name)


def not_inspected(row: Row, ssh_error: str) -> Finding:
    """The finding about a node whose facts are missing."""
    remedy = NO_REMEDY  # The finding that its member does not answer says what to do.
    if _shows_life(row, ssh_error):
        words = (
            f"check the SSH login to {row.name} (see `etcd-cluster help state/ssh-logins`): "
            + ssh_error
        )
        remedy = Remedy("", look=by_hand(Action.LOOK, words.removesuffix("."), row.name))
    elif not row.observed.was_queried:
        remedy = Remedy("if it is off, {start}", start=row.start_machine)
    return Finding("not-inspected", f"node not inspected: {ssh_error}", remedy, row.name)


def _shows_life(row: Row, ssh_error: str) -> bool:
    has_answered = row.observed.reached or not row.observed.error
    return bool(row.facts or has_answered or _FROM_A_MACHINE.search(ssh_error))
