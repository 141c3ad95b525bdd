"""An extension of Sphinx: the sidebar follows the indexes, so the pages stay plain Markdown."""

import shutil

from sphinx.application import Sphinx

from etcd_component.manual import former_pages, pages
from etcd_component.manual.pages import Page


def _children(path: str) -> list[Page]:
    (readme, index, *others), parts = pages.general(), pages.parts()
    if path == readme.path:
        return [index, *(part[0] for part in parts), *others]
    return next((part[1:] for part in parts if part[0].path == path), [])


def _place_page(_app: Sphinx, name: str, source: list[str]) -> None:
    if f"{name}.md" in former_pages.moved():
        source[0] = "---\norphan: true\nnosearch: true\n---\n" + source[0]
    elif children := _children(f"{name}.md"):
        entries = "".join(f"/{page.path}\n" for page in children)
        source[0] += f"\n```{{toctree}}\n:hidden:\n\n{entries}```\n"


def _add_start_page(app: Sphinx, error: Exception | None) -> None:
    if not error:
        shutil.copy(app.outdir / "README.html", app.outdir / "index.html")


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("source-read", _place_page)
    app.connect("build-finished", _add_start_page)
