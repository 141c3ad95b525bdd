"""A resource that Pulumi is changing, and what it has printed so far."""

import logging
import re
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from etcd_component.advice.message import Message
from etcd_component.cli import advised_commands
from etcd_component.cli.engine import changes
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import resource_names
from etcd_component.remote_agent import transcript
from etcd_component.shared.protocol.result import Result
from etcd_component.state import results, steps

_LOG: Final = logging.getLogger(__name__)
_DIAL: Final = re.compile(r"Dial (?:proxy |from proxy )?(\d+)/(\w+) failed: retrying")


def is_our_step(urn: str) -> bool:
    """Return whether a resource runs on a machine of a cluster or of the monitor."""
    return steps.is_step(urn) and changes.is_ours(urn)


def subject_of(urn: str) -> str:
    """Return the name of what a resource works on, such as a member or a cluster."""
    name = resource_names.of_urn(urn)
    return transcript.subject(name) if changes.is_ours(urn) else name


@dataclass(slots=True)
class RunningStep:
    """One operation of Pulumi on one resource."""

    urn: str
    operation: str = ""
    began: float = field(default_factory=time.monotonic)
    output: list[str] = field(default_factory=list)

    def read(self, lines: Iterable[str]) -> list[Message]:
        """Append output, log its human-readable lines, and return its new warnings."""
        logged = len(transcript.for_people(self.output))
        warned = len([*transcript.warnings(self.name, self.output)])
        self.output.extend(lines)
        for line in transcript.for_people(self.output)[logged:]:
            _LOG.debug("step %s: %s", self.name, line)
        return [*transcript.warnings(self.name, self.output)][warned:]

    def catch_up(self, output: str) -> list[Message]:
        """Read the lines of the whole output that were not read yet; return new warnings."""
        return self.read([line for line in output.split("\n") if line not in self.output])

    @property
    def name(self) -> str:
        """The name of the resource."""
        return resource_names.of_urn(self.urn)

    @property
    def kind(self) -> str:
        """The end of the name, such as `rollout`; empty if this release knows no such step."""
        return self.name.removeprefix(subject_of(self.urn)).removeprefix("-")

    @property
    def is_creation(self) -> bool:
        """Whether the resource is new."""
        return self.operation == "create"

    @property
    def is_deletion(self) -> bool:
        """Whether the resource is deleted, which may be part of a replacement."""
        return self.operation in {"delete", "delete-replaced"}

    @property
    def result(self) -> Result | None:
        """The JSON result that the agent has printed; None if there is none.

        It is also None if the project uses a newer release of this package, whose result cannot be
        decoded.
        """
        try:
            return results.decode("\n".join(self.output))
        except ValueError:
            log_ignored()
            return None

    @property
    def sentences(self) -> list[str]:
        """The output for people, without warnings and failed connection attempts.

        The caller handles warnings separately, and connection attempts appear in the progress line.
        """
        said = transcript.sentences(line for line in self.output if not _DIAL.fullmatch(line))
        return [*map(advised_commands.render_node_output, said)]

    @property
    def latest(self) -> str:
        """The last thing that the step has said, in one line; empty if it has said nothing."""
        if self.output and (dial := _DIAL.fullmatch(self.output[-1])):
            return f"cannot connect, attempt {dial[1]} of {dial[2]}"
        said = transcript.paragraphs(self.sentences)
        return " ".join(map(str.strip, said[-1])) if said else ""

    def with_subject(self, lines: Iterable[str]) -> list[str]:
        """Return the lines, each prefixed with the member or cluster that the step works on."""
        return [transcript.prefix_subject(self.name, line) for line in lines]
