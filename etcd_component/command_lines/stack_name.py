"""The parts of a stack's name, which is STACK, ORG/STACK or ORG/PROJECT/STACK."""

from dataclasses import dataclass
from typing import Final, Self

NO_ORGANIZATION: Final = "organization"
"""Only Pulumi Cloud has organizations. All other backends put this word in their place."""


@dataclass(frozen=True, slots=True)
class StackName:
    """A name as Pulumi reads it. A part that was left out is empty."""

    organization: str
    project: str
    name: str
    """The last part, without organization and project.

    The stack file is named after it, so same-named stacks of two organizations share one file.
    """

    @classmethod
    def parse(cls, text: str, project: str = "") -> Self:
        """Return the parts; `project` applies if the text names none."""
        owner, _, name = text.rpartition("/")
        organization, _, named = owner.partition("/")
        return cls("" if organization == NO_ORGANIZATION else organization, named or project, name)

    @property
    def file_stem(self) -> str:
        """All parts, for the name of a local file."""
        return ".".join(filter(None, (self.organization, self.project, self.name)))
