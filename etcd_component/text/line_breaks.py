"""Line breaks for a terminal that leave quoted commands and YAML mappings whole, for copying."""

import re
import textwrap
from typing import Final

_CODE: Final = re.compile(r"`[^`]*`|\{[^`]*\}")
_NO_BREAK: Final = "\N{NO-BREAK SPACE}"


def wrap(text: str, width: int, *, label: str = "", indent: int) -> list[str]:
    """Return the lines of a text. The first begins with `label`, and the others are indented."""
    lines = textwrap.wrap(
        _CODE.sub(lambda code: code[0].replace(" ", _NO_BREAK), text),
        width,
        initial_indent=label,
        subsequent_indent=" " * indent,
        break_long_words=False,
        break_on_hyphens=False,
    )
    return [line.replace(_NO_BREAK, " ") for line in lines]
