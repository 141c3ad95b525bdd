"""Environment variables for the processes that a command starts."""

import contextlib
import os
from collections.abc import Iterator, Mapping


@contextlib.contextmanager
def set_temporarily(variables: Mapping[str, str]) -> Iterator[None]:
    """Set the variables during the block."""
    before = {name: os.environ[name] for name in variables if name in os.environ}
    os.environ.update(variables)
    try:
        yield
    finally:
        for name in variables:
            del os.environ[name]
        os.environ.update(before)
