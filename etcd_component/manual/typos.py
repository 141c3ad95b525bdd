"""Corrects the typing errors in a question."""

import re
from collections.abc import Collection, Sequence
from typing import Final

from etcd_component.manual import words

CHECKED: Final = re.compile(rf"{words.SPELLING.pattern}|\b[a-z]{{4,}}\b", re.ASCII)
"""A known phrase, or a word that may be corrected. A shorter word is too close to many others."""
ONLY_SWAPS: Final = 4
"""For the same reason, a word of this length is corrected only by swapping two letters."""


def _with_one_typo(word: str) -> re.Pattern[str]:
    """Match the words that differ by two swapped letters, or by one letter after the first."""
    forms = [
        word[: at - 1] + word[at] + word[at - 1] + word[at + 1 :] for at in range(1, len(word))
    ]
    if len(word) > ONLY_SWAPS:
        for at in range(1, len(word) + 1):
            forms += [f"{word[:at]}.{word[at:]}", f"{word[:at]}.?{word[at + 1 :]}"]
    return re.compile("|".join(forms))


def corrected(text: str, known_terms: Collection[str], vocabulary: Sequence[str]) -> str:
    """Replace each unknown word by the first one of the vocabulary that is one typo away."""

    def correct(found: re.Match[str]) -> str:
        word = found[0]
        if all(term in known_terms for term in words.terms(word)):
            return word
        return next(filter(_with_one_typo(word).fullmatch, vocabulary), word)

    return CHECKED.sub(correct, text)
