"""The entry point of the guest, the program that manages clients' files on their servers.

It reads requests from standard input, and prints a report for each as JSON.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from collections.abc import Sequence
from dataclasses import asdict, replace

from etcd_component.guest.delivery import Visit
from etcd_component.guest.patroni import stored_logins
from etcd_component.guest.system import network
from etcd_component.shared.io import crashes
from etcd_component.shared.io.output import Refusal, print_json
from etcd_component.shared.protocol.delivery import (
    NOT_ROOT_STATUS,
    DeliveryReport,
    DeliveryRequest,
    StoredLogin,
)

_LONGEST_SECONDS = 600
"""The guest's time limit, so that a guest that hangs, as on a dead mount, releases its lock."""


def main() -> None:
    """Serve all requests."""
    records = json.loads(sys.stdin.buffer.read())
    if os.getuid():
        sys.exit(NOT_ROOT_STATUS)
    os.umask(0o022)
    os.chdir("/")
    os.environ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin"
    signal.alarm(_LONGEST_SECONDS)
    # The guest later acts as another user, who may be unable to read Python's library. So load the
    # codec for host names now.
    "host".encode("idna")
    requests = [DeliveryRequest(**record) for record in records]
    print_json({"reports": [*map(asdict, serve(requests))]})


def serve(requests: Sequence[DeliveryRequest]) -> list[DeliveryReport]:
    """Handle the requests, and return a report for each, in order.

    A failure is recorded in that request's report, and does not affect the other requests.
    """
    names = {request.client for request in requests}
    return [
        _serve_one(request, names - {request.client, *request.former_names}) for request in requests
    ]


def _serve_one(request: DeliveryRequest, siblings: set[str]) -> DeliveryReport:
    logins: tuple[StoredLogin, ...] = ()
    own_hosts = tuple(filter(network.is_own, request.unmatched_hosts))
    visit = None
    try:
        logins = tuple(stored_logins.probe_all(request))
        visit = Visit(request, siblings)
        return replace(visit.run(), stored_logins=logins, own_hosts=own_hosts)
    except Refusal as refusal:
        problem = str(refusal)
    except OSError as error:
        problem = f"{error.filename or 'a file'} cannot be used ({error.strerror})"
        problem += ". Fix: correct that there, and update again"
    except Exception as error:  # noqa: BLE001 - its text may quote a password
        problem = crashes.describe(error)
    return DeliveryReport(
        request.client, problem, stored_logins=logins, own_hosts=own_hosts, is_cut_short=bool(visit)
    )
