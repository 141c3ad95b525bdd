"""An extension of Sphinx: the site searches the index of `etcd-cluster help`, by its rules."""

import json
from dataclasses import asdict
from typing import Any, Final

from sphinx.application import Sphinx
from sphinx.builders.html import StandaloneHTMLBuilder

from etcd_component.cli import explanations
from etcd_component.manual import entries, log_lines, search, typos, words
from etcd_component.manual.entries import ManualEntry
from etcd_component.manual.passages import Passage

_SCRIPTS_OF_SPHINX: Final = ("searchtools.js", "language_data.js")
"""The theme copies these parts of Sphinx's search even if that is off."""


def _rules() -> dict[str, Any]:
    """Return the patterns and weights. The patterns must mean the same in JavaScript."""
    return {
        "word": words.WORD.pattern,
        "vague": words.VAGUE.pattern,
        "name": words.NAME.pattern,
        "forms": words.FORMS,
        "fillers": words.FILLERS.pattern,
        "spelling": words.SPELLING.pattern,
        "usual_spellings": [*words.SPELLINGS.items()],
        "endings": [each.pattern for each in words.ENDINGS],
        "synonyms": [words.terms(group) for group in words.SYNONYMS],
        "checked": typos.CHECKED.pattern,
        "only_swaps": typos.ONLY_SWAPS,
        "log_line": log_lines.LOG_LINE.pattern,
        "field": log_lines.FIELD.pattern,
        "value": log_lines.VALUE.pattern,
        "weights": asdict(search.WEIGHTS),
    }


def _passage(passage: Passage) -> dict[str, Any]:
    return {"text": passage.text, "excerpt": passage.excerpt, "terms": passage.terms}


def _entry(entry: ManualEntry) -> dict[str, Any]:
    return {
        "page": entry.place.page.path.removesuffix(".md") + ".html",
        "anchor": entry.place.anchor,
        "title": entry.title,
        "topic": entry.place.topic,
        "names": [*map(_passage, entry.names)],
        "body": [*map(_passage, entry.body)],
        "context": [*map(_passage, entry.context)],
        "prior": entry.prior,
    }


def script() -> str:
    """Return the index and the rules as a script, because a page from a file may fetch no JSON."""
    index = entries.read(explanations.read())
    manual = {
        "rules": _rules(),
        "entries": [*map(_entry, index.entries)],
        "messages": index.messages,
        "vocabulary": index.vocabulary,
        "postings": dict(sorted(index.postings.items())),
    }
    return f"const MANUAL = {json.dumps(manual, separators=(',', ':'))};\n"


def _turn_off_search_of_sphinx(app: Sphinx) -> None:
    assert isinstance(app.builder, StandaloneHTMLBuilder)
    app.builder.search = False


def _write_index(app: Sphinx, error: Exception | None) -> None:
    if error:
        return
    (app.outdir / "_static/manual-index.js").write_text(script(), "utf-8")
    for name in _SCRIPTS_OF_SPHINX:
        (app.outdir / "_static" / name).unlink(missing_ok=True)


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("builder-inited", _turn_off_search_of_sphinx)
    app.connect("build-finished", _write_index)
