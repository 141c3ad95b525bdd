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
    """A function from the values of `needs` to the text. The text is secret if it has needs."""
    needs: tuple[StepValue | User, ...] = ()
    """The values for `stdin`. A user stands for its password, unknown at `Moment.FILES`."""
    flags: tuple[str, ...] = ()
