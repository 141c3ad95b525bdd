"""The values of a state that are no secret to those who work with its stack."""

import re
from collections.abc import Callable, Iterable
from functools import cached_property


class VisibleText:
    """All that a state has in plain text, and the SSH logins of the clusters and the monitor."""

    def __init__(self, texts: Callable[[], Iterable[str]] = tuple) -> None:
        """Keep the source of the texts. Most runs search nothing, and so never call it."""
        self._texts = texts

    def __contains__(self, value: object) -> bool:
        """Return whether the value is there as a whole, in any case."""
        pattern = rf"(?<!\w){re.escape(str(value).strip())}(?!\w)"
        return bool(re.search(pattern, self._text, re.IGNORECASE))

    @cached_property
    def _text(self) -> str:
        return "\n".join(dict.fromkeys(self._texts()))
