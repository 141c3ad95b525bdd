"""Normalises text from editors, shells and clipboards: encodings, line ends, invisible marks."""

import codecs
import re
from typing import Final

_MARKS: Final = (
    # UTF-32 comes first, because its little-endian mark begins with that of UTF-16.
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_INVISIBLE: Final = "\ufeff\u200b\u200e\u200f\u2060"
"""The byte order mark, and characters without width that web pages and chats add."""


def decode(content: bytes, errors: str = "strict") -> str:
    """Decode a file in UTF-8, UTF-16 or UTF-32, and normalise it with `unix_lines`.

    `errors` is as for `bytes.decode`. Raises UnicodeDecodeError.
    """
    encoding = next((name for mark, name in _MARKS if content.startswith(mark)), "utf-8")
    if re.match(rb"[^\0]\0[^\0]\0", content):
        encoding = "utf-16-le"
    elif re.match(rb"\0[^\0]\0[^\0]", content):
        encoding = "utf-16-be"
    return unix_lines(content.decode(encoding, errors))


def ascii_lines(content: bytes) -> str:
    """Return the ASCII characters of a file whose lines may have different encodings.

    PowerShell's `>>` appends UTF-16 to any file, and `cat` leaves byte order marks in the middle.
    """
    return unix_lines(content.replace(b"\0", b"").decode("ascii", "ignore"))


def unix_lines(text: str) -> str:
    """Return the text with LF line ends, and without byte order marks at the start of lines."""
    return re.sub(r"\r\n?", "\n", text).replace("\n\ufeff", "\n").lstrip("\ufeff")


def repair_pasted_file(text: str) -> str:
    """Recover the text of an ASCII file that was set with `pulumi config set < FILE`.

    Pulumi reads any bytes as UTF-8. From UTF-16, that leaves a NUL beside each character, and
    U+FFFD for the byte order mark.
    """
    return unix_lines(text.replace("\0", "").replace("\ufffd", ""))


def trim(text: str) -> str:
    """Return the text without spaces and invisible characters at its ends."""
    return text.strip().strip(_INVISIBLE).strip()
