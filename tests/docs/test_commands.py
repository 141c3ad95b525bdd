"""Messages and the manual name commands that everybody has, with arguments that are accepted."""

import re
import shlex

import pytest

from etcd_component.cli.arguments import ARGUMENTS, command_parser, parse
from etcd_component.cli.command_table import COMMANDS
from tests.docs.pages import PAGES, ROOT, sources

REFERENCE = ROOT / "docs/reference/command-line.md"
MESSAGES = sources() + "".join(file.read_text() for file in ROOT.glob("etcd_component/**/*.yml"))
MANUAL = "".join(page.read_text() for page in PAGES if page.name != "CHANGELOG.md")
USE = r"(?:[`(]|: |^)etcd-cluster ([a-z][^`)\"\n#&(|]*)"


def test_no_text_needs_a_checkout():
    # The targets of these three names are for the lab and for contributors.
    names = "|".join(COMMANDS.keys() - {"up", "help", "checksums"})
    texts = MESSAGES + MANUAL.replace(REFERENCE.read_text(), "")
    assert re.findall(rf"\bmake\s+(?:-s )?(?:{names}|up STACK=prod)\b.*", texts) == []
    assert re.findall(r"\b(?:STACK|CLUSTER|IDENTITY|PORT|DIR)=|make -s", MESSAGES) == []


@pytest.mark.parametrize(
    "line",
    sorted(
        {*re.findall(USE, MESSAGES, re.MULTILINE)}
        # The manual also mentions commands by their name alone.
        | {*re.findall(USE, MANUAL, re.MULTILINE)} - COMMANDS.keys()
    ),
)
def test_a_named_command_is_accepted(line):
    assert parse(shlex.split(line.partition(" > ")[0]))


@pytest.mark.parametrize("name", COMMANDS)
def test_the_reference_has_each_command_and_its_help_explains_each_flag(name):
    assert f"| `{name}" in REFERENCE.read_text()
    shown = "".join(command_parser(name).format_help().split())
    for flag in re.findall(r"-\S+", COMMANDS[name][1]):
        _, meaning, options = ARGUMENTS[flag]
        assert flag in shown
        assert "".join((meaning % options).split()) in shown
