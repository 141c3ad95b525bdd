"""A secrets provider for the stacks of tests: two calls of Vault's transit engine, on loopback.

Pulumi derives the key of a passphrase anew in each process, with a million rounds of PBKDF2: more
than half of the engine's processor time. With this provider it encrypts the same secrets with the
same cipher, and asks for the key.
"""

import functools
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PROVIDER = "hashivault://tests"


class _Transit(BaseHTTPRequestHandler):
    """The ciphertext of a key is the key itself, in Base64."""

    def do_PUT(self) -> None:
        (key,) = json.loads(self.rfile.read(int(self.headers["Content-Length"]))).values()
        answer = json.dumps({"data": {"ciphertext": key, "plaintext": key}}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_: object, **__: object) -> None:
        pass


@functools.cache
def environment() -> dict[str, str]:
    """The variables that lead Pulumi to the server, which runs as long as this process."""
    server = ThreadingHTTPServer(("127.0.0.1", 0), _Transit)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}"
    return {"VAULT_SERVER_URL": url, "VAULT_SERVER_TOKEN": "unused"}
