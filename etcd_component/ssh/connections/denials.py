"""A short-lived cache of refused logins, so that other checks of the same run do not repeat them.

From 9.8 on, sshd blocks an address after about four quick refusals, and then refuses the right key
too (PerSourcePenalties). Another process ignores the cache, because the key may have been added
meanwhile.
"""

import hashlib
import json
import os
import time
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.login import Login
from etcd_component.ssh import launcher
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.errors import NoLoginError, WorkstationError

SECONDS: Final = 5
"""How long a refusal stays cached: sshd's default penalty for one refused login."""


def remember(login: Login, log: str) -> None:
    """Cache the log of a failed login, if the login was refused."""
    # Do not cache a login that has yet to learn its host key, because it must connect again to
    # learn that key.
    if failures.is_denial(log) and not login.lacks_host_key:
        with ignoring(OSError, WorkstationError):
            _file(login).write_text(json.dumps([_attempt_id(login), time.monotonic(), log]))


def raise_recent(login: Login) -> None:
    """Raise NoLoginError if this process has just been refused with the same login."""
    try:
        attempt, refused, log = json.loads(_file(login).read_text())
    except FileNotFoundError:
        return
    except (OSError, ValueError, WorkstationError):
        log_ignored()
        return
    if attempt == _attempt_id(login) and 0 <= time.monotonic() - refused < SECONDS:
        raise NoLoginError(log)


def _attempt_id(login: Login) -> int:
    return hash((os.getpid(), login, login.alternatives, login.first_use))


def _file(login: Login) -> Path:
    digest = hashlib.sha256(f"{login.host} {login.port}".encode()).hexdigest()[:16]
    return launcher.own_directory() / f"{digest}.denied"
