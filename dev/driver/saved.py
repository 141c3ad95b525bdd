"""Clusters that are created once, and put back on the nodes for each test that starts from them."""

import subprocess
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from dev.lab import Lab
from dev.nodes.cleaning import remove_etcd
from dev.nodes.inspection import shell

_PATHS = """data etc/etcd opt/etcd var/lib/etcd-node var/backups/etcd usr/local/*bin/etcd* \
etc/systemd/system/etcd* etc/systemd/system/*/etcd* root/.etcd-node home/*/.etcd-node"""
READ_ACCOUNT = "grep ^etcd: /etc/passwd /etc/shadow /etc/group /etc/gshadow"
ADD_ACCOUNT = 'while IFS= read -r line; do printf "%s\\n" "${line#*:}" >>"${line%%:*}"; done'
_ACTIVE = "systemctl list-units --plain --no-legend --state=active 'etcd*' | cut -d' ' -f1"
_FINISH_BACKUP = """
! systemctl stop etcd_backup.timer 2>/dev/null || systemctl start etcd_backup.service
"""
"""No backup may run while files are saved. Starting its service waits for one that does."""
_RENEW_BACKUP = "touch --no-create etc/etcd/etcd/backup.json"
"""The time of this file says when each member takes its first backup."""


class SavedNode:
    """The files, the account and the running units that `pulumi up` has left on a node."""

    def __init__(self, lab: Lab, number: int, directory: Path) -> None:
        self._lab, self._number = lab, number
        self._archive = directory / f"{number}.tar"
        self._units = shell(lab, number, _ACTIVE).split()
        self._accounts = shell(lab, number, READ_ACCOUNT)
        shell(lab, number, _FINISH_BACKUP)

    def save(self) -> None:
        """Its member must not run meanwhile."""
        with self._archive.open("wb") as archive:
            self._run(f"tar --create --sparse $(ls -d {_PATHS} 2>/dev/null)", stdout=archive)

    def put_back(self) -> None:
        """Returns when the member is ready, so all nodes must do this at the same time."""
        shell(self._lab, self._number, ADD_ACCOUNT, stdin=f"{self._accounts}\n")
        with self._archive.open("rb") as archive:
            self._run(f"tar --extract; {_RENEW_BACKUP}", stdin=archive)
        self._run(f"systemctl daemon-reload; timeout 120 systemctl start {' '.join(self._units)}")

    def _run(self, script: str, **streams: Any) -> None:
        command = self._lab.exec_command(self._number, ["sh", "-ec", f"cd /; {script}"])
        subprocess.run(command, check=True, **streams)


class SavedCluster:
    """The state and the nodes of a stack, as a power failure would leave them."""

    def __init__(self, lab: Lab, addresses: Iterable[str], state_file: Path) -> None:
        """Save the cluster of the stack with this state, and remove it from its nodes."""
        numbers = [lab.naming.number(address) for address in addresses]
        self._name, self._state = state_file.stem, state_file.read_text()
        directory = lab.home / "saved" / self._name
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._nodes = [SavedNode(lab, number, directory) for number in numbers]
        for number in numbers:
            shell(lab, number, "systemctl kill --signal=STOP etcd")
        for node in self._nodes:
            node.save()
        for number in numbers:
            remove_etcd(lab, number)

    def put_back(self, state_file: Path) -> None:
        """Start the cluster on clean nodes, as that of a stack with the same configuration."""
        name = state_file.stem
        state = self._state.replace(f"urn:pulumi:{self._name}::", f"urn:pulumi:{name}::")
        for before in ("/", "::etcd-"):
            state = state.replace(f'{before}{self._name}"', f'{before}{name}"')
        state_file.write_text(state)
        with ThreadPoolExecutor(len(self._nodes)) as pool:
            list(pool.map(SavedNode.put_back, self._nodes))
