"""The last lines of an interrupted update about its restores. Nothing here performs I/O."""

from collections.abc import Iterator

from etcd_component.state.records.stack import StackRecord


def describe_open_restores(stack: StackRecord) -> Iterator[str]:
    """Yield a warning for each cluster whose restore has begun and is not finished."""
    for name, record in stack.clusters.items():
        if record.restoring:
            yield (
                f"Restore {record.restoring} of cluster {name} has begun. Once it has stopped the"
                " members, etcd is down until it is finished."
            )
