"""Messages that can be reworded for each reader.

A reader declares a cluster either in an inventory or by a program's arguments, and may have to add
a stack to each command. A `Text` therefore remembers its *parts*: the parameters, commands and
steps that it was built from.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any

from etcd_component.advice.terms import Terms

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    Spelling = Callable[[str], str]
    """Turns the line of an advised command into the one that the reader has to type."""

_PROGRAMS = ("pulumi", "etcd-cluster")
_PARAMETERS = ("etcd_", "ansible_")
_FIELD_IN_BACKTICKS = r"`(\{(\w+)(?:[^`{}]|\{\w+\})*\})`"


class Part(ABC):
    """A value in a text that renders itself in the reader's terms."""

    is_parameter = False

    @abstractmethod
    def render(self, terms: Terms, spell: Spelling = str, /) -> str:
        """Return the part's words in `terms`, with commands spelled by `spell`."""


class Text(str):
    """A template of `str.format` and its values. As a string it is in the words of an inventory.

    A field without a value is one of our own terms:

    - a parameter: `{etcd_lost}`, `{etcd_lost:true}`, `{etcd_seq:{seq}}`, `{etcd_restore.number}`
    - a setting of the stack: `{etcd:sshUser}`, or `{sshUser}` without its prefix
    - a part of an inventory: `{inventory}`, `{host}`, `{hosts}`, `{line}`, `{lines}`
    - a command that is no step of a remedy: `{pulumi:up}`, `{etcd-cluster:client {name} ./files}`

    Values are never translated, so the user's own names stay as they are; pass them as values,
    never within the template. `parameter` and `either` make the terms that no field can express.

    Nesting, `join`, `+` and `str` keep the parts, also `str` of an exception that was raised with
    a text. An f-string and the methods of `str` give a plain string without them; see
    `change_in_both`. The commands in such a string no longer get the reader's stack.
    """

    __slots__ = ("template", "values")
    template: str
    values: dict[str, object]

    def __new__(cls, template: str, /, **values: object) -> Text:  # noqa: D102
        values = {name: _keep_parts(value) for name, value in values.items()}
        text = super().__new__(cls, template.format_map(_Fields(values, Terms.INVENTORY, str)))
        text.template, text.values = template, values
        return text

    def __getnewargs_ex__(self) -> tuple[tuple[str], dict[str, object]]:
        # Make `copy` and `pickle` rebuild the text from its template. The rendered words may
        # contain braces, which would be taken for fields.
        return (self.template,), self.values

    def __str__(self) -> str:
        return self

    def __add__(self, other: str) -> Text:
        return join("", (self, other))

    def __radd__(self, other: str) -> Text:
        return join("", (other, self))


def parameter(name: str, value: object = None) -> Text:
    """Return a parameter or setting as a text, for cases that a template cannot express.

    Use it if the name is in a variable, or the value is not a plain word.
    """
    return Text("{term}", term=_Parameter(name, value))


def either(inventory: str, arguments: str) -> Text:
    """Return a text with one wording for an inventory, and another for a program's arguments.

    Use it if translating the parameters is not enough.
    """
    return Text("{term}", term=_Either(inventory, arguments))


def aside(words: str) -> Text:
    """Return a text whose steps do not count as steps of the enclosing remedy.

    Use it to mention an alternative.
    """
    return Text("{term}", term=_Aside(words))


def change_in_both(change: Callable[[str], str], text: str) -> str:
    """Apply a string function, such as truncation, to a message in both vocabularies."""
    if not isinstance(text, Text):
        return change(text)
    return Text("{term}", term=_Changed(change, text))


def capitalise(text: str) -> str:
    """Return a message with its first letter in upper case. The message keeps its parts."""
    return Text("{words}", words=change_in_both(_capitalise, text), of=text)


def _capitalise(words: str) -> str:
    # Not a lambda, because the agent pickles the refusal of a child process.
    return words[:1].upper() + words[1:]


def join(separator: str, texts: Iterable[str]) -> Text:
    """Join texts like `separator.join(texts)`, but keep their parts."""
    values = {f"part{number}": text for number, text in enumerate(texts)}
    return Text("{separator}".join(f"{{{name}}}" for name in values), separator=separator, **values)


def render(text: str, terms: Terms) -> str:
    """Return a message in the reader's terms.

    `spell_commands` can still adapt its commands later.
    """
    commands = []

    def collect(line: str) -> str:
        commands.append(line)
        return line

    words = flatten(text, terms, collect)
    return Text("{term}", term=_InTerms(text, terms)) if commands else words


