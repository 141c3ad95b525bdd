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
from etcd_component.manual.plain_text import fill, render
from etcd_component.manual.search import Hit, definitions, search
from etcd_component.model.errors import ReportedError

_NARROWEST, _WIDEST = 40, 100
_USAGE: Final = """\
etcd-cluster help index           names the pages to read first
etcd-cluster help TOPIC           shows a page
etcd-cluster help TOPIC/SECTION   shows one of its sections
etcd-cluster help WORD...         searches the manual
etcd-cluster --help               lists the commands"""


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
        _display(_render_page(place, typed, width))
    else:
        _display(_render_search_results(typed, width))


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
    if not (hits := search(typed, entries.read())):
        similar = difflib.get_close_matches(typed.lower(), topics.names(), 1)
        advice = (
            f"Did you mean `etcd-cluster help {similar[0]}`?" if similar else "Try other words."
        )
        raise ReportedError(
            f"the manual has nothing about {typed!r}.\n{advice}\n"
            "`etcd-cluster help` lists the topics."
        )
    rows = [render(table, page, width) for page, table in definitions(typed)]
    anchor = pages.anchor_of(typed)
    if not rows and [hit for hit in hits if hit.place.anchor == anchor] == hits[:1]:
        # The reader has typed the heading of the best section.
        return _render_page(hits[0].place, typed, width)
    return "\n\n".join([*rows, *(_render_hit(hit, typed, width) for hit in hits)])


def _render_hit(hit: Hit, typed: str, width: int) -> str:
    # Skip the excerpt if it repeats the table row that is already printed above the hits.
    is_new = hit.passage and not (hit.passage.startswith(f"`{typed}`:") and definitions(typed))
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
