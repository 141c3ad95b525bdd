"""Markdown as text for a terminal, with links as topics of `etcd-cluster help`."""

import re
from dataclasses import dataclass
from typing import Final

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode as Node

from etcd_component.manual import pages, topics
from etcd_component.manual.pages import Page
from etcd_component.text.line_breaks import wrap

_GAP: Final = "  "


def fill(text: str, width: int, first: str = "", further: str = "") -> str:
    """Wrap at blanks only, so that paths, flags and topics can be copied."""
    room = width - len(further) - len("().,")
    return "\n".join(wrap(text, width, label=first, indent=len(further), longest=room))


def render(markdown: str, page: Page, width: int) -> str:
    """Render a part of a page. Only blocks of code and single words exceed the width."""
    tree = Node(MarkdownIt().enable("table").parse(markdown))
    return _Renderer(page, width).blocks(tree, "")


@dataclass(frozen=True)
class _Renderer:
    page: Page
    width: int

    def blocks(self, parent: Node, indent: str) -> str:
        return "\n\n".join(filter(None, (self.block(node, indent) for node in parent.children)))

    def block(self, node: Node, indent: str) -> str:
        match node.type:
            case "heading":
                title = fill(self.inline(node), self.width)
                rule = {"h1": "=", "h2": "-"}.get(node.tag, ".")
                return f"{title}\n{rule * min(len(title), self.width)}"
            case "paragraph":
                return fill(self.inline(node), self.width, indent, indent)
            case "fence" | "code_block":
                # Neither wrapped nor indented, which would break YAML and here-documents.
                return f"```{node.info}\n{node.content}```"
            case "bullet_list" | "ordered_list":
                return "\n".join(self.item(item, indent) for item in node.children)
            case "table":
                return self.table(node, indent)
            case "html_block":
                words = re.sub(r"(?s)<!--.*?-->|<[^>]*>", "", node.content)
                return fill(words.strip(), self.width, indent, indent)
            case _:
                return self.blocks(node, indent + _GAP)

    def item(self, node: Node, indent: str) -> str:
        marker = f"{indent}{node.info}{node.markup} "
        return marker + self.blocks(node, " " * len(marker)).lstrip()

    def table(self, node: Node, indent: str) -> str:
        """Render a table as columns if they fit, and otherwise as a paragraph for each row."""
        head, *rows = (
            [self.inline(cell) for cell in row.children] for row in node.walk() if row.type == "tr"
        )
        widths = [max(map(len, column)) for column in zip(head, *rows, strict=True)]
        rules = ["-" * width for width in widths]
        if len(indent + _GAP.join(rules)) > self.width:
            return "\n\n".join(self.record(head, row, indent) for row in rows)
        lines = (_GAP.join(map(str.ljust, row, widths)) for row in (head, rules, *rows))
        return "\n".join(indent + line.rstrip() for line in lines)

    def record(self, head: list[str], row: list[str], indent: str) -> str:
        cells = (
            f"{name}: {cell}" if name else cell
            for name, cell in zip(head, row, strict=True)
            if cell
        )
        return "\n".join(
            fill(cell, self.width, indent + (_GAP if number else "* "), indent + 2 * _GAP)
            for number, cell in enumerate(cells)
        )

    def inline(self, node: Node) -> str:
        words = "".join(map(self.inline, node.children))
        match node.type:
            case "text" | "html_inline":
                return re.sub(r"<!--.*?-->|</?a\b[^>]*>", "", node.content)
            case "code_inline":
                return f"`{node.content}`"
            case "softbreak" | "hardbreak":
                return " "
            case "strong" | "em":
                return f"*{words}*"
            case "link":
                link = str(node.attrs["href"])
                return link if link == words else f"{words} {self.target(link)}"
            case "image":
                return f"Picture: {words} ({self.page.resolve(str(node.attrs['src']))})"
            case _:
                return words

    def target(self, link: str) -> str:
        if ":" in link:
            return f"<{link}>"
        path = self.page.resolve(link)
        if path.partition("#")[0] in pages.by_path():
            return f"[help {topics.from_link(path)}]"
        return f"[help {path}]" if path in pages.attachments() else f"({path} in the repository)"
