"""Scripts for a node, with which an administrator splits its member off by hand."""

FORCE_NEW_CLUSTER = (
    "echo 'force-new-cluster: true' >>/etc/etcd/etcd/etcd.yaml && systemctl restart etcd"
)


def restore_by_hand(options: str = "") -> str:
    """Restore the member's own database as a new cluster, with these options of etcdutl."""
    return (
        "set -e; systemctl stop etcd; cd /data/etcd; /opt/etcd/clusters/etcd/bin/etcdutl snapshot"
        f" restore member/snap/db --skip-hash-check --data-dir new {options}; rm -r member;"
        " mv new/member .; rmdir new; chown -R etcd: member; systemctl start etcd"
    )
