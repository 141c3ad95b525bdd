"""The inputs with which resources were last registered. Only `rerun_triggers` uses them.

The inputs tell whether Pulumi would run a step again. What a step has done is in `state.records`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from etcd_component.model import Login, resource_names, resource_types
from etcd_component.state import steps
from etcd_component.state.last_update import LastUpdate, RecordedCommand
from etcd_component.state.steps import SCRIPTS


@dataclass(frozen=True, slots=True)
class CommandInputs:
    """The recorded inputs of a step that runs scripts, and the output of its last run."""

    create: str
    update: str
    delete: str
    logging: str | None
    stdout: str
    stdin: str | None = field(repr=False)
    login: Login | None = field(repr=False)
    launcher: str = field(default="", repr=False)

    @property
    def is_deferred(self) -> bool:
        """Whether the Command was created without running, and waits for its first change."""
        return bool(self.update) and not self.create


@dataclass(frozen=True, slots=True)
class UploadInputs:
    """The recorded inputs of a step that copied a file to a machine."""

    path: str
    sha256: str
    triggers: Sequence[Any]
    login: Login | None = field(repr=False)
    launcher: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True)
class FormerInputs:
    """The recorded inputs of all resources, by logical name."""

    commands: Mapping[str, CommandInputs] = field(default_factory=dict)
    uploads: Mapping[str, UploadInputs] = field(default_factory=dict)
    stashes: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The value of each Stash, with its secrets still marked."""
    keys: frozenset[str] = frozenset()
    """The names of the private keys."""
    readings: Mapping[str, tuple[int, str]] = field(default_factory=dict)
    """For each Command that reads the local clock, its run counter and its last output."""


def read(state: LastUpdate) -> FormerInputs:
    """Extract the recorded inputs from a parsed Pulumi state."""
    clocks = map(resource_names.clock, state.names(resource_types.CLUSTER))
    return FormerInputs(
        commands={name: _command(each) for name, each in state.commands.items()},
        uploads={name: _upload(each) for name, each in state.copies.items()},
        stashes={
            name: state.marked_output(resource_types.STASH, name, "output")
            for name in state.names(resource_types.STASH)
        },
        keys=frozenset(state.names(resource_types.PRIVATE_KEY)),
        readings={name: _reading(state, name) for name in clocks},
    )


def _command(command: RecordedCommand) -> CommandInputs:
    create, update, delete = map(command.text, SCRIPTS)
    logging, launcher = command.inputs.get("logging"), steps.launcher_text(command.inputs)
    return CommandInputs(
        create, update, delete, logging, command.stdout, command.stdin, command.login, launcher
    )


def _upload(copy: RecordedCommand) -> UploadInputs:
    path, sha256 = steps.uploaded_file(copy.inputs)
    triggers, launcher = copy.inputs.get("triggers") or (), steps.launcher_text(copy.inputs)
    return UploadInputs(path, sha256, triggers, copy.login, launcher)


def _reading(state: LastUpdate, name: str) -> tuple[int, str]:
    outputs = state.outputs.get((resource_types.LOCAL_COMMAND, name), {})
    return int(outputs.get("environment", {}).get("READING", 0)), outputs.get("stdout", "")
