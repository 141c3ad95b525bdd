"""How `etcd-cluster` tells the program's summaries from its other messages, to print them last."""

from typing import Final

VARIABLE: Final = "ETCD_MARK_SUMMARIES"
"""Set by `etcd-cluster`. Pulumi's own display would run the messages of a stream together."""
ID: Final = 23792380
"""The stream of those messages. Pulumi counts its own streams from 1."""
