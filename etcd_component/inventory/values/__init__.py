"""Readers: functions that convert a YAML value to a model value, or raise InvalidValue.

The readers of text, numbers and mappings are here. Each submodule has the readers of one subject.
"""

import dataclasses
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from etcd_component.advice.text import Text, either
from etcd_component.inventory.values.characters import require_printable
from etcd_component.model.errors import InvalidValue
from etcd_component.remote_agent.command_line import command_line
from etcd_component.text.input_text import trim
from etcd_component.text.suggestions import hint
from etcd_component.text.words import OMIT
from etcd_component.text.yaml_nodes import Foreign, Verbatim

Reader = Callable[[Any], Any]
"""Converts a YAML value to a model value. Raises InvalidValue."""
TRUE_WORDS: Final = frozenset({"yes", "y", "true", "on", "1", "t", "enabled"})
FALSE_WORDS: Final = frozenset({"no", "n", "false", "off", "0", "f", "disabled"})
_STATEMENT: Final = re.compile(r"\{%[-+]? *(?:if|for|set|raw)\s[^%]*%\}")
_IN_STACK: Final = either(
    Text(
        "write the value itself, or set it with {pulumi:config set --secret}; a secret of an"
        " inventoryFile goes into etcd:secrets (see `etcd-cluster help inventory/secrets`)"
    ),
    "pass the value itself, such as from `pulumi.Config().require_secret`",
)
_SYNONYMS: Final = {
    "warning": "warn",
    "err": "error",
    "x86_64": "amd64",
    "x64": "amd64",
    "aarch64": "arm64",
    "ro": "read",
    "read-only": "read",
    "rw": "readwrite",
    "k8s": "kubernetes",
    "cert": "certificate",
}
"""Other programs' words that are accepted too, each with the choice that it stands for."""
_SEPARATORS: Final = "[-_ ]"
_EXACT: Final = 2**53
"""The bound of exact integers: Pulumi rounds larger numbers."""
MAX_LIST_BYTES: Final = 120_000
"""The size limit of a list on a command line.

Linux passes at most 128 KiB to the login shell, and the command's other options need the rest.
"""
MAX_TEXT_BYTES: Final = 4096
"""The size limit of a path or a name on a node."""


def format_value(value: Any) -> str:
    """Format a value for a message in at most 60 characters, escaping invisible ones."""
    text = json.dumps(value, ensure_ascii=False, default=str)[:61]
    text = "".join(each if each.isprintable() else json.dumps(each)[1:-1] for each in text)
    return text if len(text) <= 60 else f"{text[:57]}..."  # noqa: PLR2004 - a line


def kind(value: Any) -> str:
    """Name the type of a value, for messages that must not repeat a possible secret."""
    names = {bool: "true or false", int: "a number", float: "a number", str: "text", list: "a list"}
    return "a mapping" if isinstance(value, Mapping) else names.get(type(value), "something else")


@dataclasses.dataclass(frozen=True, slots=True)
class Located:
    """A value with its location in the configuration."""

    value: Any = dataclasses.field(repr=False)
    location: str


def leaves(value: Any, location: str) -> Iterator[Located]:
    """Yield each scalar in a value. The items of a list get the location of the list."""
    if isinstance(value, Mapping):
        for key, child in value.items():
            yield from leaves(child, f"{location}.{key}")
    elif isinstance(value, list | tuple):
        for child in value:
            yield from leaves(child, location)
    else:
        yield Located(value, location)


def require_plain(value: Any) -> Any:
    """Return the value. Raises InvalidValue if it is missing, encrypted or a template.

    That covers what only Ansible, SOPS or Pulumi can read, such as Jinja and `!vault`.
    """
    if value is None:
        raise InvalidValue("it has no value", "set one, or " + OMIT)
    if isinstance(value, Verbatim):
        return str(value)
    if isinstance(value, Foreign) and not value.tag.startswith(("!vault", "!unsafe")):
        # The tag may be a password that begins with `!`, so the message does not repeat it.
        raise InvalidValue("YAML reads text that begins with ! as a tag", "write it in quotes")
    fix = _IN_STACK
    if (
        isinstance(value, Mapping)
        and len(value) == 1
        and _is_for_pulumi(*next(iter(value.items())))
    ):
        raise InvalidValue("only Pulumi can read it, and only in the stack's own file", fix)
    if isinstance(value, Foreign):
        raise InvalidValue(f"only Ansible can read {value.tag}", fix)
    if isinstance(value, Mapping) and "__ansible_vault" in value:
        raise InvalidValue("it is encrypted with ansible-vault", fix)
    if isinstance(value, str) and value.startswith("ENC[AES256_GCM,"):
        raise InvalidValue("it is encrypted with SOPS", fix)
    if isinstance(value, list | tuple):
        for item in filter(None, value):
            require_plain(item)
    if looks_like_jinja(value):
        problem = "only Ansible can evaluate a Jinja expression"
        raise InvalidValue(problem, "write the value itself")
    return value


