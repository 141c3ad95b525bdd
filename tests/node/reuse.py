"""Clean nodes for a test, or what the last test has left on them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import pytest

from dev.lab import Lab
from dev.lab.naming import FIRST_NUMBER
from tests import foreign
from tests.node.members import Done, Members, in_parallel

NODES = 5

# Removes by force what etcd-node and earlier tests may have left, as no test may need `uninstall`.
_CLEAN = rf"""
ip -6 addr flush dev eth0 scope global 2>/dev/null
sed -i '/etcd-node test/d' /etc/hosts
units=$(systemctl list-units --all --plain --no-legend 'etcd*' 'foreign*' | cut -d' ' -f1)
files=$(ls -d /etc/systemd/system/etcd* /etc/systemd/system/*.wants/etcd* 2>/dev/null)
if [ -n "$units" ]; then
  systemctl kill --kill-who=all -s KILL $units 2>/dev/null; systemctl stop $units 2>/dev/null
fi
for socket in $(ss -Hltnp 'sport >= :2379 and sport <= :2480' | grep -o 'pid=[0-9]*'); do
  [ "$socket" = pid=1 ] || kill -9 "${{socket#pid=}}"
done
# Do not unmount the target of a symlink.
for path in /data/etcd/more /data/etcd /data; do
  [ -L "$path" ] || [ ! -e "$path" ] || umount "$path" 2>/dev/null
done
rm -rf $files /etc/etcd /data /srv/other /opt/etcd/clusters /opt/etcd/versions/preinstalled \
  /opt/etcd/versions/package /run/etcd-node /usr/local/bin/etcd* /usr/local/sbin/etcd* \
  /var/tmp/etcd-* /var/lib/etcd-node
{foreign.CLEAN}
find /opt/etcd/versions -maxdepth 1 -type l -delete 2>/dev/null
if [ -n "$units$files" ]; then
  systemctl daemon-reload; systemctl reset-failed 'etcd*' 'foreign*' 2>/dev/null
fi
journalctl --rotate --vacuum-time=1s -q 2>/dev/null
true
"""

_used = set(range(FIRST_NUMBER, FIRST_NUMBER + NODES))
"""The nodes on which a command ran since they were cleaned. At first, that is unknown."""


_reusable: dict[object, Members] = {}
"""What the last test got from `reused`; empty if it took clean nodes."""


class WatchedLab(Lab):
    """Notes which nodes are used, so that only these are cleaned."""

    def exec(self, which: int | str, *command: str, **options: Any) -> Done:
        _used.add(self.naming.number(which))
        return super().exec(which, *command, **options)

    def exec_command(self, which: int | str, command: Sequence[str]) -> list[str]:
        _used.add(self.naming.number(which))
        return super().exec_command(which, command)


def _connect_all(lab: Lab) -> set[int]:
    """Start and connect all nodes; return their numbers."""
    result = lab.nodes()
    if not all(node.running for node in result):
        lab.up(NODES)
    for node in result:
        if node.cut_from or node.delay_ms:
            lab.heal(node.number)
    return {node.number for node in result}


def clean_all(lab: Lab) -> None:
    """Have all nodes running and connected, with nothing of etcd but its installed releases."""
    _reusable.clear()
    in_parallel(lambda number: lab.exec(number, "sh", "-c", _CLEAN), _used & _connect_all(lab))
    _used.clear()


def reused(
    request: pytest.FixtureRequest,
    make: Callable[[], Members],
    is_intact: Callable[[Members], bool] = lambda _: True,
) -> Members:
    """For a fixture: what it gave to the last test, or else what `make` builds on clean nodes.

    Nothing is reused after a failure, or in another file: files run in any order.
    """
    key = (request.path, request.fixturename, request.session.testsfailed)
    if members := _reusable.get(key):
        _connect_all(members.lab)
        members.waits = {}
        if is_intact(members):
            return members
    clean_all(request.getfixturevalue("lab"))
    _reusable[key] = members = make()
    return members
