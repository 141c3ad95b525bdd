"""The real engine's errors tell an expired token of the bucket from a missing stack."""

import os
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from tests.scripts.conftest import ROOT


class ExpiredToken(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(400)
        self.end_headers()
        self.wfile.write(b"<Error><Code>ExpiredToken</Code></Error>")

    def log_message(self, *_):
        pass


@pytest.fixture
def bucket():
    with HTTPServer(("127.0.0.1", 0), ExpiredToken) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        endpoint = f"http://127.0.0.1:{server.server_port}"
        yield f"s3://state?region=test&use_path_style=true&endpoint={endpoint}"
        server.shutdown()


def status(directory, backend, *stack):
    (directory / "Pulumi.yaml").write_text("name: etcd\nruntime: python\n")
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(directory),
        "PYTHONPATH": str(ROOT),
        "PULUMI_BACKEND_URL": backend,
        "PULUMI_SKIP_UPDATE_CHECK": "true",
        "AWS_ACCESS_KEY_ID": "expired",
        "AWS_SECRET_ACCESS_KEY": "expired",
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    command = [sys.executable, "-m", "etcd_component", "status", *stack]
    done = subprocess.run(
        command, cwd=directory, env=environment, capture_output=True, text=True, check=False
    )
    return " ".join(done.stderr.split())


@pytest.mark.parametrize(
    ("stack", "missing"), [((), "Name a stack"), (("prod",), "no stack named")]
)
def test_only_an_unreadable_state_leads_to_the_nodes(tmp_path, bucket, stack, missing):
    said = status(tmp_path, bucket, *stack)
    assert said.startswith("status: cannot read the state: ")
    assert "ExpiredToken" in said
    assert "`etcd-node status`" in said

    said = status(tmp_path, f"file://{tmp_path}", *stack)
    assert missing in said
    assert "etcd-node" not in said
