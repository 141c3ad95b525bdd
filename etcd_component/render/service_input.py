"""What the step of a service gets, before Pulumi knows its secrets."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from etcd_component.model import User


class StepValue(Enum):
    """A value that only a resource knows."""

    OWNER = auto()
    """The ID of the stack."""
    ROOT_LOGINS = auto()
    """Root's credentials, as the agent reads them."""


@dataclass(frozen=True, slots=True)
class ServiceInput:
    """The standard input and the further flags of a service's command."""

    stdin: Callable[..., str] | None = None
    """Returns the text, given the values of `needs`. The text is a secret if it has any."""
    needs: tuple[StepValue | User, ...] = ()
    """A user stands for its password, which `Moment.FILES` is too early for."""
    flags: tuple[str, ...] = ()