def looks_like_jinja(value: Any) -> bool:
    """Return whether a value is text that Ansible would evaluate."""
    if not isinstance(value, str) or isinstance(value, Verbatim):
        return False
    return bool("}}" in value.partition("{{")[2] or _STATEMENT.search(value))


def _is_for_pulumi(key: Any, value: Any) -> bool:
    """Return whether an entry is a stack file's encrypted value, or a Pulumi ESC function."""
    return (key == "secure" and isinstance(value, str)) or str(key).startswith("fn::")


def not_text_error(value: Any) -> InvalidValue:
    """Return the error for a value that is not text. It shows the value, so pass no secret."""
    if value is None:
        return InvalidValue("an entry has no value", "set one, or delete the entry")
    fix = fix_for_text(value, f'write it in quotes: "{value}"')
    return InvalidValue(f"{format_value(value)} is not text", fix)


def fix_for_text(value: Any, quote: str = "write it in quotes") -> str:
    """Return the advice for a value that should be text.

    `quote` is the advice for a value that only lacks quotes, such as a number.
    """
    if isinstance(value, bytes):
        return "decode the bytes"
    if isinstance(value, bool):
        return "this is not a switch, so write the value itself, or " + OMIT
    return "write a single value" if isinstance(value, Mapping | list | tuple) else quote


def text(value: Any) -> str:
    """Read non-empty text, and trim it."""
    if not isinstance(value, str):
        raise not_text_error(value)
    if not trim(value):
        raise InvalidValue("it is empty", "set a value, or " + OMIT)
    return trim(value)


def digits_as_text(value: Any) -> Any:
    """Convert a name that YAML has read as a number back to text; keep any other value."""
    number = None if isinstance(value, str) else as_integer(value)
    return str(number) if number is not None and 0 <= number < _EXACT else value


def require_short(value: str, limit: int = MAX_TEXT_BYTES) -> str:
    """Return text that fits on a command line, or raise InvalidValue without repeating it."""
    if (size := len(value.encode(errors="replace"))) > limit:
        raise InvalidValue(f"it has {size:,} bytes", f"use at most {limit:,}")
    return value


def require_fit_on_command_line(flag: str, entries: Iterable[str], fix: str) -> tuple[str, ...]:
    """Return entries that fit on one command line, each after `flag`, or raise InvalidValue."""
    entries = tuple(entries)
    size = len(command_line([], [(flag, each) for each in entries]).encode())
    if size > MAX_LIST_BYTES:
        problem = f"its entries take {size:,} bytes of one command line, and the limit is"
        raise InvalidValue(f"{problem} {MAX_LIST_BYTES:,}", fix)
    return entries


def require_not_from_date(value: str) -> str:
    """Return the text unchanged. Raises InvalidValue if Pulumi has made it from a date."""
    if re.fullmatch(r"\d{4}-\d\d-\d\d \d\d:\d\d:[\d.]+ [-+]\d{4} \S+", value):
        problem = "Pulumi has read it as a date, and has added a time and a zone"
        raise InvalidValue(problem, "write it in quotes, as it was meant")
    return value


def boolean(value: Any) -> bool:
    """Read true or false; also yes, no, on, off, 1 and 0, as Ansible does."""
    text_ = trim(str(value)).lower()
    if isinstance(value, bool | str | int) and text_ in TRUE_WORDS | FALSE_WORDS:
        return text_ in TRUE_WORDS
    raise InvalidValue(f"{format_value(value)} is neither true nor false", "write true or false")


def is_switch(value: Any) -> bool:
    """Return whether a value is a word for on or off.

    A single letter or digit does not count, because it may well be a name.
    """
    text_ = trim(str(value)).lower()
    return len(text_) > 1 and text_ in TRUE_WORDS | FALSE_WORDS


def integer(lowest: int, highest: int, unit: str = "") -> Reader:
    """Return a reader of whole numbers from `lowest` to `highest`.

    It also accepts text without leading zeros.
    """
    unit = f" {unit}" if unit else ""
    fix = f"write a whole number from {lowest} to {highest}{unit}"

    def read(value: Any) -> int:
        number = as_integer(value)
        if number is None:
            refuse_leading_zero(value)
            raise InvalidValue(f"{format_value(value)} is not a whole number", fix)
        if not lowest <= number <= highest:
            raise InvalidValue(f"{number}{unit} is not between {lowest} and {highest}", fix)
        return number

    return read


