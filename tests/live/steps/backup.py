"""A backup by command is stored twice."""

from __future__ import annotations

import re

from dev.nodes.inspection import FIRST, shell

BREAK_DIRECTORY = "rm -rf /var/backups/etcd; touch /var/backups/etcd"
_KEEP = "cp -a /var/backups/etcd /var/tmp/kept"


def backup_by_command_is_kept_on_a_second_voter(stack, nodes):
    def holders():
        printed = stack.action("backup")
        stored = re.findall(r"etcd-(\d): (\S+) is stored", printed)
        for seq, name in stored:
            shell(nodes, FIRST + int(seq) - 1, f"test -s /var/backups/etcd/{name}.db")
        return [seq for seq, _ in stored], "warning" in printed

    assert holders() == (["1", "2"], False)
    shell(nodes, FIRST + 1, f"{_KEEP}; {BREAK_DIRECTORY}")
    assert holders() == (["1", "3"], False)
    shell(nodes, FIRST + 2, f"{_KEEP}; {BREAK_DIRECTORY}")
    assert holders() == (["1"], True)
    for number in (FIRST + 1, FIRST + 2):
        shell(nodes, number, "rm /var/backups/etcd; mv /var/tmp/kept /var/backups/etcd")
