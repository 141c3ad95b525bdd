"""Conversion of the files that release 0.1 wrote on a node.

Configuration, certificates, programs and data have kept their paths, and stay untouched.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.runtime import formats, markers
from etcd_component.agent.runtime.claim_file import Claim
from etcd_component.agent.runtime.instance import Instance
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, say
from etcd_component.shared.machine import paths
from etcd_component.shared.values.parsing import as_number

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths

_JOINED = "# The seat is taken"
_CONVERTED = "a later release manages this instance\n"
"""The text that replaces the stack's ID in the owner file of release 0.1.

That release takes it for the ID of another stack, and so leaves the machine alone.
"""


def convert() -> None:
    """Convert the instances of all clusters, since they share the program. Raises Refusal."""
    for directory in sorted(paths.CONFIGURATIONS.glob("*")):
        if formats.is_of_first_release(directory):
            doing(f"converting {directory}")
            _convert(paths.Paths(directory.name))
            say(f"{directory}: converted the files of release 0.1")


def _convert(own: Paths) -> None:
    """Convert one cluster's files.

    Each step may be repeated, and the files count as those of 0.1 until the last step.
    """
    if instance := Instance.find(own):
        peer, client = urlsplit(instance.new_peer_url), urlsplit(instance.client_url)
        claim = Claim(
            formats.first_release_owner(own.etc),
            instance.name,
            peer.hostname or "",
            client.port or 0,
            peer.port or 0,
            str(instance.data),
            os.path.realpath(instance.data),
        )
        files.atomic_write(own.claim, str(claim))
    seat, reseat = own.etc / "seat.yaml", own.etc / "reseat"
    if files.has_content(seat):
        markers.note_membership(own, files.read_text(seat).replace(_JOINED, JOINED, 1))
    if files.has_content(reseat):
        markers.note_rejoin_done(own, as_number(files.read_text(reseat)))
    unused = (f"{own.cluster}.members", f"{own.cluster}.lock", "programs.lock")
    files.remove(seat, reseat, *(paths.RUN / name for name in unused))
    files.atomic_write(own.first_owner, _CONVERTED)
