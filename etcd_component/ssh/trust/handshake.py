"""Fetches a machine's host key with an SSH connection that ends before authentication.

The connection goes through the launcher, the script around `ssh` that logins use too, so it works
through every proxy. All functions take a login of a stack that connects with OpenSSH, and raise
InspectionError if `ssh` takes too long.
"""

import contextlib
import re
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from etcd_component.debug_log import children
from etcd_component.model.login import Login
from etcd_component.ssh import client, launcher
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings.openssh_logins import without_pin
from etcd_component.ssh.trust.host_keys import HOST_KEY_TYPES, RSA
from etcd_component.ssh.workstation import paths

_DIAL_SECONDS: Final = 5
_SECONDS: Final = 40
"""The timeout of a handshake. It allows for the 15 s that the launcher adds for a proxy."""
_OPTIONS: Final = ("-oPreferredAuthentications=none", "-oUpdateHostKeys=no")
_PRESENTED: Final = re.compile(
    r"^debug1: Server host (?:key|certificate): (\S+?)(?:-cert-v01@openssh\.com)? (SHA256:[\w+/]+)"
    r"(?:.* CA \S+ (SHA256:[\w+/]+) valid)?",
    re.MULTILINE,
)
_BY_CERTIFICATE: Final = re.compile(r"^debug1: Host .* matches .* certificate\.", re.MULTILINE)
_VERIFIED: Final = "debug1: SSH2_MSG_NEWKEYS received"
"""The log line of a finished key exchange, which proves that `ssh` has accepted the host key."""


@dataclass(frozen=True, slots=True)
class Verified:
    """The host key that `ssh` has accepted."""

    key_type: str
    fingerprint: str
    authority: str = ""
    """The fingerprint of the CA, if the key was accepted for its certificate."""


def fetch_trusted_key(login: Login) -> Verified | None:
    """Return the machine's host key; None if it does not answer, or its key is not trusted.

    The login's host keys are trusted. If it has none, the user's SSH configuration decides.
    """
    # Log to a separate file, so that a proxy's log cannot be mistaken for the machine's.
    with tempfile.NamedTemporaryFile(dir=launcher.own_directory()) as file:
        _connect(login, "-oLogLevel=DEBUG1", f"-E{file.name}", own_trust=not login.host_key)
        log = _read(Path(file.name))
    presented = _PRESENTED.search(log)
    if not presented or _VERIFIED not in log:
        return None
    return Verified(presented[1], presented[2], presented[3] if _BY_CERTIFICATE.search(log) else "")


def fetch_host_key(login: Login, key_type: str = "") -> tuple[str, str]:
    """Return the host key that the machine offers, and the log of `ssh`.

    If the machine has several host keys, one of `key_type` is preferred, as in a real login that
    expects such a key. The key is empty after a failure.
    """
    # Ask for the key types in the order that a real login would. With an Ed25519 key in
    # known_hosts, or with none, that is the default order of `ssh`. RSA with SHA-1 is added last; a
    # real login accepts it only if the user's configuration allows it.
    algorithms = f"+{RSA}"
    if key_type in (*HOST_KEY_TYPES[1:], RSA):
        types = sorted((*HOST_KEY_TYPES, RSA), key=lambda each: each != key_type)
        plain = ",".join(types).replace(RSA, "rsa-sha2-512,rsa-sha2-256").split(",")
        algorithms = ",".join(f"{each}-cert-v01@openssh.com,{each}" for each in (*plain, RSA))
    log, learned = _connect(without_pin(login), f"-oHostKeyAlgorithms={algorithms}")
    key = re.search(r"^node (\S+ \S+)", learned, re.MULTILINE)
    return key[1] if key else "", log


def _connect(login: Login, *more: str, own_trust: bool = False) -> tuple[str, str]:
    """Return the log of `ssh` and its proxies, and the launcher's known_hosts afterwards."""
    with tempfile.TemporaryDirectory(dir=launcher.own_directory()) as name:
        options = *_OPTIONS, *more
        argv = launcher.for_command(login, _DIAL_SECONDS, options=options, learn=Path(name))
        process = children.start(
            [*argv, *(["pin=own"] if own_trust else []), "exit 0"],
            label=children.ssh_label(login, "host key check"),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            cwd=paths.program_directory(),
            start_new_session=True,
        )
        try:
            _, printed = process.communicate(timeout=_SECONDS)
        except subprocess.TimeoutExpired:
            client.abort(process)
            raise InspectionError(f"ssh timed out after {_SECONDS} s") from None
        return printed.decode(errors="replace"), _read(Path(name, "node.known"))


def _read(file: Path) -> str:
    with contextlib.suppress(FileNotFoundError):
        return file.read_text("utf-8", "replace")
    return ""
