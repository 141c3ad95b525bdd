"""An extension of Sphinx: its search also finds a page by the words that `help` knows for it."""

from docutils import nodes
from sphinx.application import Sphinx

from etcd_component.manual import index, pages, words


def _add_keywords(app: Sphinx, document: nodes.document) -> None:
    """They are the page's questions in the index, and the synonyms of those and of its headings."""
    if not (page := pages.by_path().get(f"{app.env.docname}.md")):
        return
    names = [text for text, link in index.questions() if link.partition("#")[0] == page.path]
    terms = {*words.terms(" ".join([*names, *(section.title for section in page.sections)]))}
    names += [group for group in words.SYNONYMS if terms.intersection(words.terms(group))]
    keywords = sorted({*words.words(" ".join(names))})
    document.insert(0, nodes.meta(name="keywords", content=",".join(keywords)))


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("doctree-read", _add_keywords)
