"""The explanation of a name that comes from the code, and not from a page."""

from dataclasses import dataclass

from etcd_component.manual.topics import ManualPlace


@dataclass(frozen=True)
class Definition:
    """A finding or a rule, as `etcd-cluster help NAME` prints it.

    The texts are Markdown, with links relative to the page of `place`.
    """

    name: str
    kind: str
    """What the name is, such as "Finding of the status"."""
    group: str
    """A title. The search treats the definitions that share it like one section."""
    place: ManualPlace
    """The section to read next, to which a hit of the search leads."""
    meaning: str
    details: tuple[str, ...] = ()
    """Further paragraphs, which are not searched."""

    @property
    def row(self) -> str:
        """The name and its meaning, as the row of a table."""
        return f"| `{self.name}` | {self.meaning} |\n"

    @property
    def text(self) -> str:
        """The whole explanation."""
        more = f"More: [{self.place.page.title}](#{self.place.anchor})"
        return "\n\n".join([f"## {self.kind}: {self.name}", self.meaning, *self.details, more])
