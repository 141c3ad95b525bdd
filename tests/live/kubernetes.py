"""The real kube-apiserver on loopback, with a client that writes objects and one that watches."""

import json
import secrets
import subprocess
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import requests

from dev.driver.stack import CHECKOUT
from dev.waiting import eventually
from etcd_component.agent.member.process.scratch_etcd import free_ports

RELEASE = "kubernetes-server=1.34.3"
OBJECTS = "/api/v1/namespaces/default/secrets"
SECONDS = 180
MOST_WRITES = 20_000


def program(name):
    prefix = subprocess.check_output([CHECKOUT / "dev/get-conda", RELEASE], text=True)
    return Path(prefix.strip(), "bin", name)


class ApiServer:
    """An API server that knows of etcd only what `etcd-cluster client` has written into `files`."""

    def __init__(self, home):
        self.home, self.files, self.log = home, home / "files", home / "apiserver.log"
        (self._port,), self._token, self._process = free_ports(1), secrets.token_hex(), None
        (home / "tokens").write_text(f"{self._token},test,test,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", home / "accounts.key"], check=True)

    def restart(self):
        self.stop()
        argv = [
            program("kube-apiserver"),
            *(self.files / "kube-apiserver.args").read_text().splitlines(),
            "--etcd-compaction-interval=20s",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            f"--secure-port={self._port}",
            f"--cert-dir={self.home}",
            "--token-auth-file=tokens",
            "--service-account-issuer=https://localhost",
            "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
            "--service-cluster-ip-range=192.0.2.0/24",
        ]
        with self.log.open("a") as log:
            self._process = subprocess.Popen(argv, cwd=self.home, env={}, stdout=log, stderr=log)
        self.eventually("readiness", lambda: self.request("GET", "/readyz").ok)

    def stop(self):
        if self._process:
            self._process.kill()
            self._process.wait()

    def request(self, method, path, **options):
        session = requests.Session()
        session.trust_env = False
        return session.request(
            method,
            f"https://127.0.0.1:{self._port}{path}",
            headers={"Authorization": f"Bearer {self._token}"},
            verify=str(self.home / "apiserver.crt"),
            timeout=30,
            **options,
        )

    def create(self, name):
        return self.request("POST", OBJECTS, json={"metadata": {"name": name}}).ok

    def listing(self):
        """Return the first list that is served, because a request may fail during an election."""
        # A response with the status of an error is false.
        return self.eventually("list", lambda: self.request("GET", OBJECTS)).json()

    def names(self):
        return {item["metadata"]["name"] for item in self.listing()["items"]}

    def eventually(self, what, observe):
        """Call `dev.waiting.eventually` with the server's log. Fail at once if the server ends."""

        def log():
            return self.log.read_text()[-4000:]

        def while_running():
            assert self._process.poll() is None, f"the server ended before: {what}\n{log()}"
            return observe()

        return eventually(what, while_running, SECONDS, tolerate=(OSError,), pause=0.3, details=log)

    @contextmanager
    def in_use(self, label):
        """Write all the time. Each acknowledged object must be stored, and be watched once."""
        traffic = _Traffic(self, label)
        threads = [threading.Thread(target=each) for each in (traffic.write, traffic.watch)]
        for thread in threads:
            thread.start()
        try:
            self.eventually(f"write before {label}", lambda: traffic.written)
            yield traffic
            count = len(traffic.written)
            self.eventually(f"write after {label}", lambda: len(traffic.written) > count + 3)
            written = {*traffic.written}
            self.eventually("event", lambda: traffic.errors or written <= {*traffic.seen})
        finally:
            traffic.ended.set()
            for thread in threads:
                thread.join()
        assert traffic.errors == []
        assert len(traffic.seen) == len({*traffic.seen})
        assert {*traffic.written} <= self.names()
        print(f"{label}: {len(traffic.written)} of {traffic.attempts} writes were acknowledged")


class _Traffic:
    def __init__(self, server, label):
        self._server, self._label = server, label
        self._version = server.listing()["metadata"]["resourceVersion"]
        self.written, self.seen, self.errors, self.attempts = [], [], [], 0
        self.spans, self.pause = [], 0.2
        self.ended = threading.Event()

    def write(self):
        while self.attempts < MOST_WRITES and not self.ended.wait(self.pause):
            self.attempts += 1
            begun = time.time()
            with suppress(OSError):
                if self._server.create(name := f"{self._label}-{self.attempts}"):
                    self.written.append(name)
                    self.spans.append((begun, time.time()))

    def watch(self):
        """Watch, resuming at the last event. Never list again, which would hide a lost one."""
        while not (self.errors or self.ended.wait(0.1)):
            query = {"watch": 1, "resourceVersion": self._version, "timeoutSeconds": 3}
            with suppress(OSError):
                answer = self._server.request("GET", OBJECTS, params=query, stream=True)
                for event in map(json.loads, answer.iter_lines() if answer.ok else ()):
                    if event["type"] != "ADDED":
                        self.errors.append(event)
                        return
                    self.seen.append(event["object"]["metadata"]["name"])
                    self._version = event["object"]["metadata"]["resourceVersion"]