def spell_commands(text: str, spell: Spelling) -> str:
    """Return a message with `spell` applied to each command, as to add the reader's stack.

    The result can still be rendered in both vocabularies.
    """
    inventory, arguments = (flatten(text, terms, spell) for terms in Terms)
    return inventory if inventory == arguments else either(inventory, arguments)


def flatten(text: str, terms: Terms, spell: Spelling = str) -> str:
    """Return a message as a plain string. A plain string has no parts, and stays as it is."""
    if not isinstance(text, Text):
        return text
    if terms is Terms.INVENTORY and spell is str:
        return str.__str__(text)

    def without_backticks(field: re.Match[str]) -> str:
        # Drop the template's backticks around a parameter, because a program's argument is rendered
        # with backticks of its own.
        is_term = field[2] not in text.values or _is_parameter(text.values[field[2]])
        return field[1] if is_term and terms is Terms.ARGUMENTS else field[0]

    template = re.sub(_FIELD_IN_BACKTICKS, without_backticks, text.template)
    return template.format_map(_Fields(text.values, terms, spell))


def render_for_arguments(text: str) -> str:
    """Return a message in the terms of a program with arguments."""
    return render(text, Terms.ARGUMENTS)


def parts(text: str) -> Iterator[Part]:
    """Yield the parts of a message in the order of its values, including those of nested texts."""
    for value in text.values.values() if isinstance(text, Text) else ():
        if isinstance(value, Text):
            yield from parts(value)
        elif isinstance(value, _Either):
            yield from parts(value.inventory)
        elif isinstance(value, Part):
            yield value


def _keep_parts(value: object) -> object:
    """Return `str(value)` if that is a `Text`, as it may be for an error; else the value."""
    words = str(value)
    return words if isinstance(words, Text) else value


def _is_parameter(value: object) -> bool:
    term = value.values.get("term") if isinstance(value, Text) else value
    return isinstance(term, Part) and term.is_parameter


class _Parameter(Part):
    is_parameter = True

    def __init__(self, name: str, value: object) -> None:
        self.name, self.value = name, value

    def render(self, terms: Terms, _spell: Spelling = str) -> str:
        return terms.setting(self.name, self.value)


class _Aside(Part):
    def __init__(self, words: str) -> None:
        self.words = words

    def render(self, terms: Terms, spell: Spelling = str) -> str:
        return flatten(self.words, terms, spell)


class _Either(Part):
    def __init__(self, inventory: str, arguments: str) -> None:
        self.inventory, self.arguments = inventory, arguments

    def render(self, terms: Terms, spell: Spelling = str) -> str:
        return flatten(self.inventory if terms is Terms.INVENTORY else self.arguments, terms, spell)


class _Changed(Part):
    def __init__(self, change: Callable[[str], str], text: str) -> None:
        self.change, self.text = change, text

    def render(self, terms: Terms, spell: Spelling = str) -> str:
        return self.change(flatten(self.text, terms, spell))


class _InTerms(Part):
    def __init__(self, text: str, terms: Terms) -> None:
        self.text, self.terms = text, terms

    def render(self, _terms: Terms, spell: Spelling = str) -> str:
        return flatten(self.text, self.terms, spell)


class _Fields:
    """The fields of a template in one vocabulary."""

    def __init__(self, values: dict[str, object], terms: Terms, spell: Spelling) -> None:
        self._values, self._terms, self._spell = values, terms, spell

    def __getitem__(self, name: str) -> Any:
        if name not in self._values:
            if name in _PROGRAMS:
                return _CommandField(name, self._spell)
            if name == "etcd" or name.startswith(_PARAMETERS) or not name.islower():
                return _ParameterField(name, self._terms)
            return self._terms.word(name)
        value = self._values[name]
        if isinstance(value, Part):
            return value.render(self._terms, self._spell)
        return flatten(value, self._terms, self._spell) if isinstance(value, Text) else value


class _CommandField:
    """A command in a template. Its arguments are the format spec, as in `{pulumi:up}`."""

    def __init__(self, program: str, spell: Spelling) -> None:
        self._program, self._spell = program, spell

    def __format__(self, arguments: str) -> str:
        line = self._spell(f"{self._program} {arguments}")
        return f"`{line}`"


class _ParameterField:
    """A parameter in a template. Its value is the format spec, as in `{etcd_lost:true}`."""

    def __init__(self, name: str, terms: Terms) -> None:
        self._name, self._terms = name, terms

    def __getattr__(self, key: str) -> _ParameterField:
        return _ParameterField(f"{self._name}.{key}", self._terms)

    def __format__(self, written: str) -> str:
        if self._name == "etcd":
            return self._terms.setting(f"etcd:{written}")
        value: object = {"": None, "true": True, "false": False}.get(written, written)
        return self._terms.setting(self._name, int(written) if written.isdecimal() else value)
