"""New certificates are valid from the time of the machine that runs Pulumi, which may be ahead."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.agent.system import certificates, files
from etcd_component.agent.system.output import doing, refuse

if TYPE_CHECKING:
    from pathlib import Path

CLOCK_SECONDS = 30
"""How long a clock that is behind is waited for."""
SYNCHRONISE = "Synchronise the clocks with chrony or systemd-timesyncd, and run `pulumi up` again"


def await_begin(directory: Path) -> None:
    """Wait until the certificates are valid here. Raises Refusal if the member's is far ahead."""
    own = max(_seconds_until_valid(directory / "server.crt"), default=0)
    if own > CLOCK_SECONDS:
        refuse(
            f"the new certificate is not valid here for another {own:.0f} s: this machine's clock"
            " is behind that of the machine that runs Pulumi. No changes were made."
            f" {SYNCHRONISE}"
        )
    # A CA may be trusted long before it signs.
    soon = [wait for wait in _seconds_until_valid(directory / "ca.crt") if wait <= CLOCK_SECONDS]
    if (wait := max([own, *soon])) > 0:
        doing("waiting for the new certificate to become valid")
        time.sleep(wait)


def _seconds_until_valid(file: Path) -> list[float]:
    return [each.begin - time.time() for each in certificates.parse(files.read_text(file))]
