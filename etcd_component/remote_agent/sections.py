"""Several files in one text, as the agent reads them from standard input."""

from collections.abc import Mapping


def join_sections(files: Mapping[str, str]) -> str:
    """Each file after a line `--- NAME`. Contents end with a newline or are empty.

    The reader is `shared.io.files.sections`.
    """
    return "".join(f"--- {name}\n{content}" for name, content in files.items())
