"""All messages that the program gives to Pulumi. They are filtered, as they may quote a node."""

import os

import pulumi

from etcd_component.advice.text import in_both
from etcd_component.model import summary_mark
from etcd_component.shared.io.printable import printable_message


def info(text: str) -> None:
    """Show a message."""
    pulumi.info(printable_message(text))


def progress(text: str) -> None:
    """Show a message that is left out of the summary."""
    pulumi.info(printable_message(text), ephemeral=True)


def warn(text: str) -> None:
    """Show a warning."""
    pulumi.warn(printable_message(text))


def summary(text: str, *, is_warning: bool = False) -> None:
    """Show what an update will do or has done."""
    is_marked = os.environ.get(summary_mark.VARIABLE)
    (warn if is_warning else info)(summary_mark.MARK + text if is_marked else text)


def run_error(text: str, kind: type[pulumi.RunError] = pulumi.RunError) -> pulumi.RunError:
    """The error that ends the program with this message, which keeps both its vocabularies."""
    return kind(in_both(printable_message, text))
