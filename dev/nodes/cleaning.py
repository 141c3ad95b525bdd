"""Make nodes as they were at their first boot, whatever a test has done to them.

A script removes what most tests leave, which is quick. A node whose fingerprint still differs is
replaced by a new machine.
"""

import subprocess
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from dev.lab import Lab, disk, network
from dev.lab.errors import LabError
from dev.nodes import foreign
from dev.nodes.fingerprint import fingerprint
from dev.nodes.inspection import forget_neighbours

# By force, because no test may need `uninstall` to work.
_REMOVE_ETCD = f"""
units=$(systemctl list-units --all --plain --no-legend 'etcd*' 'foreign*' '*-timedated.*' |
  cut -d' ' -f1)
files=$(ls -d /etc/systemd/system/etcd* /etc/systemd/system/*/etcd* /run/systemd/system/etcd* \
  {foreign.PACKAGED}/etcd*)
if [ -n "$units" ]; then
  # First what would start services again.
  systemctl stop 'etcd*.timer' 'etcd*.socket' 'etcd*.path'
  systemctl kill -s KILL $units
  systemctl stop $units
fi
for point in $(findmnt -rno TARGET | grep ^/data | sort -r); do umount $point; done
rm -rf $files {foreign.PATHS} /data /etc/etcd /opt/etcd /srv/etcd* /usr/local/*bin/etcd* \
  /run/etcd* /run/lock/etcd* /var/tmp/etcd* /etc/.etcd-node* /var/lib/etcd-node /var/backups/etcd \
  /var/lib/systemd/timers/*etcd* /root/.etcd-node /home/*/.etcd-node
rmdir /etc/systemd/system/sockets.target.wants {foreign.PACKAGED} /usr/local/lib/systemd
! grep -q ^etcd: /etc/passwd || userdel -f etcd
! grep -q ^etcd: /etc/group || groupdel etcd
[ -z "$units$files" ] || systemctl daemon-reload
systemctl reset-failed
"""

_REMOVE_SCRATCH = """
find /tmp /var/tmp /dev/shm -type f -perm -o+r -size -1024k -exec cat {} +
find /tmp /var/tmp /dev/shm -mindepth 1 -delete
rm -rf /srv/* /mnt/* /root/* /home/*/* /home/*/.sudo_as_admin_successful
"""

_EMPTY_JOURNAL = """
journalctl --sync; journalctl --rotate
journalctl -q -o cat --no-pager
rm /run/log/journal/*/*@*
"""


def removed_texts(lab: Lab) -> Path:
    """A directory with the journals and the readable temporary files that nodes have lost.

    They are searched for secrets at the end.
    """
    directory = lab.home / "removed"
    directory.mkdir(mode=0o700, exist_ok=True)
    return directory


def remember_as_clean(lab: Lab) -> None:
    """Record the fingerprints of nodes that have just booted for the first time."""
    new = [node.number for node in lab.nodes() if not _record(lab, node.number).exists()]
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda number: _remember(lab, number), new))


def remove_etcd(lab: Lab, number: int) -> None:
    """Remove clusters and the journal, and keep what else the test has prepared."""
    _run(lab, number, _REMOVE_ETCD + _EMPTY_JOURNAL)


def clean_nodes(lab: Lab, used: Collection[int] | None = None) -> list[int]:
    """Have the remembered nodes running, connected and clean. Returns those that were replaced.

    With `used`, other running nodes are known to be clean.
    """
    nodes = [node for node in lab.nodes() if _record(lab, node.number).exists()]
    for node in nodes:
        if node.cut_from or node.delay_ms:
            lab.heal(node.number)
    numbers = [
        node.number for node in nodes if not node.running or used is None or node.number in used
    ]
    with ThreadPoolExecutor() as pool:
        remains = pool.map(lambda number: _sweep(lab, number), numbers)
    dirty = {number: left for number, left in zip(numbers, remains, strict=True) if left}
    for number, left in dirty.items():
        print(f"node{number} is replaced: {'; '.join(left[:8])}")
        lab.kill(number)
        lab.wipe(number)
        network.remove_namespace(lab.naming, number)
        # A new network card has another hardware address.
        network.ensure_namespace(lab.naming, number)
    if dirty:
        forget_neighbours(lab)
        lab.start(*dirty)
        for number in dirty:
            _record(lab, number).unlink()
        remember_as_clean(lab)
    return [*dirty]


def _sweep(lab: Lab, number: int) -> list[str]:
    """Run the script; return how the node still differs from a new one."""
    try:
        _run(lab, number, _REMOVE_ETCD + _REMOVE_SCRATCH + _EMPTY_JOURNAL)
        return sorted(fingerprint(lab, number) ^ {*_record(lab, number).read_text().splitlines()})
    except (LabError, OSError, subprocess.TimeoutExpired) as error:
        return [str(error)]


def _remember(lab: Lab, number: int) -> None:
    lab.exec(number, "systemctl", "is-system-running", "--wait", check=False)
    _run(lab, number, _REMOVE_ETCD + _REMOVE_SCRATCH + _EMPTY_JOURNAL)
    _record(lab, number).write_text("\n".join(fingerprint(lab, number)))


def _record(lab: Lab, number: int) -> Path:
    return disk.home(lab.naming, number) / "fingerprint"


def _run(lab: Lab, number: int, script: str) -> None:
    """Commands fail if there is nothing to remove, so only the fingerprint shows success."""
    command = lab.exec_command(number, ["sh", "-c", script])
    with (removed_texts(lab) / f"node{number}").open("ab") as texts:
        subprocess.run(command, stdout=texts, stderr=subprocess.DEVNULL, timeout=60, check=False)
