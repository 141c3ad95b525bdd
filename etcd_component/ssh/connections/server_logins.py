"""The first login on a server that runs a client of etcd, such as a database server.

The login finds out the server's host key, and which of our private keys the server accepts.
"""

import threading
import time
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.model import Login, Node
from etcd_component.ssh.connections import probe
from etcd_component.ssh.connections.probe import PAUSE_AFTER_DENIAL, RUNS_CLOUD_INIT, Answer
from etcd_component.ssh.errors import InspectionError

_BOOTS: Final = "cloud-init"
_SCRIPT: Final = f"if [ {RUNS_CLOUD_INIT} ]; then echo {_BOOTS}; fi\n"


def resolve_keys(
    server: Node, known: Iterable[Login], directory: Path, stop: threading.Event, *, may_boot: bool
) -> Node:
    """Return the server with its host key, and with the accepted private key first.

    Both keys are taken from a matching login in `known` if there is one. Otherwise connect, but
    only if the server may be booting, lacks a host key, or has several private keys to choose from.
    If the login fails, the returned server has the problem and its fix as its `obstacle`.
    """
    login = server.login
    if login.obstacle and not login.lacks_host_key:
        return server
    login = replace(login, obstacle=())
    recalled = (_reuse_known_keys(login, each) for each in known if not each.obstacle)
    if found := next(filter(None, recalled), None):
        return replace(server, login=found)
    if not (may_boot or login.lacks_host_key or login.has_alternatives):
        return server
    answer = _probe_until_ready(login, directory, stop, login.boot_seconds if may_boot else 0)
    if not answer.problem:
        return replace(server, login=answer.login)
    fix = answer.remedy or "check that it runs and that SSH reaches it"
    return server.with_obstacle(
        "the update could not log in: " + answer.problem, fix + Text("; then run {pulumi:up}")
    )


def _reuse_known_keys(login: Login, known: Login | None) -> Login | None:
    """Return the login with the host key and the accepted private key of `known`.

    Return None if `known` is for another account, or does not settle both keys.
    """
    if not known or (login.host, login.port, login.user) != (known.host, known.port, known.user):
        return None
    bastion = _reuse_known_keys(login.bastion, known.bastion) if login.bastion else None
    keys = [replace(login, alternatives=()), *login.alternatives]
    accepted = next((each for each in keys if each.private_key == known.private_key), None)
    if accepted is None or (login.bastion and not bastion):
        return None
    found = replace(
        login.with_key_of(accepted),
        alternatives=tuple(each for each in keys if each is not accepted),
        host_key=login.host_key or (known.host_key if login.first_use else None),
        principal=login.principal if login.host_key else known.principal,
        bastion=bastion,
    )
    return None if found.lacks_host_key else found


def _probe_until_ready(
    login: Login, directory: Path, stop: threading.Event, seconds: int
) -> Answer:
    deadline = time.monotonic() + seconds
    while True:
        try:
            answer = probe.attempt(login, "sh -s", _SCRIPT, directory)
        except InspectionError as error:
            return Answer(login, problem=str(error))
        is_ready = not (answer.problem or _BOOTS in answer.output)
        if is_ready or time.monotonic() >= deadline or stop.wait(PAUSE_AFTER_DENIAL):
            return answer
