"""Prepare machines for a walk, with a data disk that can be full and persistent journals."""

from __future__ import annotations

from dev.lab import Lab, monitor
from dev.walk.damage import number_of
from dev.walk.model import SERVERS

SERVER_NUMBERS = tuple(map(number_of, SERVERS))
KEEP_JOURNAL = """sed -i s/volatile/persistent/ /etc/systemd/journald.conf.d/small.conf
systemctl restart systemd-journald"""
LOOP_DEVICES = """[ -e /dev/loop-control ] || mknod /dev/loop-control c 10 237
for number in $(seq 0 63); do
  [ -e /dev/loop$number ] || mknod /dev/loop$number b 7 $number
done"""
"""A script that creates the loop devices, which a node lacks after each boot."""
_PREPARE = f"""set -eu
{KEEP_JOURNAL}
truncate -s 2G /disk
chmod 600 /disk
mkfs.ext4 -q -E root_owner=0:0 /disk
cat >/root/loop-devices <<'END'
{LOOP_DEVICES}
END
cat >/etc/systemd/system/data-disk.service <<END
[Unit]
DefaultDependencies=no
Before=basic.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /root/loop-devices
ExecStart=/bin/mount -o loop /disk /data
[Install]
WantedBy=basic.target
END
mkdir /data
systemctl enable -q --now data-disk
rmdir /data/lost+found
"""


def prepare(lab: Lab, number: int) -> None:
    """Prepare a clean machine."""
    lab.exec(number, "sh", "-c", _PREPARE)


def remove_servers(lab: Lab) -> None:
    """Remove the database servers, which only last for one walk."""
    for node in lab.nodes():
        if node.number in SERVER_NUMBERS:
            lab.heal(node.number)
            lab.remove(node.number)


def renew_all(lab: Lab) -> None:
    """Wipe, start, reconnect and prepare all machines."""
    remove_servers(lab)
    for node in lab.nodes():
        if node.cut_from:
            lab.heal(node.number)
        lab.kill(node.number)
        lab.wipe(node.number)
    numbers = numbers_of(lab)
    lab.up(len(numbers))
    for number in numbers:
        prepare(lab, number)


def numbers_of(lab: Lab) -> list[int]:
    """The lab's numbers of all machines that can be members."""
    others = {monitor.NUMBER, *SERVER_NUMBERS}
    return [node.number for node in lab.nodes() if node.number not in others]


def site_without_monitor(lab: Lab) -> str:
    """The site file, which would give every stack a monitor."""
    lines = lab.site_file.read_text().splitlines(keepends=True)
    return "".join(line for line in lines if not line.startswith("etcd_monitor:"))
