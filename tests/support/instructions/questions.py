"""Questions in the words of operators, for `etcd-cluster help` and the site's search.

They are short phrases in the vocabulary of public reports about etcd and Patroni. The sections that
count as answers are model-labelled. The search was tuned with them, so they guard against
regressions, and do not measure it. If one fails, first add the missing words to its section's
heading or first sentence, or to `etcd_component/manual/aliases.py`.
"""

import json

ANSWERS = {
    "access/change-patronis-password": ["change the password of patroni"],
    "access/change-the-root-password": ["rotate the admin password"],
    "access/enable-authentication": ["enable auth on a running cluster"],
    "access/remove-a-client": ["delete a user"],
    "access/reset-a-lost-root-password": ["forgot root password", "I lost the root password"],
    "access/revoke-a-clients-access": ["password leaked in git"],
    "access/users-roles-and-passwords": ["grant a role access to a prefix"],
    "adoption": ["take over etcd from kubespray"],
    "backup-targets": ["upload snapshots to minio"],
    "backup-targets/local-directories-and-nfs": ["backups on an nfs share"],
    "backup-targets/sftp": ["send backups over sftp"],
    "backup/encryption": ["encrypt backups"],
    "backup/take-a-backup-now-and-list-all": ["take a snapshot manually"],
    "backup/when-backups-fail": ["backup job is failing"],
    "certificate-logins/kubernetes": ["use as external etcd for kubernetes"],
    "certificates/add-a-name-to-the-certificates": [
        "add SAN to certificate",
        "certificate needs an additional hostname",
    ],
    "certificates/renew-certificates": ["certs expired", "how long are certificates valid"],
    "certificates/rotate-the-ca": ["replace the certificate authority"],
    "change-a-setting": ["change an etcd configuration option"],
    "change-a-setting/health-check-and-drift": [
        "detect configuration drift",
        "check cluster health",
    ],
    "closed-networks": ["air gapped", "offline install", "download etcd from a local mirror"],
    "clouds": ["deploy on aws"],
    "company-ca": ["company CA", "bring my own CA"],
    "connect-clients/connect-from-python-or-curl": ["access the http api with curl"],
    "connect-clients/etcdctl": ["how to run etcdctl with certificates"],
    "dead-machine": ["server crashed", "one of three members is offline, what now"],
    "dead-machine/one-node-is-down": ["power outage all nodes"],
    "dead-machine/rejoin-a-member-that-has-lost-its-data": [
        "corrupted data directory",
        "reprovision a machine",
        "rejoin node to cluster",
        "data inconsistency between members",
    ],
    "dead-machine/replace-a-machine-that-will-never-come-back": [
        "replace failed member",
        "one server died and will not come back",
    ],
    "defrag": ["db size growing", "shrink the db file"],
    "defrag/cure-database-space-exceeded-nospace": [
        "database space exceeded",
        "etcd is full and rejects writes",
    ],
    "defrag/defragment-automatically": ["defrag periodically", "nightly defragmentation"],
    "defrag/raise-the-quota": ["increase quota-backend-bytes", "increase the storage quota"],
    "defrag/why-members-databases-differ-in-size": [
        "different db size on each member",
        "why do the members' databases differ in size",
    ],
    "destroy": ["remove etcd completely", "tear down the cluster"],
    "from-pigsty": ["migrate from pigsty", "switch over from pigsty"],
    "full-disk": ["no space left", "running out of disk space"],
    "lost-state": ["forgot the passphrase"],
    "members/add-a-member": [
        "scale up etcd",
        "single node to three nodes",
        "go from 3 to 5 nodes",
        "add a node to an existing cluster",
        "add a learner",
    ],
    "members/change-a-members-ip-address": ["change node ip", "servers are moving to a new subnet"],
    "members/move-the-data-directory-or-rename-a-member": ["rename a cluster"],
    "members/move-the-leadership": ["transfer leadership", "move-leader"],
    "members/nat-and-load-balancers": ["put haproxy in front of etcd"],
    "members/remove-a-member": [
        "decommission one server",
        "remove member from cluster",
        "scale down",
    ],
    "members/replace-a-machine-that-still-runs": ["move a member to a different machine"],
    "metrics/what-is-scraped": ["scrape the metrics endpoint"],
    "move-patroni": ["migrate patroni to a new dcs"],
    "new-project": ["create a three node cluster"],
    "nodes/files-on-a-node": ["where is the config file on the node"],
    "nodes/firewalls": ["firewall ports 2379 2380"],
    "nodes/host-keys": ["ssh fingerprint changed"],
    "nodes/network-latency-and-timeouts": ["maximum network latency between members"],
    "nodes/ports": ["what is port 2380 for"],
    "nodes/requirements": ["does it work on rocky linux 9", "do I need ntp"],
    "nodes/selinux-and-fapolicyd": ["selinux denied", "selinux blocks etcd"],
    "nodes/ssh-denies-the-login": ["Permission denied (publickey)", "ssh login fails"],
    "on-call": ["cluster is unhealthy"],
    "on-call/no-quorum": ["no quorum"],
    "openssh": ["ssh jump host", "connect through a bastion"],
    "patroni": ["connect patroni", "configure patroni to use etcd with tls"],
    "patroni/4-turn-the-failsafe-mode-on": [
        "enable dcs failsafe mode",
        "leader demoted when etcd is down",
    ],
    "patroni/supported-versions-of-patroni": ["is patroni 3.2 compatible"],
    "patroni/vip-manager": ["set up vip-manager"],
    "readme/try-it-in-a-lab": ["try it on my laptop"],
    "reboot": [
        "kernel patching",
        "OS patching without downtime",
        "take a server down for maintenance",
    ],
    "reboot/shut-down-the-whole-cluster": ["shut down the whole cluster and start it again"],
    "restore": ["restore backup", "accidentally deleted keys", "PITR"],
    "restore/all-machines-are-gone": ["disaster recovery", "restore onto brand new servers"],
    "restore/restore-from-a-snapshot-file": ["restore from a snapshot file"],
    "restore/the-quorum-is-lost-for-good": [
        "recover from quorum loss",
        "two of three nodes permanently lost",
        "force-new-cluster",
        "only one member survived",
    ],
    "set-up-monitoring/alerts-by-mail-and-chat": ["email alerts", "get notified by email"],
    "set-up-monitoring/change-the-log-level-verbose-or-quiet": ["enable verbose logging"],
    "set-up-monitoring/limit-the-size-and-rate-of-logs": ["how are logs limited"],
    "set-up-monitoring/logs": ["where are the etcd logs"],
    "sizing": [
        "one etcd for multiple patroni clusters",
        "can I run etcd on the same hosts as postgres",
        "share etcd between several postgres clusters",
    ],
    "sizing/hardware-requirements": ["hardware requirements"],
    "sizing/how-many-members-you-need": ["how many failures can the cluster tolerate"],
    "sizing/the-leaders-zone": ["keep the leader in the main datacenter"],
    "sizing/zones": ["two datacenters", "spread members over availability zones"],
    "split-brain": ["two leaders at the same time"],
    "state/locks": ["stack is locked"],
    "state/run-updates-in-a-ci-pipeline": ["run it from github actions"],
    "troubleshooting/a-client-cannot-connect": [
        "cannot connect to etcd",
        "unable to connect to the cluster",
        "my application can't connect",
    ],
    "troubleshooting/a-member-does-not-start": [
        "member has already been bootstrapped",
        "freepages: failed to get all reachable pages",
        "systemctl start etcd hangs",
    ],
    "troubleshooting/an-update-was-interrupted": ["resume an interrupted update"],
    "troubleshooting/authentication-failed-or-permission-denied": ["login is rejected"],
    "troubleshooting/cluster-id-mismatch": ["cluster id mismatch after adding node"],
    "troubleshooting/connection-refused": ["connection refused", "no route to host"],
    "troubleshooting/context-deadline-exceeded": ["context deadline exceeded"],
    "troubleshooting/etcd-is-slow": [
        "etcd is slow",
        "apply request took too long",
        "request timed out",
        "poor performance",
    ],
    "troubleshooting/frequent-leader-elections-and-late-heartbeats": ["frequent leader elections"],
    "troubleshooting/high-memory-usage-or-an-oom-kill": ["etcd eats all the RAM"],
    "troubleshooting/patroni-cannot-reach-etcd": [
        "Patroni cannot reach etcd",
        "failed to get list of machines",
        "waiting on etcd",
        "404 page not found",
        "postgres went read-only",
        "failed to update leader lock",
        "patroni waiting on etcd",
        "Dec 21 07:41:09 db-1 patroni[812]: INFO: waiting on etcd",
        "patroni can't connect to etcd",
    ],
    "troubleshooting/request-is-too-large": ["maximum size of a value"],
    "troubleshooting/the-network-between-nodes": ["network partition", "peers unreachable on 2380"],
    "troubleshooting/wal-files-pile-up": ["can I delete old wal files"],
    "troubleshooting/x509-and-other-certificate-errors": [
        "certificate signed by unknown authority",
        "certificate is valid for 127.0.0.1, not 10.0.0.5",
        "ssl verify failed from client",
    ],
    "under-patroni/pause-patroni": ["put patroni into maintenance mode"],
    "upgrading": ["update the etcd-cluster tool itself"],
    "versions": ["update etcd", "go back to the previous etcd version"],
    "versions/upgrade-etcd": ["rolling upgrade without downtime"],
}
"""By each section, the questions for which it must come first."""
FIRST = {question: topic for topic, questions in ANSWERS.items() for question in questions}


