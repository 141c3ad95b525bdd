"""Line breaks for a terminal that leave quoted commands and YAML mappings whole, for copying."""

import math
import re
import textwrap
from typing import Final

_CODE: Final = re.compile(r"`[^`]*`|\{[^`]*\}|\[help \S+\]")
_NO_BREAK: Final = "\N{NO-BREAK SPACE}"


def wrap(
    text: str, width: int, *, label: str = "", indent: int = 0, longest: float = math.inf
) -> list[str]:
    """Return the lines of a text. The first begins with `label`, and the others are indented.

    Code is broken only if it has more than `longest` characters.
    """
    lines = textwrap.wrap(
        _CODE.sub(
            lambda code: code[0] if len(code[0]) > longest else code[0].replace(" ", _NO_BREAK),
            text,
        ),
        width,
        initial_indent=label,
        subsequent_indent=" " * indent,
        break_long_words=False,
        break_on_hyphens=False,
    )
    return [line.replace(_NO_BREAK, " ") for line in lines]
