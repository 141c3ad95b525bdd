"""Clients that write during a whole `pulumi up`."""

from dev.clients import writer


class Writer(writer.Writer):
    """Writes 20 keys a second. At the benchmark's rate, it would slow down all other tests."""

    pause = 0.3
