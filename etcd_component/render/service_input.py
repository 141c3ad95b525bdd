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
    """A function that builds the standard input from the values of `needs`.

    The result is a secret unless `needs` is empty.
    """
    needs: tuple[StepValue | User, ...] = ()
    """The values to pass to `stdin`.

    A user stands for that user's password, which a step at `Moment.FILES` cannot have yet.
    """
    flags: tuple[str, ...] = ()
