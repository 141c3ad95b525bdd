"""The input of the step that installs an optional service, such as the backup timer.

Pulumi resolves secrets only later, so the input is described by a function and the values that it
needs.
"""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from etcd_component.model import User


class StepValue(Enum):
    """A value that is known only once a Pulumi resource has been created."""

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

    A user stands for that user's password. A step at `Moment.FILES` runs too early to get a
    password, so it must not list a user.
    """
    flags: tuple[str, ...] = ()
