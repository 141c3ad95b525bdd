"""A `cloud.py` for examples/machines that treats a machine that is gone as AWS and Hetzner do.

Its deletion fails, and a refresh drops it from the state. A file stands for the cloud's record.
"""

import os
import subprocess
import uuid
from pathlib import Path

from lab_cloud import _CREATE, _DELETE
from pulumi import dynamic


def run(script, server):
    variables = {"IP": server["ip"], "PUBLIC_KEY": server["public_key"]}
    subprocess.run(["sh", "-c", script], env=os.environ | variables, check=True)


class Provider(dynamic.ResourceProvider):
    def create(self, server):
        run(_CREATE, server)
        Path(server["ip"]).touch()
        return dynamic.CreateResult(uuid.uuid4().hex, server | {"private_ip": server["ip"]})

    def diff(self, _, old, new):
        changed = [key for key in ("ip", "image") if old[key] != new[key]]
        return dynamic.DiffResult(bool(changed), changed, delete_before_replace=True)

    def read(self, id_, server):
        if Path(server["ip"]).exists():
            return dynamic.ReadResult(id_, server)
        return dynamic.ReadResult("", {})

    def delete(self, _, server):
        if not Path(server["ip"]).exists():
            raise LookupError("server not found")
        run(_DELETE, server)
        Path(server["ip"]).unlink()


class Server(dynamic.Resource):
    def __init__(self, name, *, opts, **server):
        super().__init__(Provider(), name, server | {"private_ip": None}, opts)
