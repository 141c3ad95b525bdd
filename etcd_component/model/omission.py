"""A setting that the configuration omits, although the state records a choice for it."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Omission:
    """An unset parameter or field whose default would destroy or expose something.

    The model has the recorded choice in place of that default.
    """

    parameter: str
    """Its path, such as `etcd_backup.keep_daily`."""
    harm: str = ""
    """What the default would do, in words that follow "its default would"."""
    recorded: object = None
    """The value that keeps the choice; None if it is a secret or a mapping."""
    default: object = None
    """The value that asks for the default."""
    default_of: str = ""
    """The path that takes that value, if it is not `parameter`."""
