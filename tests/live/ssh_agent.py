"""An SSH agent that a test starts and ends."""

import contextlib
import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from dev.waiting import eventually
from etcd_component.ssh import agent_answers
from tests.support.running.waiting import NEVER


@contextlib.contextmanager
def agent_with(key: Path) -> Iterator[str]:
    """Yield the socket of an agent that holds a key."""
    with tempfile.TemporaryDirectory(prefix="agent-") as directory:
        socket = f"{directory}/socket"
        with subprocess.Popen(
            ["ssh-agent", "-D", "-a", socket], stdout=subprocess.DEVNULL
        ) as agent:
            try:
                eventually("ssh-agent answers", lambda: agent_answers(socket), NEVER, pause=0.01)
                environment = os.environ | {"SSH_AUTH_SOCK": socket}
                subprocess.run(["ssh-add", "-q", key], env=environment, check=True)
                yield socket
            finally:
                agent.terminate()
