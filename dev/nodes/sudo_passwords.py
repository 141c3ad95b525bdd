"""A site whose sudo asks `admin` for a password each time, and locks it after three wrong ones."""

import shlex
from collections.abc import Mapping
from pathlib import Path

from dev.lab import Lab
from dev.nodes.inspection import shell

# A success does not reset this tally, as it usually does, so none can hide a failure.
_ASK = """set -e
chpasswd
printf '%s\\n' 'Defaults timestamp_timeout=0' 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin
cat >/etc/pam.d/sudo <<END
auth requisite pam_faillock.so preauth deny=3
auth sufficient pam_unix.so
auth required pam_faillock.so authfail deny=3
auth required pam_deny.so
@include common-account
@include common-session-noninteractive
END
"""


def require_password(lab: Lab, number: int, password: str) -> None:
    """Make the sudo of a node ask for this password, until the node is cleaned."""
    shell(lab, number, _ASK, stdin=f"admin:{password}\n")


def take_attempts(lab: Lab, *numbers: int) -> int:
    """Return the failures that `faillock` has counted on these nodes, and reset them."""
    script = "faillock --user admin | grep -c ' V$'; faillock --user admin --reset"
    return sum(int(shell(lab, number, script)) for number in numbers)


def askpass(file: Path, passwords: Mapping[str, str]) -> dict[str, str]:
    """Write a program that has these passwords by host, and return the variable that names it."""
    cases = "".join(
        f"{host}/admin) printf '%s\\n' {shlex.quote(password)} ;;\n"
        for host, password in passwords.items()
    )
    file.touch(0o700)
    file.write_text(f"#!/bin/sh\ncase $1/$2 in\n{cases}*) exit 1 ;;\nesac\n")
    return {"ETCD_SUDO_ASKPASS": str(file)}


def logs(lab: Lab, number: int) -> str:
    """Return the journal of a node with all fields, and the files of /var/log, unpacked."""
    unpack = "find /var/log -type f -exec zcat -f {} + 2>/dev/null"
    return shell(lab, number, f"{{ journalctl -qa -o export; {unpack}; }} | tr -cd '\\n -~'")
