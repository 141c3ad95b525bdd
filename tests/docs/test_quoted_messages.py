"""Each message that a page quotes in backquotes is one that the product can print.

Any phrase in backquotes counts as a message, unless it looks like a command or like code. So a new
page is checked without being listed. `foreign_quotes.toml` has the exceptions.
"""

import ast
import functools
import re
import tomllib
from pathlib import Path

import pytest

from etcd_component.cli.command_table import COMMANDS
from tests.docs.pages import PAGES, ROOT
from tests.unit.helpers.source_code import parsed, walk

LISTS = tomllib.loads(Path(__file__).with_name("foreign_quotes.toml").read_text())
FOREIGN = {quote for quotes in LISTS["quotes"].values() for quote in quotes}
# The others are for contributors, and the changelog quotes former releases.
CURRENT = [
    page
    for page in PAGES
    if not {"contributing", "CONTRIBUTING.md", "CHANGELOG.md"} & {*page.relative_to(ROOT).parts}
]
CODE = re.compile(
    rf"(?:{'|'.join(LISTS['programs'])}) "
    rf"|(?:{'|'.join(COMMANDS)}) [-\[A-Z]"  # a command without `etcd-cluster`
    r"|[-{\[\"<]|\S*[(/\[]|\S+ ?="  # a flag, a value, a call, a path or an assignment
    r"|\w+_[\w:]+: |[\w:.-]+: (?:\S+$|[{\[\d])|etcd:\w"  # YAML
    r"|[\d.]+ \w+$"  # a quantity
)
VALUE = re.compile(r"…|\.\.\.|\betcd-\d+\b|\b\d[\d.]*\b")
"""The parts of a quote that stand for what the code fills in."""


def quotes(page: str) -> list[str]:
    """Return the messages in a page's text, also those that a line break divides."""
    text = re.sub(r"(?ms)^ *```.*?^ *```", "", page)
    spans = (" ".join(span.split()) for _, span in re.findall(r"(?s)(`+)(.+?)\1", text))
    return [span for span in spans if " " in span and not CODE.match(span)]


def strings(source: str) -> list[str]:
    """Return the string literals. A comment or a docstring may outlive its message."""
    nodes = walk(parsed(source))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    values = (n.value for n in nodes if isinstance(n, ast.Constant) and n not in docstrings)
    return [value for value in values if isinstance(value, str)]


@functools.cache
def printable() -> list[str]:
    """Return the texts of each module. The search of the manual only repeats the pages."""
    package = ROOT / "etcd_component"
    modules = {*package.rglob("*.py")} - {*package.glob("manual/*.py")}
    texts = ("\n".join(strings(file.read_text())) for file in modules)
    return [re.sub(r"\{(etcd_\w+)\}", r"\1", text) for text in texts]


def is_known(quote: str) -> bool:
    parts = VALUE.split(LISTS["composed"].get(quote, quote))
    in_one_module = (all(part.strip() in text for part in parts) for text in printable())
    return quote in FOREIGN or any(in_one_module)


@pytest.mark.parametrize("page", CURRENT, ids=lambda page: str(page.relative_to(ROOT)))
def test_every_quoted_message_exists_in_the_code(page):
    stale = [quote for quote in quotes(page.read_text()) if not is_known(quote)]
    assert not stale, "correct it, write … for a value, or add it to tests/docs/foreign_quotes.toml"


def test_every_symptom_on_the_troubleshooting_page_exists_even_if_it_looks_like_code():
    page = (ROOT / "docs/emergencies/troubleshooting.md").read_text()
    symptoms = re.findall(r"`([^`]+)`", "".join(re.findall(r"(?m)^\| `[^|]*", page)))
    assert symptoms
    assert [quote for quote in symptoms if not is_known(quote)] == []


@pytest.mark.parametrize(
    ("page", "line"),
    [
        ("operations/backup", "… was restored: revision …, … keys"),
        ("plan/nodes", "…preflight passed (…)"),
    ],
)
def test_the_output_of_a_check_has_the_words_of_the_code(page, line):
    shown = ".+".join(map(re.escape, line.split("…")))
    assert re.search(f"(?m)^{shown}", (ROOT / f"docs/{page}.md").read_text())
    assert is_known(line)


def test_a_stale_quote_is_found_in_a_table_and_in_prose():
    page = "| `an update has not finished`, or `during a picnic` |\n\nIt says `etcd-2 is\nasleep`."
    stale = [quote for quote in quotes(page) if not is_known(quote)]
    assert stale == ["during a picnic", "etcd-2 is asleep"]


def test_commands_and_settings_are_not_messages():
    assert quotes("`pulumi up`, `prune: false`, `--at DIR`\n```text\n`a b`\n```\n") == []


def test_comments_and_docstrings_are_not_messages():
    assert strings('"""Old."""\nsay("a new" f" one {name}")  # old') == ["a new one "]
