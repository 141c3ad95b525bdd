"""The manual's recipe for an intermediate CA, and a company that answers its request."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path

from tests.support.instructions import documented

_NEW = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650"
_CA = "-addext keyUsage=critical,keyCertSign,cRLSign -addext basicConstraints=critical,CA:TRUE"
_ISSUER = "-CA issuing.crt -CAkey issuing.key"


class Company:
    """A company has a root and an issuing CA. Its administrator of etcd works in `home`."""

    def __init__(self, home: Path, path_length: int = 1) -> None:
        self.home, self.files = home, home / "etcd-ca"
        self.run(
            f"{_NEW} {_CA} -subj /CN=Root -keyout root.key -out root.crt\n"
            f"{_NEW} {_CA},pathlen:{path_length} -subj /CN=Issuing -CA root.crt -CAkey root.key"
            " -keyout issuing.key -out issuing.crt"
        )

    def run(self, script: str) -> str:
        """Return the output of commands that must succeed."""
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home)}
        argv = ["bash", "-ec", script]
        done = subprocess.run(
            argv, cwd=self.home, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def request(self) -> None:
        """Take step 1."""
        self.run(documented.company_ca("1. Create a key and a signing request"))

    def sign(self, days: int, subnet: str = "10.10.10") -> None:
        """Issue what step 2 asks for, and take step 3."""
        extensions = documented.company_ca("2. Ask for the certificate").replace(
            "10.10.10.", f"{subnet}."
        )
        (self.home / "extensions").write_text(extensions)
        self.run(
            f"openssl x509 -req -in etcd-ca/ca.csr {_ISSUER} -days {days} -extfile extensions"
            " -out etcd-ca/ca.crt\ncat issuing.crt root.crt > etcd-ca/company.crt"
        )
        assert self.run(documented.company_ca("3. Check the answer")).endswith(": OK\n")

    def colleague(self, name: str) -> dict[str, str]:
        """Issue a client certificate for another purpose. Return etcdctl's variables for it."""
        self.run(
            f"{_NEW} {_ISSUER} -subj /CN={name} -addext basicConstraints=CA:FALSE"
            " -addext extendedKeyUsage=clientAuth -keyout other.key -out other.crt"
        )
        return {"ETCDCTL_CERT": f"{self.home}/other.crt", "ETCDCTL_KEY": f"{self.home}/other.key"}

    def settings(self) -> dict[str, str]:
        """Return the values that step 4 sets."""
        found = re.findall(r"etcd:(\w+) < ~/(\S+)", documented.company_ca("4. Create the cluster"))
        return {name: (self.home / path).read_text() for name, path in found}
