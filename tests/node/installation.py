"""What comes before and after an installation: preflight, uploaded files, and traces."""

from __future__ import annotations

from etcd_component.ssh import Login
from tests.node.members import Members

# ReuseAddr: old connections of an earlier etcd must not keep the listener from its port.
LISTEN = (
    "systemd-run -q --unit=foreign-listener perl -MIO::Socket::INET -e 'push @l, "
    "IO::Socket::INET->new(Listen => 1, LocalPort => 2380, ReuseAddr => 1) || die; sleep 60' && "
    "timeout 20 sh -c 'until ss -Hltn sport = :2380 | grep -q .; do sleep 0.1; done'"
)
# Every file, user, unit and process, except for files that the system itself writes.
_FIND_TRACES = r"""
find / -xdev \( -path /proc -o -path /sys -o -path /run/log -o -path /run/systemd \
  -o -path /var/log -o -path /var/lib/systemd -o -path /tmp -o -path /var/tmp/systemd-private-\* \
  -o -name '*-' \) -prune -o -print
find /run /var/tmp -path /run/log -prune -o -path /run/systemd -prune -o -print | grep -i etcd
getent passwd; getent group
systemctl list-units --all --plain --no-legend 'etcd*' 'data*'
systemctl list-unit-files 'etcd*' --no-legend
ps -eo args | grep '[e]tcd'
true
"""
LOGIN = Login("127.0.0.1", 22, "root", False, None, None, False, None)


def preflight(members: Members, *options: str, **replaced: str) -> tuple[int, str]:
    """Run the preflight for an installation from an archive."""
    return members.preflight(*options, **{"method": "archive", **replaced})


def find_traces(members: Members) -> set[str]:
    # As an argument, the script would find its own shells among the processes.
    return set(members.shell(1, "sh", stdin=_FIND_TRACES).splitlines())


def sections(files: dict[str, str]) -> str:
    return "".join(f"--- {name}\n{text}" for name, text in files.items()) + "--- end\n"
