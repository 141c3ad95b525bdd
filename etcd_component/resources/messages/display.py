"""All messages that the program gives to Pulumi. They are filtered, as they may quote a node."""

import os

import pulumi

from etcd_component.advice.text import in_both
from etcd_component.model import summary_mark
from etcd_component.shared.io.printable import printable_message


def info(text: str, *, afterwards: str | None = None) -> None:
    """Show a message. An update closes with `afterwards`, the steps that it leaves."""
    pulumi.info(printable_message(text + _marked_steps(afterwards)))


def progress(text: str) -> None:
    """Show a message that is left out of the summary."""
    pulumi.info(printable_message(text), ephemeral=True)


def warn(text: str, mark: str = "", *, afterwards: str | None = None) -> None:
    """Show a warning. A mark of `summary_mark` says that it is minor or urgent.

    The closing lines remind of it. If the update has gone well, `afterwards` replaces it there.
    """
    text += _marked_steps(afterwards)
    pulumi.warn(printable_message(mark + text if _takes_all_marks() else text))


def _marked_steps(afterwards: str | None) -> str:
    if afterwards is None or not os.environ.get(summary_mark.STEPS_VARIABLE):
        return ""
    return summary_mark.ON_SUCCESS + afterwards


def summary(text: str, *, is_warning: bool = False, on_success: str = "") -> None:
    """Show what an update will do or has done. `on_success` words it after the deletions."""
    if on_success and _takes_all_marks():
        text += summary_mark.ON_SUCCESS + on_success
    if os.environ.get(summary_mark.VARIABLE):
        text = summary_mark.MARK + text
    (warn if is_warning else info)(text)


def update_follows() -> bool:
    """Return whether this is a preview whose update will close the same screen."""
    return bool(os.environ.get(summary_mark.UPDATE_FOLLOWS))


def _takes_all_marks() -> bool:
    return os.environ.get(summary_mark.VARIABLE) == summary_mark.ALL_MARKS


def run_error(text: str, kind: type[pulumi.RunError] = pulumi.RunError) -> pulumi.RunError:
    """The error that ends the program with this message, which keeps both its vocabularies."""
    return kind(in_both(printable_message, text))
