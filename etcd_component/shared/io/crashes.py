"""A description of an unexpected error, for code that reports the error and continues."""

from __future__ import annotations

import traceback

_PACKAGE = __name__.partition(".")[0]


def describe(error: BaseException) -> str:
    """Return an error's type and its last location in this package.

    The error's text is omitted, because it may quote a password.
    """
    places = [
        f" in {module}, line {line}"
        for frame, line in traceback.walk_tb(error.__traceback__)
        if (module := frame.f_globals.get("__name__", "")).startswith(f"{_PACKAGE}.")
    ]
    return f"unexpected {type(error).__name__}" + "".join(places[-1:])
