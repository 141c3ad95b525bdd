"""The example and the page that `--help` shows for each command. After a change run `make docs`."""

from typing import Final, NamedTuple


class Example(NamedTuple):
    """A line for the shell, and the topic of the manual that shows its command in use."""

    line: str
    topic: str


# fmt: off
EXAMPLES: Final = {
    "init": Example(
        "etcd-cluster init my-etcd --node 10.0.0.1 --node 10.0.0.2 --node 10.0.0.3", "new-project"),
    "inspect": Example(
        "etcd-cluster inspect 10.0.0.1 10.0.0.2 10.0.0.3 --ssh-user admin",
        "adoption/inspect-the-cluster"),
    "arrived": Example(
        "etcd-cluster arrived prod --members /service/main/=2 --wait 120",
        "move-patroni/check-and-resume"),
    "preflight": Example("etcd-cluster preflight prod", "nodes"),
    "checksums": Example("etcd-cluster checksums 3.6.18", "versions/checksums"),
    "preview": Example("etcd-cluster preview prod --diff", "change-a-setting"),
    "up": Example("etcd-cluster up prod", "change-a-setting"),
    "status": Example("etcd-cluster status prod", "status"),
    "outputs": Example("etcd-cluster outputs prod", "configuration/outputs"),
    "etcdctl": Example('eval "$(etcd-cluster etcdctl prod)"', "connect-clients/etcdctl"),
    "client": Example(
        "etcd-cluster client prod pg-main ./pg-main --at /etc/patroni/etcd",
        "copy-files/declare-the-client-and-write-its-files"),
    "client-replaced": Example(
        "etcd-cluster client-replaced prod pg-main", "status/files-that-you-copy"),
    "monitoring": Example(
        "etcd-cluster monitoring prod ./monitoring --at /etc/etcd-monitoring", "set-up-monitoring"),
    "dashboards": Example("etcd-cluster dashboards prod", "set-up-monitoring/dashboards"),
    "backup": Example("etcd-cluster backup prod", "backup/take-a-backup-now-and-list-all"),
    "backups": Example("etcd-cluster backups prod", "backup/take-a-backup-now-and-list-all"),
    "backup-verify": Example(
        "etcd-cluster backup-verify prod", "backup/keep-backups-off-the-nodes"
    ),
    "backup-key": Example("etcd-cluster backup-key prod", "backup/encryption"),
    "defrag": Example("etcd-cluster defrag prod", "defrag"),
    "relogin": Example(
        "etcd-cluster relogin prod --ssh-user ops --ssh-key ~/.ssh/ops", "openssh/ssh-logins"),
    "switch-transport": Example(
        "etcd-cluster switch-transport prod", "openssh/switch-the-transport"),
    "migrate": Example("etcd-cluster migrate prod", "changelog/migrate-a-stack-of-01"),
    "recover": Example("etcd-cluster recover prod", "state/locks"),
    "removal": Example("etcd-cluster removal prod", "destroy"),
    "destroy": Example("etcd-cluster destroy staging", "destroy"),
    "help": Example(
        "etcd-cluster help 'apply request took too long'", "command-line/read-the-manual"),
    "completion": Example('eval "$(etcd-cluster completion bash)"', "command-line/completion"),
}
# fmt: on
