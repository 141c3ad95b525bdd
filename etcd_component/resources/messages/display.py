"""Send the program's messages to Pulumi. Their text is sanitized, because it may quote a node."""

import pulumi

from etcd_component.advice.message import Message, Rank
from etcd_component.advice.text import change_in_both
from etcd_component.command_lines import message_protocol
from etcd_component.shared.io.printable import printable_message


def show(message: Message) -> None:
    """Show a note or a warning. Under `etcd-cluster`, send its fields and not only its text."""
    message = message.map_texts(_printed)
    text = message_protocol.encode(message) if message_protocol.request() else str(message)
    if message.rank is Rank.NOTE:
        pulumi.info(text)
    else:
        pulumi.warn(text)


def info(text: str) -> None:
    """Show a note."""
    show(Message(text, rank=Rank.NOTE))


def warn(text: str) -> None:
    """Show a warning with the default rank, which is repeated at the end of the update."""
    show(Message(text))


def error(text: str) -> None:
    """Show an error at once, from any thread, without ending the program."""
    pulumi.error(_printed(text))


def summary(
    text: str, rank: Rank = Rank.NOTE, *, on_success: str | None = None, code: str = ""
) -> None:
    """Show what an update will do or has done.

    `on_success` is the wording to use once the deletions have succeeded.
    """
    show(Message(text, code=code, rank=rank, afterwards=on_success, is_summary=True))


def progress(text: str) -> None:
    """Show what the program is doing. Pulumi leaves this out of its final diagnostics."""
    pulumi.info(_printed(text), ephemeral=True)


def run_error(text: str, kind: type[pulumi.RunError] = pulumi.RunError) -> pulumi.RunError:
    """Return the error that ends the program with this message.

    The message keeps both wordings, for an inventory and for arguments.
    """
    return kind(change_in_both(printable_message, _with_typed_commands(text)))


def _printed(text: str) -> str:
    return printable_message(_with_typed_commands(text))


def _with_typed_commands(text: str) -> str:
    request = message_protocol.request()
    return request.render(text) if request else text
