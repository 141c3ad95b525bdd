"""Reserving all nodes of a cluster, so that its defragmentation need not wait for turns."""

import contextlib
import subprocess
import threading
import time
from collections.abc import Iterator, Mapping, Sequence

from etcd_component.agent.decide.defrag import RESERVATION
from etcd_component.agent.system.parallel import for_each
from etcd_component.model.login import Login
from etcd_component.remote_agent import command_line
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.status import nodes
from etcd_component.status.facts import document_in

_RELEASE_SECONDS = 2


class Reservations:
    """The runs of `etcd-node reserve` on the nodes of one cluster."""

    def __init__(self) -> None:
        """Reserves nothing yet."""
        self._processes: list[subprocess.Popen[bytes]] = []
        self._until: dict[int, int] = {}
        self._has_lost_a_step = False

    def take(self, commands: Mapping[int, tuple[Login, Sequence[str]]]) -> None:
        """Reserve all nodes, or none if one is busy or away. `commands` are by member ID."""
        begun = time.monotonic()
        try:
            clocks = for_each(lambda command: self._reserve(*command), commands.values())
        except (InspectionError, OSError):
            self.close()
            return
        # No reservation began before `begun`, and no clock was read later than now.
        left = RESERVATION - (time.monotonic() - begun)
        self._until = {
            member: int(clock + left) for member, clock in zip(commands, clocks, strict=True)
        }

    @contextlib.contextmanager
    def step(self, member: int) -> Iterator[list[str]]:
        """The options for `etcd-node defrag` on a member's node, which runs in this context."""
        options = [word for each in self._until for word in ("--reserved", str(each))]
        if member in self._until:
            options += ["--reserved-until", str(self._until[member])]
        try:
            yield options
        except nodes.AgentError:
            raise
        except BaseException:
            # The step may go on without its connection. So later ones wait until the reservations
            # have expired, and then take turns.
            self._has_lost_a_step, self._until = True, {}
            raise

    def close(self) -> None:
        """Release the nodes; if a step may still run, their reservations expire instead."""
        for_each(self._end, self._processes)
        self._processes, self._until = [], {}

    def _reserve(self, login: Login, words: Sequence[str]) -> float:
        """The node's monotonic clock, once it is reserved. Raises InspectionError, OSError."""
        command, program = command_line.loaded(words, sudo=login.sudo)
        with client.prepared(login) as node:
            process = client.start_command(node, command)
            self._processes.append(process)
            assert process.stdin is not None
            assert process.stdout is not None
            timeout = threading.Timer(nodes.SECONDS, client.kill, [process])
            timeout.start()
            try:
                process.stdin.write(program)
                process.stdin.flush()
                # A login banner may come first.
                answer = next((line for line in process.stdout if b'"reserved"' in line), b"")
            finally:
                timeout.cancel()
        return float(document_in(answer.decode(errors="replace"), "reserved")["reserved"])

    def _end(self, process: subprocess.Popen[bytes]) -> None:
        if not self._has_lost_a_step:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.communicate(b"release\n", _RELEASE_SECONDS)
                return
        client.end(process)