generation = integer(1, 999_999)
"""The reader of a generation: a counter that is raised to replace a password or a key."""


def as_integer(value: Any) -> int | None:
    """Return the value as an integer, also from text without leading zeros; else None."""
    if isinstance(value, bool):
        return None
    if isinstance(value, float) and value.is_integer():
        return int(value)
    if isinstance(value, str) and re.fullmatch(
        r"[-+]?(0|[1-9][0-9]{0,18}|[1-9][0-9]{0,2}(_[0-9]{3}){1,5})", trim(value)
    ):
        return int(trim(value))
    return value if isinstance(value, int) else None


def refuse_leading_zero(value: Any) -> None:
    """Raise InvalidValue for a number with a leading zero, which Ansible would read as octal."""
    if isinstance(value, str) and re.fullmatch(r"0[0-9]{1,19}", digits := trim(value)):
        fix = f"write {int(digits)}"
        if max(digits) < "8" and int(digits, 8) != int(digits):
            fix += f", or {int(digits, 8)} if it is octal"
        raise InvalidValue(f"{digits} has a leading zero", fix)


def spellings_of(word_: str) -> str:
    """Return a pattern for a word and its synonyms, in any case and with any separators."""
    words = [word_, *(other for other, meant in _SYNONYMS.items() if meant == word_)]
    # JSON Schema has no flag for ignoring case, so list both cases of each letter.
    return "|".join(
        f"{_SEPARATORS}?".join(f"[{c}{c.upper()}]" if c.isalpha() else c for c in letters)
        for letters in (re.sub(_SEPARATORS, "", each.lower()) for each in words)
    )


def is_spelling_of(value: Any, word_: str) -> bool:
    """Return whether the value is a spelling of a word."""
    return isinstance(value, str) and re.fullmatch(spellings_of(word_), trim(value)) is not None


def choice(*choices: str) -> Reader:
    """Return a reader of one of several words, in any of their spellings."""

    def read(value: Any) -> str:
        for each in choices:
            if is_spelling_of(value, each):
                return each
        fix = hint(value, choices, f"write one of {', '.join(choices)}")
        raise InvalidValue(f"{format_value(value)} is not one of {', '.join(choices)}", fix)

    return read


def word(value: Any) -> str:
    """Read text without spaces, such as a name or a key."""
    # The value may be a secret, so no message repeats it.
    if not isinstance(value, str):
        raise InvalidValue(f"it is {kind(value)}, not text", fix_for_text(value))
    text_ = trim(value)
    require_printable(text_)
    if not text_ or " " in text_:
        raise InvalidValue("it is empty or has spaces", "write it as one word")
    return text_


def is_list(value: Any) -> bool:
    """Return whether the value is a sequence other than a string."""
    return isinstance(value, Sequence) and not isinstance(value, str)


def as_list(value: Any) -> list[Any]:
    """Return the entries of a list, or of text separated by commas or line breaks.

    A whole number gives one entry, and any other value gives none.
    """
    if isinstance(value, str):
        return [*filter(None, map(trim, re.split(r"[,\n]", value)))]
    if is_list(value):
        return list(value)
    return [] if as_integer(value) is None else [value]


def items(value: Any, fix: str) -> Sequence[Any]:
    """Read a list in any spelling of `as_list`. `fix` is the advice for another value.

    An empty string is refused, because Pulumi passes a forgotten value as an empty string.
    """
    if not (found := as_list(value)) and not is_list(value):
        raise InvalidValue(f"{format_value(value)} is not a list", fix)
    return found


def any_mapping(fix: str) -> Reader:
    """Return a reader of mappings with any keys. `fix` is the advice for another value."""

    def read(value: Any) -> Mapping[Any, Any]:
        if isinstance(value, Mapping):
            return value
        raise InvalidValue(f"it is {kind(value)}, not a mapping", fix)

    return read


by_name = any_mapping(either("write one `name: ...` a line below it", "pass the entries by name"))
"""The reader of a mapping from names to entries. The entries are read later."""


def mapping(value: Any) -> Mapping[str, Any]:
    """Read a mapping with text keys. Its values are read later."""
    if isinstance(value, Mapping) and all(isinstance(key, str) for key in value):
        return value
    fix = "write it as a mapping, such as {max-request-bytes: 3145728}"
    raise InvalidValue(f"it is {kind(value)}, not a mapping with text as keys", fix)


def switch_or_mapping(value: Any) -> bool | Mapping[Any, Any]:
    """Read `true`, `false` or a mapping."""
    if isinstance(value, Mapping):
        return value
    try:
        return boolean(value)
    except InvalidValue:
        raise InvalidValue(
            f"{format_value(value)} is not a mapping, nor true or false",
            "write true for the defaults",
        ) from None
