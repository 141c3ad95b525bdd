"""The process-wide settings of a Pulumi program, which only its `__main__.py` may choose."""

import atexit
import gc
from collections.abc import Callable
from typing import Final

import pulumi

_ERROR_ALREADY_SHOWN: Final = 32
"""After this exit code, Pulumi adds no error of its own."""


def run_as_main(program: Callable[[], object]) -> None:
    """Run a program with less overhead, and show a refusal as a single error.

    Call this only in a `__main__.py`, because it affects the whole process. With the Automation
    API, pass the program's function to Pulumi directly.

    Args:
        program: The function that declares the resources and exports the outputs.

    Raises:
        SystemExit: `program` raised a `pulumi.RunError`, whose message was sent to Pulumi.
    """
    # Nearly all objects live until the end, and searching them for garbage takes a tenth of a run.
    # So collect garbage rarely, and skip the collection at exit.
    gc.set_threshold(200_000)
    atexit.register(gc.freeze)
    try:
        program()
    except pulumi.RunError as refusal:
        pulumi.error(str(refusal))
        raise SystemExit(_ERROR_ALREADY_SHOWN) from None
