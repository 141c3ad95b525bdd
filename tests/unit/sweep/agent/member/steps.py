"""The steps of an update for etcd-1, as commands of the sweep."""

import base64
from functools import cache

from dev.authority import Authority
from etcd_component.agent.member.installation import software
from etcd_component.shared.io import files
from tests.unit.agent.fake_cluster import PEERS, QUOTA, VERSION
from tests.unit.agent.fake_etcd import ROOT
from tests.unit.agent.fake_system import OUR_UNIT
from tests.unit.agent.install.archives import entry, pack
from tests.unit.agent.installed import as_input

CA = Authority()
NEXT_MINOR = "3.7.3"


@cache
def certificates(_generation):
    certificate, key = CA.issue_client()
    crl = base64.b64encode(CA.crl(1)).decode() + "\n"
    return {"ca_crt": CA.bundle, "server_crt": certificate, "server_key": key, "revoked_crl": crl}


class Steps:
    """The attributes are what the inventory declares."""

    def __init__(self, node):
        self.node = node
        self.owner, self.name, self.version = "ours", "etcd-1", VERSION
        self.address, self.client_port, self.peer_port = "10.0.0.1", 2379, 2380
        self.settings = self.unit = ""
        """Further lines of these files."""

    def __call__(self, line, stdin=ROOT):
        return self.node.command(f"{line} --owner {self.owner} --name {self.name}", stdin)

    def claim(self, more=""):
        ports = f"--client-port {self.client_port} --peer-port {self.peer_port}"
        return self(f"claim --address {self.address} {ports} --data {self.node.etcd.data} {more}")

    def binary(self, method="upload"):
        line = f"binary --method {method} --version {self.version} --peers {PEERS}"
        if method == "upload":
            output = f"etcd Version: {self.version}\n".encode()
            programs = (entry(name, output) for name in software.PROGRAMS)
            archive = pack(self.node.system.home / "upload", *programs)
            line += f" --archive upload --sha256-amd64 {files.sha256_of(archive)}"
        return self(line)

    def tls(self, generation=1):
        return self(f"tls --peers {PEERS}", as_input(certificates(generation)))

    def config(self):
        own = self.node.paths
        settings = (
            f"name: {self.name}\ndata-dir: {self.node.etcd.data}\n"
            f"initial-advertise-peer-urls: https://{self.address}:{self.peer_port}\n"
            f"advertise-client-urls: https://{self.address}:{self.client_port}\n"
            "peer-transport-security:\n  allowed-hostname:\n  - etcd\n"
            f"quota-backend-bytes: {QUOTA}\n{self.settings}"
        )
        unit = f"{OUR_UNIT}[Service]\nExecStart={own.current}/bin/etcd\n{self.unit}"
        parts = as_input({"etcd.yaml": settings, own.unit: unit})
        return self(f"config --version {self.version} --peers {PEERS}", parts)

    def join(self, more=""):
        return self(f"join --version {self.version} --peers {PEERS} {more}")

    def rollout(self, more=""):
        return self(f"rollout --version {self.version} --peers {PEERS} {more}")

    def install(self):
        """Run the steps between the claim and the join."""
        for step in (self.binary, self.tls, self.config):
            step().run()
