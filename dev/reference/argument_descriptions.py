"""The descriptions of arguments, made from those of the parameters that they stand for.

Patterns are safe here, unlike in messages: these texts are fixed, and have no names of the user.
"""

import re
from typing import Final

from etcd_component.advice.terms import Terms, argument_name
from etcd_component.inventory.arguments.table import WITHOUT_ARGUMENT, Argument
from etcd_component.inventory.schema.declarations import plain_text
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.schema.value_types import PASSWORD
from etcd_component.inventory.stack_config import KEYS
from etcd_component.manual import topics

_DEFAULTS: Final = {"ssh_host": "the machine's address", "archive_url": "etcd's releases on GitHub"}
"""Where the words of the declaration fit only an inventory."""

_RENAMED: Final = sorted(
    name for name in {*PARAMETERS, *KEYS} - WITHOUT_ARGUMENT if argument_name(name) != name
)
_PARAMETER: Final = re.compile(rf"`({'|'.join(_RENAMED)}|etcd_monitor)(?:: (\w+))?`")


def _see_page(link: re.Match[str]) -> str:
    """Links in a description start from the page of the parameters."""
    return f" See `etcd-cluster help {topics.from_link(f'docs/reference/{link[1]}')}`."


def description(argument: Argument) -> str:
    """What an argument means, and its default, as plain text."""
    declaration = argument.declaration
    words = re.sub(r" In a stack with an .*", "", declaration.description)
    words = re.sub(r"(?<=\.) \[[^]]*\]\(([^)]*)\)\.$", _see_page, words)
    if unit := re.fullmatch(r"\d+ to \d+ (\w+)", declaration.type.text):
        words += f" In {unit[1]}."
    elif declaration.type is PASSWORD:
        words += f" Values: {PASSWORD.text}."
    if default := _DEFAULTS.get(argument.name, declaration.unset):
        words += f" Default: {default}."
    elif declaration.default not in (None, {}, [], ""):
        words += f" Default: {declaration.default}."
    words = _PARAMETER.sub(lambda found: Terms.ARGUMENTS.setting(*found.groups()), words)
    words = words.replace("the inventory", "the program").replace("the host's line", "the node")
    return plain_text(words)
