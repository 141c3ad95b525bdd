"""An extension of Sphinx: the paths and anchors that work on GitHub work in the site too."""

import posixpath
import shutil

from docutils import nodes
from sphinx.application import Sphinx

from etcd_component.manual import pages

_FORWARD = """\
<!doctype html>
<meta charset="utf-8">
<title>Forwarding</title>
<script>location.replace("{page}" + location.hash)</script>
<a href="{page}">Open the page</a>
"""


def _add_anchors(_app: Sphinx, document: nodes.document) -> None:
    """Sphinx has other anchors for headings with apostrophes, underscores or numbers."""
    for section in document.findall(nodes.section):
        if (anchor := section.get("slug")) and anchor not in section["ids"]:
            section["ids"].append(anchor)


def _add_repository_paths(app: Sphinx, error: Exception | None) -> None:
    """Let a web server answer for the schemas, and for links such as docs/alerts.md#anchor."""
    if error:
        return
    shutil.copytree(app.srcdir / "docs/schema", app.outdir / "docs/schema", dirs_exist_ok=True)
    for path in pages.by_path():
        page = posixpath.basename(path).replace(".md", ".html")
        (app.outdir / path).mkdir(exist_ok=True)
        (app.outdir / path / "index.html").write_text(_FORWARD.format(page=f"../{page}"), "utf-8")


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("doctree-read", _add_anchors)
    app.connect("build-finished", _add_repository_paths)
