"""The one list of causes. The preflight, a failed step and the status all ask it. Pure."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.shared.diagnosis import network

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from etcd_component.shared.diagnosis.cause import Cause
    from etcd_component.shared.diagnosis.readings import Readings

RULES: tuple[Callable[[Mapping[str, Readings]], Iterable[Cause]], ...] = (network.rule,)
"""A cause stands before those that may follow from it."""


def diagnose(nodes: Mapping[str, Readings]) -> list[Cause]:
    """The causes that readings show, which are given by instance.

    The status has those of all inspected nodes; the preflight and a step have only their own.
    """
    return [cause for rule in RULES for cause in rule(nodes)]
