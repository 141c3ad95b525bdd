"""One SSH login on a server of clients, which runs the guest there."""

import json
from collections.abc import Sequence
from dataclasses import asdict, replace

from etcd_component.model.decoding import from_json
from etcd_component.model.login import Login
from etcd_component.remote_agent import command_line
from etcd_component.shared.protocol.delivery import (
    LOOK,
    NOT_ROOT_STATUS,
    RELOAD,
    RELOAD_SECONDS,
    DeliveryReport,
    DeliveryRequest,
)
from etcd_component.shared.values.json_object import json_object
from etcd_component.ssh import client, route, sudo_password, sudoers
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.failures import failure
from etcd_component.status.collect.nodes import failure_reason

_SECONDS = {LOOK: 25, RELOAD: 60 + 2 * RELOAD_SECONDS}
_WRITE_SECONDS = 60


def visit(login: Login, requests: Sequence[DeliveryRequest]) -> list[DeliveryReport]:
    """Return a report for each request, in order. A failure is in the reports, and not raised."""
    # `relogin` also replaces the host key of a new server, so no advice needs its known_hosts.
    login = replace(sudo_password.on_server(login), known_in=())
    line, program = command_line.guest(sudo=login.sudo)
    stdin = program + json.dumps([asdict(request) for request in requests]).encode()
    seconds = sum(_SECONDS.get(request.mode, _WRITE_SECONDS) for request in requests)
    try:
        status, printed, complaint = client.run_once(login, line, stdin, seconds)
    except InspectionError as error:
        reason = error.args[0]
    except OSError as error:
        reason = failure(f"`ssh` cannot be started here: {error.strerror}")
    else:
        for text in printed.splitlines():
            if reports := json_object(text).get("reports"):
                return [from_json(DeliveryReport, report) for report in reports]
        # Only the first line is quoted. A forced command may echo its input, which has secrets.
        reason = failure_reason(login, status, complaint, printed.partition("\n")[0])
        if status == NOT_ROOT_STATUS:
            reason = sudoers.not_root(route.effective(login))
    return [DeliveryReport(request.client, reason, has_answered=False) for request in requests]
