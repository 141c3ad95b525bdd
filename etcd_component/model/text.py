"""Text as editors, shells and clipboards deliver it."""

import codecs
import re
from typing import Final

_MARKS: Final = (
    # The mark of UTF-32 begins with that of UTF-16.
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_INVISIBLE: Final = "\ufeff\u200b\u200e\u200f\u2060"
"""The byte order mark, and characters without width that web pages and chats add."""


def decode(content: bytes, errors: str = "strict") -> str:
    """The text of a file in UTF-8, UTF-16 or UTF-32, as `unix_lines` returns it.

    `errors` is that of `bytes.decode`. Raises UnicodeDecodeError.
    """
    encoding = next((name for mark, name in _MARKS if content.startswith(mark)), "utf-8")
    if re.match(rb"[^\0]\0[^\0]\0", content):
        encoding = "utf-16-le"
    elif re.match(rb"\0[^\0]\0[^\0]", content):
        encoding = "utf-16-be"
    return unix_lines(content.decode(encoding, errors))


def ascii_lines(content: bytes) -> str:
    """The ASCII characters of a file of records, whose lines may have different encodings.

    PowerShell's `>>` appends UTF-16 to any file, and `cat` leaves byte order marks in the middle.
    """
    return unix_lines(content.replace(b"\0", b"").decode("ascii", "ignore"))


def unix_lines(text: str) -> str:
    """The text without byte order marks at the start of lines, and with LF for CRLF and CR."""
    return re.sub(r"\r\n?", "\n", text).replace("\n\ufeff", "\n").lstrip("\ufeff")


def pasted_file(text: str) -> str:
    """The text of an ASCII file after `pulumi config set < FILE`, which takes any bytes for UTF-8.

    Of UTF-16 that leaves a zero beside each character, and U+FFFD for the byte order mark.
    """
    return unix_lines(text.replace("\0", "").replace("\ufffd", ""))


def trimmed(text: str) -> str:
    """The text without spaces and invisible characters at its ends."""
    return text.strip().strip(_INVISIBLE).strip()
