"""`did you mean …?`: suggestions for misspelt names."""

from collections.abc import Iterable
from typing import Final

from etcd_component.advice.text import capitalise, change_in_both

_FILLERS: Final = frozenset(
    [
        "backend",
        "bytes",
        "count",
        "days",
        "dir",
        "directory",
        "list",
        "ms",
        "name",
        "number",
        "path",
        "seconds",
        "size",
    ]
)
"""Words that add nothing to a name, such as `dir` in `etcd_data_dir`."""
_ABBREVIATED: Final = {"sequence": "seq", "pwd": "password", "passwd": "password"}
_LETTERS_PER_TYPO: Final = 4
_MOST_TYPOS: Final = 3


def closest(name: object, known: Iterable[str], *, typos_only: bool = False) -> str | None:
    """Return the known name closest to a misspelt one; None if none is close, or several are.

    A known name is close if there is at most one typing error (a letter wrong, missing, added, or
    swapped with the next) for every four letters, up to three. Both names must begin with the same
    letter, or with the first two swapped. A first word that both share, such as `etcd`, does not
    count.

    Unless `typos_only`, a known name is also close if the misspelt one abbreviates it by whole
    words, or adds filler words such as `dir` to it.
    """
    words = _words(str(name))
    distances: dict[str, int] = {}
    for candidate in known:
        distance = _count_typos(*_without_shared_head(words, _words(candidate)))
        if distance is not None:
            distances[candidate] = distance
    least = min(distances.values(), default=0)
    nearest = [candidate for candidate, distance in distances.items() if distance == least]
    if nearest or typos_only:
        return nearest[0] if len(nearest) == 1 else None
    return _match_by_prefix(words, known)


def hint(name: object, known: Iterable[str], otherwise: str) -> str:
    """Return the fix for an unknown name: `did you mean …?`, or `otherwise` if none is close."""
    suggestion = closest(name, known)
    return f"did you mean {suggestion}?" if suggestion else otherwise


def extend_fix(fix: str, rest: str) -> str:
    """Append `rest`, which begins with its punctuation, to a fix that may be a suggestion.

    A question mark ends the sentence, so `rest` then loses that punctuation and begins a new one.
    """
    if not fix.endswith("?"):
        return fix + rest
    return fix + " " + capitalise(change_in_both(lambda words: words.lstrip(".,; "), rest))


def is_one_typo(name: str, known: str) -> bool:
    """Return whether a name has one character wrong, missing, added, or swapped with the next."""
    # One typo cannot change both ends of a name, so most names need no distance.
    is_near = abs(len(name) - len(known)) <= 1 and (
        name[:2] == known[:2] or name[-2:] == known[-2:]
    )
    return is_near and len({*name} ^ {*known}) <= 2 and _distance(name, known) == 1  # noqa: PLR2004


def _words(name: str) -> list[str]:
    words = name.strip().lower().replace("-", "_").split("_")
    return [_ABBREVIATED.get(word, word) for word in words]


def _without_shared_head(first: list[str], second: list[str]) -> tuple[str, str]:
    """Return both names without their first word, if they share it and have more words."""
    shared = min(len(first), len(second)) > 1 and first[0] == second[0]
    start = 1 if shared else 0
    return "_".join(first[start:]), "_".join(second[start:])


def _count_typos(misspelt: str, known: str) -> int | None:
    """Count the typing errors between two names; None if there are too many."""
    longest = max(len(misspelt), len(known))
    allowed = min(max(1, longest // _LETTERS_PER_TYPO), _MOST_TYPOS, len(known) - 1)
    swapped = misspelt[:2] == known[1::-1]
    if abs(len(misspelt) - len(known)) > allowed or not (misspelt[:1] == known[:1] or swapped):
        return None
    # One typo adds at most two letters to the difference of the letter sets. So rule out distant
    # names here, before computing the slower distance.
    if len(set(misspelt) ^ set(known)) > 2 * allowed:
        return None
    distance = _distance(misspelt, known)
    return distance if distance <= allowed else None


def _distance(source: str, target: str) -> int:
    """Return the Damerau-Levenshtein distance, which counts a transposition as one edit."""
    previous: list[int] = []
    row = list(range(len(target) + 1))
    for i, letter in enumerate(source, 1):
        before_previous, previous, row = previous, row, [i]
        for j, target_letter in enumerate(target, 1):
            replaced = previous[j - 1] + (letter != target_letter)
            cost = min(previous[j] + 1, row[j - 1] + 1, replaced)
            if i > 1 and j > 1 and letter == target[j - 2] and source[i - 2] == target_letter:
                cost = min(cost, before_previous[j - 2] + 1)
            row.append(cost)
    return row[-1]


def _match_by_prefix(name: list[str], known: Iterable[str]) -> str | None:
    """Return the known name that `name` extends by filler words, or the one extending `name`."""
    candidates = {candidate: _words(candidate) for candidate in known}
    shorter = [
        candidate
        for candidate, words in candidates.items()
        if len(words) > 1 and name[: len(words)] == words
        if _FILLERS.issuperset(name[len(words) :])
    ]
    if shorter:
        return max(shorter, key=len)
    longer = [candidate for candidate, words in candidates.items() if words[: len(name)] == name]
    if len(name) == 1 or not longer:
        return None
    # Suggest the shortest candidate only if all others extend it. For example, `etcd_root` gives
    # etcd_root_password, not etcd_root_password_generation.
    shortest = min(longer, key=len)
    return shortest if all(candidate.startswith(shortest) for candidate in longer) else None
