"""An extension of Sphinx: the sidebar follows the index, so the pages stay plain Markdown."""

import shutil

from sphinx.application import Sphinx

from etcd_component.manual import index, pages
from etcd_component.manual.pages import Page


def _menu(caption: str, listed: list[Page]) -> str:
    options = f":hidden:\n:caption: {caption}" if caption else ":hidden:"
    entries = "".join(f"/{page.path}\n" for page in listed)
    return f"\n```{{toctree}}\n{options}\n\n{entries}```\n"


def _place_page(_app: Sphinx, name: str, source: list[str]) -> None:
    page = Page(f"{name}.md")
    readme, contents, *others = pages.general_pages()
    if page.topic == "contribute":
        below = [other for other in pages.by_path().values() if other.part == "contributing"]
        source[0] += _menu("", below)
    if not page.is_searched:
        source[0] = "---\nnosearch: true\n---\n" + source[0]
    elif page == readme:
        parts = "".join(_menu(part.title, part.pages) for part in index.parts())
        in_parts = {listed for part in index.parts() for listed in part.pages}
        general = [other for other in others if other not in in_parts]
        source[0] += _menu("", [contents]) + parts + _menu("General", general)


def _add_start_page(app: Sphinx, error: Exception | None) -> None:
    if not error:
        shutil.copy(app.outdir / "README.html", app.outdir / "index.html")


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("source-read", _place_page)
    app.connect("build-finished", _add_start_page)
