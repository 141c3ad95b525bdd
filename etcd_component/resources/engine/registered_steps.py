"""The Commands that a run has registered so far.

Pulumi deletes each Command in the state that the run does not register again.
"""

from collections.abc import Callable

import pulumi

from etcd_component.model import Login

_WillRun = Callable[[], pulumi.Output[bool]]


class RegisteredSteps:
    """The Commands of one run."""

    def __init__(self) -> None:
        self.names: set[str] = set()
        self._by_login: dict[Login, list[_WillRun]] = {}

    def add(self, name: str, login: Login, will_run: _WillRun) -> None:
        """Record a Command. `will_run` tells whether this update runs its script."""
        self.names.add(name)
        self._by_login.setdefault(login, []).append(will_run)

    async def will_use(self, login: Login) -> bool:
        """Return whether this update runs any Command with that login."""
        for will_run in self._by_login.get(login, ()):
            if await will_run().future():
                return True
        return False
