"""What a run can use: Pulumi's engine, the machines, and this machine's files."""

from dataclasses import dataclass
from typing import Self

import pulumi
from pulumi.runtime import mocks, settings


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """What one run can use. A real run has everything, and a test with mocks has only a stack.

    The value is made when the run begins, and is handed on as `EngineRun.capabilities`. The SDK's
    settings must not be asked again later: in a thread without the program's context, they describe
    the run that the process has started last, which may be a preview of another stack.
    """

    has_stack: bool
    """Whether Pulumi or its mocks run the caller. False in a plain Python script."""
    has_engine: bool
    """Whether Pulumi's engine holds a state, runs the steps, and deletes resources."""
    has_machines: bool
    """Whether the addresses in the settings belong to machines, which the run may connect to."""
    has_local_files: bool
    """Whether the stack file, the SSH settings and the files to upload are on this machine."""
    is_preview: bool

    @classmethod
    def detect(cls) -> Self:
        """Return the capabilities of the run that begins in the calling context.

        Every resource monitor counts as real unless it is one of Pulumi's mocks. Without a monitor,
        the SDK registers nothing, so no step can run unguarded.
        """
        monitor = settings.get_monitor()
        has_stack = monitor is not None
        is_real = has_stack and not isinstance(monitor, mocks.MockMonitor)
        return cls(
            has_stack=has_stack,
            has_engine=is_real,
            has_machines=is_real,
            has_local_files=is_real,
            is_preview=pulumi.runtime.is_dry_run(),
        )

    @property
    def changes_machines(self) -> bool:
        """Whether steps really run on the machines, so that their guards must run too."""
        return self.has_machines and not self.is_preview
