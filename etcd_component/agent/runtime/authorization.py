"""Whether a command may change this machine."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.decide.claiming import authorization
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.options import RemovableOptions
from etcd_component.agent.system.paths import Paths, clusters

if TYPE_CHECKING:
    from etcd_component.agent.decide.verdict import Verdict
    from etcd_component.agent.runtime.frame import Run


def authorize(run: Run) -> Verdict:
    """Whether the command may run on this machine."""
    options = run.options
    return authorization(
        claim_file.held(Paths(options.cluster)),
        options.meant,
        options.owner,
        removes=run.command.removes or (isinstance(options, RemovableOptions) and options.remove),
        may_finish=run.word == "uninstall" and not clusters(),
    )
