"""Lists of words in a sentence, and verbs that agree with them in number."""

import re
from collections.abc import Iterable, Sequence, Sized

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, change_in_both, either, join


def join_words(words: Iterable[str]) -> str:
    """Join words as `a`, `a and b` or `a, b and c`.

    If a word is a `Text`, the result can still be reworded for an inventory or for arguments.
    """
    *others, last = [*words] or [""]
    if any(isinstance(word, Text) for word in others):
        return join(", ", others) + " and " + last
    return ", ".join(others) + " and " + last if others else last


def some_of(words: Iterable[str], most: int = 3) -> str:
    """Join the first words, and count the others: `a, b, c and 7 more`."""
    listed = [*words]
    if len(listed) > most + 1:
        listed[most:] = [f"{len(listed) - most} more"]
    return join_words(listed)


def inflect(template: str, subjects: Sized) -> str:
    """Return the template with each `<singular|plural>` chosen by the number of subjects."""
    form = r"\2" if len(subjects) > 1 else r"\1"
    return change_in_both(lambda words: re.sub(r"<(.*?)\|(.*?)>", form, words), template)


def sentence(subjects: Sequence[str], template: str) -> str:
    """Return the subjects followed by a predicate that agrees with them, like `restart<s|>`."""
    return join_words(subjects) + " " + inflect(template, subjects)


OMIT = either("delete the line", "omit it")
NEW_ADDRESS = by_hand(
    Action.DECIDE,
    Text(
        "if its machine has a new address, write that in its {line} and keep {etcd_seq}: the member"
        " moves with its data"
    ),
)
