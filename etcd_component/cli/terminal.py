"""All output of `etcd-cluster`. What is for people is filtered, because it may quote a node."""

import sys

from etcd_component.shared.io.printable import printable_message


def show(*messages: str) -> None:
    """Print messages on standard output."""
    print(*map(printable_message, messages), sep="\n", flush=True)


def say(*messages: str, end: str = "\n") -> None:
    """Print messages on standard error, because standard output may be evaluated."""
    print(*map(printable_message, messages), sep="\n", end=end, file=sys.stderr, flush=True)


def verbatim(document: str, *, end: str = "\n") -> None:
    """Print what a program reads, or what is filtered already, on standard output."""
    print(document, end=end, flush=True)
