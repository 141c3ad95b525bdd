"""Real etcd releases that serve a data directory on the loopback address."""

import contextlib
import json
import subprocess
import urllib.request

import pytest

from dev.lab import releases
from dev.waiting import eventually
from tests.support.servers.ports import free_port

LOGIN = {"name": "root", "password": "secret"}


@pytest.fixture(scope="module", params=releases.VERSIONS)
def programs(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("etcd")
    archive = releases.ensure(request.param, print) / releases.archive_name(request.param)
    subprocess.run(["tar", "-xf", archive, "--strip-components=1", "-C", directory], check=True)
    return directory


@contextlib.contextmanager
def serving(programs, data, *flags):
    """A function that calls an etcd on the loopback interface."""
    url = f"http://127.0.0.1:{free_port()}"
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def call(method, body, token=""):
        headers = {"Authorization": token} if token else {}
        request = urllib.request.Request(f"{url}/v3/{method}", json.dumps(body).encode(), headers)
        try:
            answer = opener.open(request, timeout=30)
        except urllib.error.HTTPError as error:
            answer = error
        with answer:
            return json.load(answer)

    call.url = url
    command = [
        *(programs / "etcd", "--data-dir", data, "--unsafe-no-fsync", "--log-level", "error"),
        *("--listen-client-urls", url, "--advertise-client-urls", url),
        *("--listen-peer-urls", "http://127.0.0.1:0", *flags),
    ]
    # With this variable etcd checks that its WAL and its database agree.
    with subprocess.Popen(command, env={"ETCD_VERIFY": "all"}) as process:

        def status():
            assert process.poll() is None
            return call("maintenance/status", {})

        try:
            eventually("etcd answers", status, tolerate=(OSError,), pause=0.05)
            yield call
        finally:
            process.terminate()
