"""The kernel's word on whether a time service keeps the clock synchronized."""

from __future__ import annotations

_UNSYNCHRONIZED = 16_000_000
"""The kernel lets the clock's maximum error grow up to so many microseconds."""
_MAXERROR = 3
"""The index of that field, if `struct timex` is read as an array of `long`."""


def is_synchronized() -> bool | None:
    """Return what `timedatectl` would say, or None if that is unknown.

    `timedatectl` itself needs an answer over D-Bus, which SELinux may deny to a service.
    """
    try:
        import ctypes
    except ImportError:
        return None
    # Its first field stays zero, so the call changes nothing.
    timex = (ctypes.c_long * 64)()
    if ctypes.CDLL(None).adjtimex(timex) < 0:
        return None
    return bool(timex[_MAXERROR] < _UNSYNCHRONIZED)
