"""A local web server that adds vmui to a VictoriaMetrics built without it, such as Debian's."""

import functools
import shutil
import ssl
import sys
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import HTTPSHandler, OpenerDirector, ProxyHandler, Request, build_opener

from etcd_component.cli.commands.dashboards.vmui_style import REPLACEMENTS

_FILES = "/vmui/"
_PROXIED = "/vmui/custom-dashboards"
_REQUEST_HEADERS = ("Authorization", "Content-Type")
_RESPONSE_HEADERS = ("Content-Type", "Location", "WWW-Authenticate")


class _Handler(SimpleHTTPRequestHandler):
    """Serves vmui's files, and forwards all other requests to VictoriaMetrics."""

    server: "VmuiServer"

    def do_GET(self) -> None:
        """Serve a file of vmui, or forward the request to VictoriaMetrics."""
        name = self.path.partition("?")[0].removeprefix(_FILES) or "index.html"
        if self.path in ("/", "/vmui"):
            self.send_response(302)
            self.send_header("Location", f"{_FILES}#/dashboards")
            self.end_headers()
        elif name in REPLACEMENTS:
            text = (Path(self.directory) / name).read_text(encoding="utf-8")
            for old, new in REPLACEMENTS[name].items():
                text = text.replace(old, new)
            self.send_response(200)
            self.send_header("Content-Type", f"{self.guess_type(name)}; charset=utf-8")
            self.end_headers()
            self.wfile.write(text.encode())
        elif self.path.startswith(_FILES) and not self.path.startswith(_PROXIED):
            self.path = self.path.removeprefix(_FILES.rstrip("/"))
            super().do_GET()
        else:
            self._forward(None)

    def do_POST(self) -> None:
        """Forward the request to VictoriaMetrics."""
        self._forward(self.rfile.read(int(self.headers.get("Content-Length", 0))))

    def _forward(self, body: bytes | None) -> None:
        headers = {name: self.headers[name] for name in _REQUEST_HEADERS if name in self.headers}
        request = Request(self.server.url + self.path, body, headers)  # noqa: S310 - http or https
        try:
            response: Any = self.server.opener.open(request)
        except HTTPError as error:
            response = error
        except OSError as error:
            self.send_error(502, f"the monitor does not answer: {getattr(error, 'reason', error)}")
            return
        with response:
            self.send_response(response.status)
            for name in _RESPONSE_HEADERS:
                if name in response.headers:
                    self.send_header(name, response.headers[name])
            self.end_headers()
            shutil.copyfileobj(response, self.wfile)

    def log_message(self, *_: object) -> None:
        """Log no requests."""


class VmuiServer(ThreadingHTTPServer):
    """A server on the loopback address. It listens at once, and answers in `serve_forever`."""

    def __init__(self, files: str, url: str, ca: str, port: int) -> None:
        """Listen on the port; 0 picks a free one. Raises OSError if the port is unusable.

        `files` is the directory of vmui's files, and `url` is the URL of VictoriaMetrics.
        """
        self.url, self.opener = url, direct_opener(ca)
        super().__init__(("127.0.0.1", port), functools.partial(_Handler, directory=files))

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore connection errors, which occur when a browser leaves a loading page."""
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)


def direct_opener(ca: str) -> OpenerDirector:
    """Return an opener that bypasses the environment's proxy, which cannot reach the monitor.

    `ca` is the PEM of the monitor's CA; empty if the monitor does not use HTTPS.
    """
    context = ssl.create_default_context(cadata=ca or None)
    return build_opener(ProxyHandler({}), HTTPSHandler(context=context))
