"""A client for the monitor's own servers. The password is never on a command line."""

from __future__ import annotations

import base64
import contextlib
import http.client
import ssl
from urllib.parse import urlsplit

from etcd_component.shared.io import files
from etcd_component.shared.machine.monitor_paths import CONFIGURATION, HTTP_USER

_CA = CONFIGURATION / "tls/ca.crt"
_PASSWORD = CONFIGURATION / "login/password"
_SECONDS = 10


class NoAnswer(Exception):
    """A server did not answer, or answered with an error."""


def get(url: str) -> str:
    """Return the response text of a GET, sent without a proxy. Raises NoAnswer."""
    parts = urlsplit(url)
    host, port = parts.hostname or "", parts.port
    try:
        if parts.scheme == "https":
            connection: http.client.HTTPConnection = http.client.HTTPSConnection(
                host, port, timeout=_SECONDS, context=_context()
            )
            login = _login()
        else:
            # Send no password over plain HTTP: the server is not authenticated, and nothing there
            # needs it.
            connection = http.client.HTTPConnection(host, port, timeout=_SECONDS)
            login = {}
        with contextlib.closing(connection):
            connection.request("GET", parts.path, headers=login)
            answer = connection.getresponse()
            text = answer.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        raise NoAnswer(f"{url}: {error}") from None
    if answer.status != http.client.OK:
        raise NoAnswer(f"{url} answers with status {answer.status}")
    return text


def _context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if files.has_content(_CA):
        context.load_verify_locations(cafile=str(_CA))
    else:
        context.load_default_certs()
    return context


def _login() -> dict[str, str]:
    if not files.has_content(_PASSWORD):
        return {}
    login = f"{HTTP_USER}:{files.read_text(_PASSWORD).strip()}"
    return {"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}"}
