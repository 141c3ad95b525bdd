"""Damage to machines between two updates."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from dev.lab import Lab
from dev.lab.naming import FIRST_NUMBER

_DATA = "/data/etcd"
_START = "systemctl start --no-block etcd"
_SCRIPTS = {
    "emptied": f"systemctl stop etcd; rm -rf {_DATA}/member; {_START}",
    "halved": f"systemctl stop etcd; rm -rf {_DATA}/member/snap/db; {_START}",
    # As a virtual machine that is set back to a snapshot.
    "rolled back": f"""systemctl stop etcd
cp -a {_DATA}/member /root/older
systemctl start etcd
sleep 5
systemctl stop etcd
rm -rf {_DATA}/member
mv /root/older {_DATA}/member
{_START}""",
    "edited settings": "sed -i 's/^snapshot-count: .*/snapshot-count: 5000/'"
    " /etc/etcd/etcd/etcd.yaml && systemctl restart etcd",
    "edited unit": "sed -i 's/^RestartSec=.*/RestartSec=9s/' /etc/systemd/system/etcd.service"
    " && systemctl daemon-reload",
    "disabled unit": "systemctl disable -q --now etcd",
    "deleted agent": "rm /usr/local/sbin/etcd-node",
}


REPORTED = ("wiped", "emptied", "edited settings", "edited unit", "disabled unit", "deleted agent")
"""Kinds that `status` must report before they are repaired."""
HARMLESS = ("edited unit", "deleted agent")
"""Kinds that leave etcd running, and so excuse no change of PostgreSQL's primary."""


def number_of(node: int) -> int:
    """The lab's number of the machine at this position."""
    return FIRST_NUMBER + node


def inflict(lab: Lab, kind: str, node: int) -> None:
    """Damage a machine; `kind` is a key of `KINDS`."""
    KINDS[kind](lab, number_of(node))


def renew(lab: Lab, node: int) -> None:
    """Replace a machine by a new one with the same address."""
    number = number_of(node)
    lab.kill(number)
    lab.wipe(number)
    lab.start(number)


def _script(name: str) -> Callable[[Lab, int], None]:
    def run(lab: Lab, number: int) -> None:
        lab.exec(number, "sh", "-c", _SCRIPTS[name])

    return run


KINDS: Mapping[str, Callable[[Lab, int], None]] = {
    "off": lambda lab, number: lab.kill(number),
    "wiped": lambda lab, number: renew(lab, number - FIRST_NUMBER),
    **{name: _script(name) for name in _SCRIPTS},
}
