"""Whether a time service keeps the clock synchronized, according to the kernel."""

from __future__ import annotations

_UNSYNCHRONIZED = 16_000_000
"""The maximum error, in microseconds, that the kernel reports for an unsynchronized clock."""
_MAXERROR = 3
"""The index of the field `maxerror`, if `struct timex` is read as an array of `long`."""


def is_synchronized() -> bool | None:
    """Return whether the kernel reports the clock as synchronized; None if unknown.

    `timedatectl` gives the same answer, but needs D-Bus, which SELinux may deny to a service.
    """
    try:
        import ctypes
    except ImportError:
        return None
    # The first field, `modes`, stays zero, so the call only reads.
    timex = (ctypes.c_long * 64)()
    if ctypes.CDLL(None).adjtimex(timex) < 0:
        return None
    return bool(timex[_MAXERROR] < _UNSYNCHRONIZED)
