"""The advice after Ctrl-C in a plain `pulumi up`.

A program learns nothing of Ctrl-C until the engine ends it, possibly with SIGKILL. So a child
process prints the advice when its standard input closes. It writes to the program's standard error,
which the engine still reads.
"""

import atexit
import subprocess
from collections.abc import Callable
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.resources.engine import interceptor

# The advice says "if", because the failure of a resource that is not one of our steps ends the
# program in the same way.
_ADVICE: Final = Text(
    "The update has stopped early. If you interrupted it, run {pulumi:up} again: it goes on safely,"
    " and repeats any unfinished step."
)


def advise_if_stopped() -> Callable[[], None]:
    """Start the process that prints the advice, and return a function that ends it silently.

    That function also runs when the program exits normally.
    """
    child = subprocess.Popen(
        ["/bin/sh", "-c", 'read -r line; echo "$0" >&2', _ADVICE],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        env={},
        start_new_session=True,
    )

    def end() -> None:
        with child:
            child.kill()

    # If the engine stops while the program still registers resources, the program gets an error and
    # exits normally, which kills the child before it prints. So put the advice into that error.
    interceptor.explain_stopped_engine(_ADVICE, applies=lambda: child.poll() is None)
    return atexit.register(end)
