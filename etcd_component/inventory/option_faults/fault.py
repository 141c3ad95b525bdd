"""The fault of an option."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from etcd_component.advice.codes import Coded
from etcd_component.etcd_api import minors

Config = Mapping[str, Any]
"""The keys and values of etcd's configuration file."""


@dataclass(frozen=True, slots=True)
class OptionFault:
    """Why a key of etcd's configuration file cannot work."""

    key: str
    problem: Coded
    fix: str = ""
    """The words of the remedy; empty if the option can only be deleted."""
    is_ignored: bool = False
    """etcd serves its clients, but does not do what the option says."""
    may_run: bool = False
    """The option does harm, but etcd may start with it, so a lost stack may have had it."""
    depends_on: tuple[str, ...] = ()
    """The other keys whose change may make this fault worse."""

    @property
    def name(self) -> str:
        """The key without `experimental-`, which later versions of etcd drop."""
        return minors.plain_key(self.key)

    def is_within(self, other: "OptionFault") -> bool:
        """Return whether `other` is the same fault, and at least as harmful."""
        is_same = (self.name, self.problem.code) == (other.name, other.problem.code)
        return is_same and (self.is_ignored or not other.is_ignored)
