"""The cluster that tests create with a release, and the recording of what its program stores."""

import json
import os
import re

from dev.clients.etcdctl import served_certificate
from dev.driver.stack import CHECKOUT, COMMITTED_SUBNET
from dev.nodes.inspection import FIRST, processes, shell

CLIENTS = {
    "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
    "pg-old": {"kind": "patroni", "prefix": "/pg/old/"},
}
SETTINGS = {"etcd_backup": True, "etcd_clients": CLIENTS, "etcd_rm_pkg": True}
CREDENTIALS = ("ca_cert", "client_cert", "client_key", "root_password", "clients", "user_passwords")

_NODE_FILES = (
    "find /etc/etcd /etc/systemd/system/etcd* /var/lib/etcd-node /var/backups/etcd /data/etcd"
    " -type f ! -path '*/pki*' ! -path '*/member/*' ! -name '*.db'"
)
_MONITOR_FILES = "find /etc/etcd-monitor -maxdepth 1 -type f -size -2 ! -name '*password*'"


def record(stack, release, monitor=None):
    """With ETCD_RECORD=1, save the state and the first node's files, without their secrets.

    `monitor` is the number of the monitor's node; of its program only the first lines are saved.
    """
    if os.environ.get("ETCD_RECORD") != "1":
        return
    lab = stack.project.lab
    deployment = json.loads(stack.pulumi("stack", "export", keep=False).text)["deployment"]
    for resource in deployment["resources"]:
        for key in ("sourcePosition", "stackTrace", "propertyDependencies", "created", "modified"):
            resource.pop(key, None)
    paths = sorted(shell(lab, FIRST, _NODE_FILES, check=False).splitlines())
    documents = {
        "state.json": {"version": 3, "deployment": {"resources": deployment["resources"]}},
        "node.json": {path: lab.exec(FIRST, "cat", path).stdout for path in paths},
        "inventory.json": stack.config["inventory"],
    }
    if monitor:
        paths = [
            *sorted(shell(lab, monitor, _MONITOR_FILES).split()),
            "/usr/local/sbin/etcd-monitor",
        ]
        documents["monitor.json"] = {
            path: lab.exec(monitor, "head", "-2", path).stdout for path in paths
        }
    directory = CHECKOUT / "tests" / "released" / release
    directory.mkdir(parents=True, exist_ok=True)
    for name, document in documents.items():
        text = re.sub(r'("ciphertext": ")[^"]*', r"\1omitted", json.dumps(document, indent=1))
        text = re.sub(r'(\\"password\\": \\")[^\\]*', r"\1omitted", text)
        # Whole programs and dashboards.
        text = re.sub(r'(?m)^( *(?:"\w+": )?").{8000,}"', r'\1omitted"', text)
        text = text.replace(f"{lab.naming.subnet}.", COMMITTED_SUBNET)
        (directory / name).write_text(text.replace(stack.name, "test") + "\n")


def identity(nodes, stack):
    """What an upgrade must leave as it is, in a cluster of three."""
    certificates = [served_certificate(nodes.address(position)) for position in range(3)]
    return processes(nodes, 3), certificates, [stack.output(name) for name in CREDENTIALS]
