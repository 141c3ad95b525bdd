"""Questions in the words of operators, for `etcd-cluster help` and the site's search.

They are short phrases in the vocabulary of public reports about etcd and Patroni. The places that
count as answers are model-labelled. If one fails, first add the missing words to its page.
"""

import json

FIRST = {
    "no space left": "full-disk",
    "server crashed": "dead-machine",
    "restore backup": "restore",
    "connect patroni": "patroni",
    "update etcd": "versions",
    "email alerts": "set-up-monitoring",
    "kernel patching": "reboot",
    "database space exceeded": "defrag",
    "company CA": "certificates",
    "Patroni cannot reach etcd": "troubleshooting",
    "etcd is slow": "troubleshooting",
    "air gapped": "closed-networks",
    "offline install": "closed-networks",
    "no quorum": "on-call",
    "connection refused": "troubleshooting",
    "failed to get list of machines": "troubleshooting",
    "waiting on etcd": "troubleshooting",
    "404 page not found": "troubleshooting",
    "no route to host": "troubleshooting",
    "context deadline exceeded": "troubleshooting",
    "apply request took too long": "troubleshooting alerts",
    "request timed out": "troubleshooting",
    "frequent leader elections": "troubleshooting alerts",
    "db size growing": "defrag",
    "defrag periodically": "defrag",
    "recover from quorum loss": "restore on-call",
    "cluster is unhealthy": "on-call",
    "replace failed member": "dead-machine",
    "network partition": "troubleshooting",
    "corrupted data directory": "dead-machine",
    "disaster recovery": "restore",
    "firewall ports 2379 2380": "nodes",
    "leader demoted when etcd is down": "patroni troubleshooting on-call",
    "scale up etcd": "members",
    "change node ip": "members",
    "certs expired": "certificates",
    "member has already been bootstrapped": "troubleshooting dead-machine",
    "reprovision a machine": "dead-machine members",
    "one etcd for multiple patroni clusters": "patroni sizing",
    "two datacenters": "sizing",
    "single node to three nodes": "members",
    "certificate signed by unknown authority": "troubleshooting",
    "forgot root password": "access",
    "accidentally deleted keys": "restore",
    "increase quota-backend-bytes": "defrag",
    "add SAN to certificate": "certificates configuration",
    "postgres went read-only": "on-call troubleshooting",
    "power outage all nodes": "reboot on-call dead-machine",
    "ssh jump host": "nodes state new-project closed-networks",
    "remove etcd completely": "destroy",
    "failed to update leader lock": "troubleshooting",
    "patroni waiting on etcd": "troubleshooting",
    "freepages: failed to get all reachable pages": "troubleshooting",
    "two of three nodes permanently lost": "restore",
    "decommission one server": "members",
    "go from 3 to 5 nodes": "members",
    "can I run etcd on the same hosts as postgres": "sizing",
    "OS patching without downtime": "reboot",
    "selinux denied": "nodes",
    "Permission denied (publickey)": "nodes troubleshooting",
    "migrate from pigsty": "from-pigsty",
    "force-new-cluster": "restore",
    "PITR": "restore",
    "transfer leadership": "members",
    "certificate is valid for 127.0.0.1, not 10.0.0.5": "troubleshooting",
    "Dec 21 07:41:09 db-1 patroni[812]: INFO: waiting on etcd": "troubleshooting",
}
"""By each question, the pages of which one must come first."""


def json_line(message, **fields):
    """A line of etcd's log."""
    head = {
        "level": "warn",
        "ts": "2026-12-21T07:41:09.123456Z",
        "caller": "etcdserver/raft.go:391",
    }
    return json.dumps(head | {"msg": message} | fields, separators=(",", ":"))


LOG_LINES = {
    json_line(
        "leader failed to send out heartbeat on time; took too long, leader is overloaded likely"
        " from slow disk",
        to="8e9e05c52164694d",
    ): "late-heartbeats",
    "etcdserver: server is likely overloaded": "late-heartbeats",
    json_line("prober found high clock drift", rtt="1.2ms"): "a-peers-clock-differs",
    "rafthttp: the clock difference against peer 4e8d45485209 is too high [12.4s > 1s]": (
        "a-peers-clock-differs"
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
    "failed to send out hearbeat on time": "late-heartbeats",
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
