"""Open watches of the key /tool/a, and proof of which of them still deliver."""

import base64
import contextlib
import json
import subprocess
import threading

from dev.waiting import eventually
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError
from tests.live.cert_logins import encoded
from tests.support.running.waiting import NEVER

KEY = "/tool/a"


@contextlib.contextmanager
def watching(client, file, member=0):
    """Watch by gRPC. etcdctl resumes the watch whenever its connection ends."""
    with file.open("w") as output:
        # Another member may not know a new token yet, and etcdctl does not repeat a watch.
        environment = {**client.environment, "ETCDCTL_ENDPOINTS": client.endpoints[member]}
        argv = [client.program, "watch", KEY]
        watch = subprocess.Popen(argv, env=environment, stdout=output, stderr=output)
    try:
        yield file
    finally:
        watch.kill()
        watch.wait()


def watch_gateway(client, file, member=0):
    """Watch through the HTTP gateway, as Patroni does; return the file and the thread.

    When the connection ends, the watch is resumed with its old token until etcd refuses that.
    """
    connection = Connection(client.endpoints[member], client.context())
    user, password = (client.environment[f"ETCDCTL_{each}"] for each in ("USER", "PASSWORD"))
    token = connection.log_in({"name": user, "password": password})
    request = {"create_request": {"key": encoded(KEY)}}

    def follow():
        is_accepted = True
        while is_accepted:
            is_accepted = False
            with contextlib.suppress(ApiError), file.open("a") as output:
                for answer in connection.stream("watch", request, token, NEVER):
                    if answer.get("canceled"):
                        print(json.dumps(answer), file=output)
                        return
                    is_accepted = True
                    for event in answer.get("events", ()):
                        print(base64.b64decode(event["kv"]["value"]), file=output, flush=True)

    file.touch()
    thread = threading.Thread(target=follow, daemon=True)
    thread.start()
    return file, thread


def deliver(root, value, files):
    """Write a value until all these watches have printed it."""

    def is_delivered():
        root("put", KEY, value)
        return all(value in file.read_text() for file in files)

    def printed():
        return str({file.name: file.read_text()[-300:] for file in files})

    eventually(f"each watch prints {value}", is_delivered, 120, pause=0.2, details=printed)


def assert_ends(thread):
    """The gateway's watch ends, and cannot be resumed."""
    eventually("the end of the watch", lambda: not thread.is_alive())
