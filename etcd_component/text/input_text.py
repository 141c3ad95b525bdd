"""Normalises text from editors, shells and clipboards: encodings, line ends, invisible marks."""

import codecs
import re
from typing import Final

_INVISIBLE: Final = "\ufeff\u200b\u200e\u200f\u2060"
"""The byte order mark, and characters without width that web pages and chats add."""


class UndecodableError(ValueError):
    """A file that is not text in a supported encoding. The message has none of its content."""

    fix = "save it as UTF-8"

    def __init__(self, before: bytes) -> None:
        """Keep the number of the line that fails, given the content before the failure."""
        super().__init__("it is not UTF-8 text, nor UTF-16 with a byte order mark")
        self.line = before.count(b"\n") + 1


def decode(content: bytes, errors: str = "strict") -> str:
    """Decode a file as UTF-8, or as UTF-16 if its byte order mark says so; see `unix_lines`.

    `errors` is as for `bytes.decode`. Raises UndecodableError.
    """
    is_utf_16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        text = content.decode("utf-16" if is_utf_16 else "utf-8", errors)
    except UnicodeDecodeError as error:
        raise UndecodableError(content[: error.start]) from None
    # UTF-32, and UTF-16 without its mark, decode without an error, but with NULs between letters.
    if errors == "strict" and "\0" in text:
        raise UndecodableError(text.partition("\0")[0].encode())
    return unix_lines(text)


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
