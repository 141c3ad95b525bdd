"""How `etcd-cluster` tells the program's summaries from its other messages, to print them last."""

from typing import Final

VARIABLE: Final = "ETCD_MARK_SUMMARIES"
"""Set by `etcd-cluster`, which removes the mark again."""
MARK: Final = "[summary] "
"""Begins those messages, because Pulumi's events pass on no field that a program could set."""
