"""`etcd-cluster help`: list, show and search the pages of the manual."""

import contextlib
import difflib
import pydoc
import shutil
import sys
from typing import Final

from etcd_component.cli import arguments, command_table
from etcd_component.cli.terminal import say, verbatim
from etcd_component.manual import entries, index, pages, topics
from etcd_component.manual.definition import Definition
from etcd_component.manual.plain_text import fill, render
from etcd_component.manual.search import Hit, definitions, search
from etcd_component.model.errors import ReportedError

_NARROWEST, _WIDEST = 40, 100
_USAGE: Final = """\
etcd-cluster help index           names the pages to read first
etcd-cluster help TOPIC           shows a page
etcd-cluster help TOPIC/SECTION   shows one of its sections
etcd-cluster help NAME            explains a parameter, a finding or a rule
etcd-cluster help WORD...         searches the manual
etcd-cluster --help               lists the commands"""
_ALSO_FINDINGS: Final = ("access", "split-brain")
"""The topics that are keys of findings too. Other pages open without loading the findings."""


def run(topic: list[str]) -> None:
    """Show what the words name, or search for them; without any, list the topics."""
    typed = " ".join(topic).strip()
    width = max(_NARROWEST, min(shutil.get_terminal_size().columns, _WIDEST))
    if not typed:
        _display(_render_contents(width))
    elif typed in command_table.COMMANDS and typed not in topics.names():
        with contextlib.suppress(SystemExit):
            arguments.parse([typed, "--help"])
        verbatim("\nAll commands: `etcd-cluster help command-line`")
    elif path := topics.find_attachment(typed):
        _display((pages.ROOT / path).read_text("utf-8").removesuffix("\n"))
    elif place := topics.find(typed):
        defined = _read_definitions() if typed in _ALSO_FINDINGS else []
        _display("\n\n".join([*_explain(typed, defined, width), _render_page(place, typed, width)]))
    else:
        _display(_render_search_results(typed, width))


def _read_definitions() -> list[Definition]:
    from etcd_component.cli import explanations  # It loads all of the status, which is slow.

    return explanations.read()


def _explain(typed: str, defined: list[Definition], width: int) -> list[str]:
    """Return the explanation of the finding or rule that has this name, if there is one."""
    return [render(each.text, each.place.page, width) for each in defined if each.name == typed]


def _render_contents(width: int) -> str:
    column = max(map(len, topics.names())) + 4
    groups = {part.title: part.pages for part in index.parts()}
    in_parts = {page for listed in groups.values() for page in listed}
    groups["General"] = [page for page in pages.general_pages() if page not in in_parts]
    blocks = [_USAGE]
    for title, listed in groups.items():
        lines = (
            fill(page.title, width, f"  {page.topic}".ljust(column), " " * column)
            for page in listed
        )
        blocks.append("\n".join([title, *lines]))
    files = "The pages, their pictures, the JSON Schemas (docs/schema) and the examples are in"
    return "\n\n".join([*blocks, fill(f"{files} {pages.ROOT}", width)])


def _render_page(place: topics.ManualPlace, typed: str, width: int) -> str:
    page = place.page
    if not place.text:
        say(fill(f"{page.topic} has no section {place.anchor}; this is the whole page.", width))
        place = topics.ManualPlace(page)
    text, notes = render(place.text, page, width), []
    if "[help" in text:
        notes.append("To follow a link [help TOPIC], run `etcd-cluster help TOPIC`.")
    if place.text != page.text:
        notes.append(f"The whole page: `etcd-cluster help {page.topic}`")
    if typed in command_table.COMMANDS:
        notes.append(f"The arguments of the command: `etcd-cluster {typed} --help`")
    if "![" in place.text:
        notes.append(f"Pictures are below {pages.ROOT}")
    return "\n".join([text, "", *(fill(note, width) for note in notes)]).rstrip()


def _render_search_results(typed: str, width: int) -> str:
    defined = _read_definitions()
    rows = _explain(typed, defined, width)
    rows += [render(table, page, width) for page, table in definitions(typed)]
    if not (hits := search(typed, entries.read(defined))) and not rows:
        similar = difflib.get_close_matches(typed.lower(), topics.names(), 1)
        advice = (
            f"Did you mean `etcd-cluster help {similar[0]}`?" if similar else "Try other words."
        )
        raise ReportedError(
            f"the manual has nothing about {typed!r}.\n{advice}\n"
            "`etcd-cluster help` lists the topics."
        )
    anchor = pages.anchor_of(typed)
    if not rows and [hit for hit in hits if hit.place.anchor == anchor] == hits[:1]:
        # The reader has typed the heading of the best section.
        return _render_page(hits[0].place, typed, width)
    # Skip an excerpt that repeats the explanation above the hits.
    repeated = f"`{typed}`:" if rows else ""
    return "\n\n".join([*rows, *(_render_hit(hit, repeated, width) for hit in hits)])


def _render_hit(hit: Hit, repeated: str, width: int) -> str:
    is_new = hit.passage and not (repeated and hit.passage.startswith(repeated))
    excerpt = [fill(hit.passage, width, "  ", "  ")] if is_new else []
    return "\n".join([fill(hit.title, width), *excerpt, f"  etcd-cluster help {hit.place.topic}"])


def _display(text: str) -> None:
    """Print, or use the reader's pager if the text is longer than the terminal."""
    encoding = sys.stdout.encoding
    text = text.encode(encoding, "replace").decode(encoding)
    if sys.stdout.isatty() and text.count("\n") + 1 >= shutil.get_terminal_size().lines:
        pydoc.pager(text + "\n")
    else:
        verbatim(text)
