"""One SSH login (a visit) on a machine that runs etcd's clients, such as a database server.

The visit runs the guest: the program in `etcd_component.guest`, which inspects or writes the
clients' files there.
"""

import json
import math
from collections.abc import Callable, Sequence
from dataclasses import asdict, replace

from etcd_component.model.decoding import from_json
from etcd_component.model.login import Login
from etcd_component.remote_agent import calls
from etcd_component.remote_agent.calls import CallError
from etcd_component.shared.protocol.delivery import (
    LOOK,
    RELOAD,
    RELOAD_SECONDS,
    DeliveryReport,
    DeliveryRequest,
)
from etcd_component.ssh.sudo import sudo_password

Visit = Callable[[Login, Sequence[DeliveryRequest]], Sequence[DeliveryReport]]

_SECONDS = {LOOK: 25, RELOAD: 60 + 2 * RELOAD_SECONDS}
_WRITE_SECONDS = 60


def visit(
    login: Login, requests: Sequence[DeliveryRequest], most_seconds: float = math.inf
) -> list[DeliveryReport]:
    """Run the guest on a server, and return a report for each request, in order.

    A failure is recorded in the reports, and not raised. `most_seconds` limits sudo's time too.
    """
    # Clear `known_in`, so that the advice for a changed host key names only the command `relogin`,
    # and no known_hosts files. That command also works for a server that no stack has recorded yet.
    login = replace(sudo_password.for_server(login), known_in=())
    seconds = sum(_SECONDS.get(request.mode, _WRITE_SECONDS) for request in requests)
    try:
        answer = calls.run_guest(
            login,
            json.dumps([*map(asdict, requests)]),
            min(seconds, most_seconds),
            may_wait=most_seconds == math.inf,
        )
    except CallError as error:
        may_have_run = error.has_started or error.is_lost
        return [
            DeliveryReport(each.client, error.reason, has_answered=False, is_cut_short=may_have_run)
            for each in requests
        ]
    return [from_json(DeliveryReport, report) for report in answer.document["reports"]]
