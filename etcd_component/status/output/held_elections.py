"""The closing message of a restore about the elections that it holds. Nothing here performs I/O."""

from collections.abc import Sequence

from etcd_component.advice.database_servers import WITH_CONFIGURATION
from etcd_component.shared.io.printable import printable
from etcd_component.shared.patroni.election_hold import HOW_TO_END_EACH
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.text.words import some_of

_MOST_NAMES = 8


def describe_holds(cluster: str, after: ScopesReading, expected: Sequence[str]) -> str:
    """Name the scopes that are still held, and how to end that; empty if there is none.

    `expected` are the prefixes that the preview has named. They are used if the keys are unknown.
    """
    held = sorted({*after.held, *(expected if after.doubt else ())})
    if not held:
        return ""
    verb = "is" if {*held} == {*after.held} else "may be"
    return (
        f"Cluster {cluster}: Patroni's election {verb} held in"
        f" {some_of([*map(printable, held)], _MOST_NAMES)}, so that no lagging replica becomes the"
        f" primary.\n  To end the hold, {HOW_TO_END_EACH}; {WITH_CONFIGURATION}."
    )
