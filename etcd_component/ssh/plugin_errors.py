"""Explanations for the errors of Pulumi's plugin when it gets or keeps no connection."""

import re
from collections.abc import Callable
from typing import Final

from etcd_component.ssh.failures import open_port

_LOST: Final = re.compile(
    r"without exit status|connection (lost|closed|reset|timed out)|broken pipe|\bEOF\b",
    re.IGNORECASE,
)
_SILENT: Final = re.compile(
    r"failed attempts: (dial tcp |ssh: rejected: connect failed"
    r"|ssh: handshake failed: (EOF|read tcp .*reset by peer))"
)
_BASTION: Final = re.compile(r"proxy: after \d+ failed attempts: ")
_REFUSED: Final = re.compile(
    r"handshake failed: ssh: host key mismatch|sudo: (a password|sorry|(command )?not found)"
)
_NO_LOGIN: Final = re.compile(r"failed attempts: ")
"""The words of Go's libraries for SSH, SFTP and TCP, which the plugin passes on."""
_CLOSED: Final = "does not answer over SSH"
_DIALLED: Final = re.compile(r"dial tcp \[?(\S+?)\]?:(\d+): ")


def explanation(
    step: str, address: str, port: int, error: str, sign_of_life: Callable[[str], str]
) -> str:
    """Explain an error; return nothing unless the connection or the login has failed.

    `address` is empty if it is unknown, and `port` is that of SSH. `sign_of_life` returns what
    shows that the machine at an address runs, if anything does.
    """
    # The command line and its output follow, which may have any words.
    own = re.split(r': running "|\n', error)[0]
    if _REFUSED.search(error):
        return f"{step}: the host key or sudo stops the login; `pulumi preview` shows the fix"
    is_silent = bool(_SILENT.search(own))
    if not (is_silent or (_LOST.search(own) and not _NO_LOGIN.search(own))):
        return ""
    if dialled := _DIALLED.search(own):
        address, port = address or dialled[1], int(dialled[2])
    machine = f"the machine {address}" if address else "its machine"
    mend = f"{open_port(port)}. Then run `pulumi up` again, which repeats the step safely"
    if _BASTION.search(own):
        return f"{step}: the bastion {_CLOSED}. Fix: start it if it is off; otherwise {mend}"
    if sign := sign_of_life(address):
        event = _CLOSED if is_silent else "its SSH connection was lost during this step"
        return f"{step}: {machine} runs ({sign}), but {event}. Fix: {mend}"
    if is_silent:
        event = f"{_CLOSED}, and whether it runs at that address is unknown"
    else:
        event = "went away during this step, or only the connection did"
    return (
        f"{step}: {machine} {event}. Fix: start it if it is off; otherwise {mend}. Only if it is"
        " gone for good, see `etcd-cluster help dead-machine`"
    )
