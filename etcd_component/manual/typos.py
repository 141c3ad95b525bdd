"""Corrects the typing errors in a question."""

import re
from collections.abc import Collection, Sequence
from typing import Final

from etcd_component.manual import words

CHECKED: Final = re.compile(rf"{words.SPELLING.pattern}|\b[a-z]{{4,}}\b", re.ASCII)
"""Matches a phrase of `words.SPELLING`, or a word of four or more letters.

Shorter words are never corrected, because they are one typo away from too many others.
"""
ONLY_SWAPS: Final = 4
"""The word length at which only swapped letters are corrected, as other edits match too much."""


def _with_one_typo(word: str) -> re.Pattern[str]:
    """Return a pattern for the words that are one typo away.

    A typo is two swapped letters. In a word longer than `ONLY_SWAPS`, it may also be one missing,
    extra or wrong letter after the first.
    """
    forms = [
        word[: at - 1] + word[at] + word[at - 1] + word[at + 1 :] for at in range(1, len(word))
    ]
    if len(word) > ONLY_SWAPS:
        for at in range(1, len(word) + 1):
            forms += [f"{word[:at]}.{word[at:]}", f"{word[:at]}.?{word[at + 1 :]}"]
    return re.compile("|".join(forms))


def correct_text(text: str, known_terms: Collection[str], vocabulary: Sequence[str]) -> str:
    """Replace each unknown word by the first word of the vocabulary that is one typo away."""

    def correct(found: re.Match[str]) -> str:
        word = found[0]
        if all(term in known_terms for term in words.terms(word)):
            return word
        return next(filter(_with_one_typo(word).fullmatch, vocabulary), word)

    return CHECKED.sub(correct, text)
