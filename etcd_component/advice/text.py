"""A message that remembers its parts, so that it can be put into either vocabulary."""

from __future__ import annotations

from typing import Any

from etcd_component.advice.remedy import Command, Edit, Manual, Step
from etcd_component.advice.terms import Terms

_STEPS = (Edit, Command, Manual)
_PARAMETERS = ("etcd_", "ansible_")


class Text(str):
    """A template of `str.format` and its values. As a string it is in the words of an inventory.

    A field without a value is one of our own terms: a parameter such as `{etcd_lost}` or
    `{etcd_lost:true}`, or a part of an inventory such as `{line}`. Values are never translated, so
    the user's own names stay as they are; pass them as values, never within the template.

    A remedy is a text with steps among its values, in the order in which they are taken:

        Text("set {lost} and run {up}", lost=Edit("etcd_lost", True, "etcd-3"), up=UP)

    An f-string or `+` gives a plain string, which has lost its parts. Nest texts instead.
    """

    __slots__ = ("template", "values")
    template: str
    values: dict[str, object]

    def __new__(cls, template: str, /, **values: object) -> Text:  # noqa: D102
        text = super().__new__(cls, template.format_map(_Fields(values, Terms.INVENTORY)))
        text.template, text.values = template, values
        return text

    def __getnewargs_ex__(self) -> tuple[tuple[str], dict[str, object]]:
        # For copies: the words may contain braces, so they cannot serve as the template.
        return (self.template,), self.values


def render(text: str, terms: Terms) -> str:
    """A message in the reader's words. A plain string has no terms, and stays as it is."""
    if not isinstance(text, Text):
        return text
    return text.template.format_map(_Fields(text.values, terms))


def steps(text: str) -> tuple[Step, ...]:
    """The steps that a message advises, those of nested texts included."""
    found: list[Step] = []
    for value in text.values.values() if isinstance(text, Text) else ():
        if isinstance(value, _STEPS):
            found.append(value)
        elif isinstance(value, Text):
            found += steps(value)
    return tuple(found)


def join(separator: str, texts: list[str]) -> Text:
    """Like `separator.join(texts)`, but the texts keep their parts."""
    values = {f"part{number}": text for number, text in enumerate(texts)}
    return Text("{separator}".join(f"{{{name}}}" for name in values), separator=separator, **values)


class _Fields:
    """The fields of a template in one vocabulary."""

    def __init__(self, values: dict[str, object], terms: Terms) -> None:
        self._values, self._terms = values, terms

    def __getitem__(self, name: str) -> Any:
        if name not in self._values:
            if name.startswith(_PARAMETERS):
                return _Parameter(name, self._terms)
            return self._terms.word(name)
        value = self._values[name]
        if isinstance(value, _STEPS):
            return value.render(self._terms)
        return render(value, self._terms) if isinstance(value, Text) else value


class _Parameter:
    """A parameter in a template, whose value stands in the place of the format."""

    def __init__(self, name: str, terms: Terms) -> None:
        self._name, self._terms = name, terms

    def __format__(self, written: str) -> str:
        value: object = {"": None, "true": True, "false": False}.get(written, written)
        return self._terms.setting(self._name, int(written) if written.isdecimal() else value)