def json_line(message, **fields):
    """A line of etcd's log."""
    head = {
        "level": "warn",
        "ts": "2026-12-21T07:41:09.123456Z",
        "caller": "etcdserver/raft.go:391",
    }
    return json.dumps(head | {"msg": message} | fields, separators=(",", ":"))


ELECTIONS = "frequent-leader-elections-and-late-heartbeats"
LOG_LINES = {
    json_line(
        "leader failed to send out heartbeat on time; took too long, leader is overloaded likely"
        " from slow disk",
        to="8e9e05c52164694d",
    ): ELECTIONS,
    "etcdserver: server is likely overloaded": ELECTIONS,
    json_line("prober found high clock drift", rtt="1.2ms"): "clocks-are-out-of-sync",
    "rafthttp: the clock difference against peer 4e8d45485209 is too high [12.4s > 1s]": (
        "clocks-are-out-of-sync"
    ),
    "wal files are not purged": "wal-files-pile-up",
    "too many WAL files": "wal-files-pile-up",
    "kernel: Out of memory: Killed process 812 (etcd) total-vm:11215632kB": (
        "high-memory-usage-or-an-oom-kill"
    ),
    "etcd OOM killed": "high-memory-usage-or-an-oom-kill",
    "etcd high memory usage": "high-memory-usage-or-an-oom-kill",
    json_line("prober detected unhealthy status", error="dial tcp 10.0.0.2:2380: i/o timeout"): (
        "the-network-between-nodes"
    ),
    json_line(
        "rejected connection on client endpoint", error="remote error: tls: bad certificate"
    ): ("x509-and-other-certificate-errors"),
    "Dec 21 07:41:09 db-1 etcd[812]: " + json_line("slow fdatasync", took="1.3s"): "etcd-is-slow",
    "failed to revoke lease": "etcd-is-slow",
    "Error: etcdserver: unhealthy cluster": "other-errors-of-etcdctl-and-clients",
    "patroni.dcs.etcd3.Etcd3Error: Etcd is not responding properly": "patroni-cannot-reach-etcd",
    "failed to send out hearbeat on time": ELECTIONS,
}
"""By each line or complaint, the section of the page on troubleshooting that must come first."""

TYPOS = {
    "restroe": "restore",
    "bakup": "backup",
    "no qourum": "no quorum",
    "renew certifcates": "renew certificates",
    "dsik full": "disk full",
    "defragmant": "defragment",
    "conection reffused": "connection refused",
    "postgers went read-only": "postgres went read-only",
    "upgrade ectd": "upgrade etcd",
}
"""By each mistyped question, what was meant."""
