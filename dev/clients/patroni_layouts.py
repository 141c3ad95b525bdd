"""The places where installers put Patroni's configuration and its certificate for etcd."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Layout:
    """The files of one kind of installation."""

    argument: str
    """The path in Patroni's unit: a directory, a file or a link."""
    file: str
    """The file with the installer's settings."""
    owner: str = "postgres"
    mode: str = "640"
    certificates: str = "/etc/patroni/etcd"
    stem: str = "client"
    """The name of the certificate and of its key, without a suffix."""
    log: str = ""
    """The directory of Patroni's log, unless that goes to the journal."""

    @property
    def is_directory(self) -> bool:
        """Whether Patroni merges several files."""
        return self.file.startswith(f"{self.argument}/")


DIRECTORY = Layout("/etc/patroni", "/etc/patroni/patroni.yml")
DEBIAN = Layout("/etc/patroni/config.yml", "/etc/patroni/config.yml", owner="root", mode="644")
PIGSTY = Layout(
    "/etc/patroni/patroni.yml",
    "/pg/conf/pg-main-1.yml",
    certificates="/pg/cert",
    stem="server",
    log="/pg/log/patroni",
)
AUTOBASE = Layout(
    "/etc/patroni/patroni.yml",
    "/etc/patroni/patroni.yml",
    certificates="/etc/patroni/tls/etcd",
    stem="server",
    log="/var/log/patroni",
)
LAYOUTS = {"Debian": DEBIAN, "Pigsty": PIGSTY, "Autobase": AUTOBASE, "directory": DIRECTORY}
