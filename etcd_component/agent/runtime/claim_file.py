"""The claim file: which instance of which stack this machine belongs to."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.decide.claiming import Held, authorization
from etcd_component.agent.runtime import formats
from etcd_component.agent.runtime.options import RemovableOptions
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import Paths, clusters
from etcd_component.shared.values.parsing import as_number, value_in

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.operations.verdict import Verdict


@dataclass(frozen=True)
class Claim:
    """The content of the claim file."""

    owner: str
    """The ID of the stack that owns the instance."""
    name: str
    """The instance's name, such as etcd-1."""
    address: str
    client_port: int
    peer_port: int
    data: str
    real_data: str
    """The data directory with links resolved; empty if it was not recorded."""
    terms: str = ""
    """The value of --terms that the command `claim` got, which selects the wording of messages.

    Later commands use this value if they have no --terms. An empty value is not written to the
    file.
    """

    def __str__(self) -> str:
        """Return the text of the claim file."""
        return (
            f"owner={self.owner}\nname={self.name}\naddress={self.address}\n"
            f"client-port={self.client_port}\npeer-port={self.peer_port}\n"
            f"data={self.data}\nreal-data={self.real_data}\nformat={formats.CURRENT}\n"
        ) + (f"terms={self.terms}\n" if self.terms else "")


def read(paths: Paths) -> Claim | None:
    """Return the claim of a cluster's instance; None if the file is missing or empty."""
    text = files.read_text(paths.claim)
    if not text:
        return None
    values = dict(line.split("=", 1) for line in text.splitlines() if "=" in line)
    return Claim(
        values.get("owner", ""),
        values.get("name", ""),
        values.get("address", ""),
        as_number(values.get("client-port", "")),
        as_number(values.get("peer-port", "")),
        values.get("data", ""),
        values.get("real-data", ""),
        values.get("terms", ""),
    )


def terms(paths: Paths) -> str:
    """Return the --terms of the claim, which `output.use_terms` uses to word messages."""
    claimed = read(paths)
    return claimed.terms if claimed else ""


def read_holder(paths: Paths) -> Held:
    """Return which instance of the cluster is on this machine, and which stack owns it."""
    claimed = read(paths)
    name, owner = (claimed.name, claimed.owner) if claimed else ("", "")
    name = name or value_in(files.read_text(paths.configuration), "name")
    return Held(paths.cluster, name, owner)


def authorize(run: Run) -> Verdict:
    """Return the verdict on whether the claim lets the command run on this machine."""
    options = run.options
    return authorization(
        read_holder(run.paths),
        options.meant,
        options.owner,
        removes=run.command.removes or (isinstance(options, RemovableOptions) and options.remove),
        may_finish=run.word == "uninstall" and not clusters(),
    )
