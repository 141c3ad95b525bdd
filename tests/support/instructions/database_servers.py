"""The verdict of a check that is printed for a database server."""

import re


def is_as_demanded(advice, output):
    """Tell whether the output of a check is what the advice says that it must show."""
    demand = (
        r"` must show (?:(a serial other than )|only hosts that stay, such as )?(.+?)\.(?:\s|$)"
    )
    is_negated, words = re.search(demand, advice).groups()
    names = "|".join(map(re.escape, words.split(" or ")))
    is_shown = bool(re.search(rf"(?<![\w-])({names})(?![\w-])", output))
    return "serial=" in output and not is_shown if is_negated else is_shown
