"""An extension of Sphinx: the paths and anchors that work on GitHub work in the site too."""

import json
import posixpath
import shutil

from docutils import nodes
from sphinx.application import Sphinx

from etcd_component.manual import former_pages, pages, topics

_FORWARD = """\
<!doctype html>
<meta charset="utf-8">
<title>Forwarding</title>
<script>location.replace({moved}[location.hash] ?? "{page}" + location.hash)</script>
<a href="{page}">Open the page</a>
"""
_FORWARD_SECTION = "if (location.hash in {moved}) location.replace({moved}[location.hash])"


def _url(link: str, folder: str) -> str:
    """Return the URL of a link's present place, relative to a folder of the site."""
    place = topics.find(link)
    return posixpath.relpath((place.link if place else link).replace(".md", ".html"), folder)


def _moved_sections(path: str, folder: str) -> dict[str, str]:
    """Return the URL of each section that has left a page, by its former fragment."""
    former = (topic.partition("/") for topic in former_pages.TOPICS)
    topic = pages.Page(path).topic
    fragments = [f"#{anchor}" if anchor else "" for page, _, anchor in former if page == topic]
    return {fragment: _url(path + fragment, folder) for fragment in fragments}


def _forward_sections(app: Sphinx, name: str, *_context: object) -> None:
    if moved := _moved_sections(f"{name}.md", posixpath.dirname(name) or "."):
        app.add_js_file(None, body=_FORWARD_SECTION.format(moved=json.dumps(moved)))


def _write_forward(app: Sphinx, path: str, file: str) -> None:
    """Write a file of the site that leads to the present place of a path and of its sections."""
    folder = posixpath.dirname(file)
    moved, page = _moved_sections(path, folder), _url(path, folder).partition("#")[0]
    (app.outdir / folder).mkdir(parents=True, exist_ok=True)
    (app.outdir / file).write_text(_FORWARD.format(moved=json.dumps(moved), page=page), "utf-8")


def _add_anchors(_app: Sphinx, document: nodes.document) -> None:
    """Sphinx has other anchors for headings with apostrophes, underscores or numbers."""
    for section in document.findall(nodes.section):
        if (anchor := section.get("slug")) and anchor not in section["ids"]:
            section["ids"].append(anchor)


def _add_released_paths(app: Sphinx, error: Exception | None) -> None:
    """Let a web server answer for the schemas, and for links such as docs/alerts.md#anchor."""
    if error:
        return
    shutil.copytree(app.srcdir / "docs/schema", app.outdir / "docs/schema", dirs_exist_ok=True)
    for path in (*pages.by_path(), *former_pages.PATHS):
        _write_forward(app, path, f"{path}/index.html")
    for path in former_pages.PATHS:
        _write_forward(app, path, path.replace(".md", ".html"))


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("doctree-read", _add_anchors)
    app.connect("html-page-context", _forward_sections)
    app.connect("build-finished", _add_released_paths)
