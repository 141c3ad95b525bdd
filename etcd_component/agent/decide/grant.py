"""A declared permission. Apart from `permissions`, because every command imports it."""

from typing import NamedTuple


class Grant(NamedTuple):
    """A permission on the command line: access, scope, and one key or both ends of a range."""

    access: str
    """read, write or readwrite."""
    scope: str
    """key, prefix or range."""
    keys: tuple[str, ...]
