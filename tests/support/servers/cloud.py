"""Mocks of a cloud: an instance metadata service, and the check of session tokens before S3."""

from __future__ import annotations

import contextlib
import http.client
import json
import ssl
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from dev.s3_server import ACCESS_KEY, REGION, SECRET_KEY, S3Server
from etcd_component.shared.backups.stores.s3.signature import S3Credentials, sign_headers

TOKEN = "session/token+of-the-mock"
ROLES = "/latest/meta-data/iam/security-credentials/"
Reply = tuple[int, Mapping[str, str], bytes]
Answerer = Callable[[BaseHTTPRequestHandler, bytes], Reply]


@contextlib.contextmanager
def serving(
    answer: Answerer, address: str = "127.0.0.1", tls: ssl.SSLContext | None = None
) -> Iterator[str]:
    """The URL of a server that passes each request and its body to `answer`."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, headers, body = answer(self, sent)
            self.send_response_only(status)
            for name, value in {"Content-Length": str(len(body)), **headers}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(b"" if self.command == "HEAD" else body)

        do_PUT = do_POST = do_HEAD = do_DELETE = do_GET  # noqa: N815

    with ThreadingHTTPServer((address, 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"{'https' if tls else 'http'}://{address}:{server.server_port}"
        finally:
            server.shutdown()


@dataclass
class Role:
    """Only its newest session token is valid."""

    generation: int = 1
    lifetime: float = 3600
    """Seconds, as the credentials announce it."""
    missing_for: int = 0
    """For how many more requests the metadata service does not know it."""
    denied_for: int = 0
    """For how many more requests S3 does not know its policy."""
    issued: int = 0
    refused: list[str] = field(default_factory=list)
    """The methods of the requests that had an expired token."""
    expiry: tuple[int, str] = (400, "ExpiredToken")

    @property
    def token(self) -> str:
        return f"{TOKEN}-{self.generation}"

    def document(self, **more: object) -> bytes:
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.lifetime))
        keys = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY, "Expiration": end}
        return json.dumps({**keys, **more}).encode()

    @property
    def printed(self) -> str:
        """The output of a credential process."""
        return self.document(Version=1, SessionToken=self.token).decode()

    def metadata(self, request: BaseHTTPRequestHandler, _: bytes) -> Reply:
        """Answer as a metadata service that requires IMDSv2."""
        if (request.command, request.path) == ("PUT", "/latest/api/token"):
            has_lifetime = "X-aws-ec2-metadata-token-ttl-seconds" in request.headers
            return (200, {}, b"imds-session==") if has_lifetime else (400, {}, b"")
        if request.headers["X-aws-ec2-metadata-token"] != "imds-session==":
            return 401, {}, b""
        if self.missing_for:
            self.missing_for -= 1
        elif request.path == ROLES:
            return 200, {}, b"etcd-node"
        elif request.path == f"{ROLES}etcd-node":
            self.issued += 1
            return 200, {}, self.document(Code="Success", Token=self.token)
        return 404, {}, b""

    def in_front_of(self, server: S3Server) -> Answerer:
        """Check tokens, and leave all else to a server in plain HTTP."""

        def answer(request: BaseHTTPRequestHandler, body: bytes) -> Reply:
            is_signed = "x-amz-security-token" in request.headers["Authorization"]
            if request.headers["x-amz-security-token"] != self.token or not is_signed:
                self.refused.append(request.command)
                return _error(*self.expiry)
            if self.denied_for:
                self.denied_for -= 1
                return _error(403, "AccessDenied")
            with contextlib.closing(http.client.HTTPConnection(server.address, server.port)) as s3:
                s3.request(request.command, request.path, body, _signed_without_token(request))
                response = s3.getresponse()
                del response.headers["Transfer-Encoding"]
                return response.status, dict(response.headers), response.read()

        return answer


def _signed_without_token(request: BaseHTTPRequestHandler) -> dict[str, str]:
    """versitygw refuses a token beside a permanent key. test_policies.py has a real one."""
    dropped = {"authorization", "x-amz-security-token", "content-length", "connection", "via"}
    headers = {key: value for key, value in request.headers.items() if key.lower() not in dropped}
    path, _, query = request.path.partition("?")
    target, sha256 = (request.command, path, query), headers["x-amz-content-sha256"]
    return sign_headers(
        S3Credentials(ACCESS_KEY, SECRET_KEY), REGION, target, headers, sha256, time.time()
    )


def _error(status: int, code: str) -> Reply:
    return status, {}, f"<Error><Code>{code}</Code></Error>".encode()
