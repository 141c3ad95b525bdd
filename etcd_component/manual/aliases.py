"""The words with which operators ask for a page or a section, where its heading has others.

The search weighs them like a page's line in the index. No page shows them.
"""

from typing import Final

ALIASES: Final = {
    "access/change-patronis-password": "a client's password",
    "access/change-the-root-password": "root's",
    "access/revoke-a-clients-access": "revoke a leaked key",
    "access/users-roles-and-passwords": "create a user with access to some keys",
    "backup": "How often are backups scheduled, and where and how many are kept?",
    "backup-targets/local-directories-and-nfs": "an NFS share",
    "backup-targets/sftp": "an SFTP server",
    "backup/take-a-backup-now-and-list-all": "create a snapshot by hand",
    "certificates/add-a-name-to-the-certificates": "add a hostname",
    "certificates/renew-certificates": "get new certificates before they expire",
    "certificates/rotate-the-ca": "replace the CA",
    "change-a-setting": "How do I set an option or a flag of etcd?",
    "change-a-setting/health-check-and-drift": (
        "Is the cluster healthy, and which member is the leader?"
    ),
    "connect-clients/etcdctl": "list and read keys with etcdctl",
    "dead-machine/rejoin-a-member-that-has-lost-its-data": "repair a corrupt or wiped one",
    "dead-machine/replace-a-machine-that-will-never-come-back": "replace or remove a dead node",
    "defrag": "The database keeps growing. How do I reduce its size?",
    "defrag/cure-database-space-exceeded-nospace": "clear the alarm when it is full",
    "defrag/raise-the-quota": "raise its limit",
    "from-pigsty": "How do I migrate from Pigsty?",
    "full-disk": "A disk has no space left.",
    "how-it-works/glossary": "What is a stack, a state, a learner?",
    "limits/what-it-does-not-do": "limits",
    "members/add-a-member": "add a new node",
    "members/change-a-members-ip-address": "change its address",
    "members/move-the-leadership": "transfer the leadership",
    "members/remove-a-member": "remove or decommission a node",
    "members/replace-a-machine-that-still-runs": "replace a node",
    "new-project": "How do I get started, and install a new cluster?",
    "nodes/files-on-a-node": (
        "Where are the data directory, the configuration file and the unit on a node?"
    ),
    "nodes/network-latency-and-timeouts": "election timeout",
    "nodes/ports": "open ports",
    "nodes/requirements": "operating systems",
    "nodes/ssh-denies-the-login": "an SSH login fails",
    "on-call": "The cluster is down, unhealthy or has no quorum.",
    "openssh": "How do I connect through a ProxyCommand, SSM or Teleport?",
    "patroni/4-turn-the-failsafe-mode-on": "keep PostgreSQL's primary in an outage of etcd",
    "reboot": "How do I do a rolling restart of the cluster, for kernel patches or maintenance?",
    "restore": "How do I restore a backup, or recover deleted keys?",
    "restore/all-machines-are-gone": "recover from a disaster",
    "restore/the-quorum-is-lost-for-good": (
        "A majority has failed. How do I force a new cluster from a survivor?"
    ),
    "set-up-monitoring/alerts-by-mail-and-chat": "notifications",
    "set-up-monitoring/dashboards": "dashboards",
    "set-up-monitoring/logs": "logs",
    "sizing": "Can several Patroni clusters share one etcd, or their hosts with it?",
    "sizing/hardware-requirements": "which CPU and SSD",
    "sizing/how-many-members-you-need": "cluster size",
    "sizing/zones": "How do I spread a cluster over several data centres?",
    "state/teams-and-pipelines": "several people share it",
    "state/where-to-keep-the-state": "Where is the Pulumi state stored?",
    "troubleshooting/a-client-cannot-connect": "clients cannot connect to etcd",
    "troubleshooting/a-member-does-not-start": "crash or not start",
    "troubleshooting/etcd-is-slow": "have high latency",
    "troubleshooting/frequent-leader-elections-and-late-heartbeats": "change its leader often",
    "troubleshooting/patroni-cannot-reach-etcd": "did PostgreSQL fail over or become read-only",
    "troubleshooting/refused-edits": "Why does my edit have to wait?",
    "troubleshooting/the-network-between-nodes": "peers do not reach each other",
    "under-patroni/change-etcd-while-patroni-runs": "Will clients notice an edit?",
    "versions": "How do I upgrade etcd to a newer version, or go back to an older one?",
}
"""A question or a phrase, by the topic that answers it."""
