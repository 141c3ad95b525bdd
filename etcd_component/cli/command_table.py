"""The commands of `etcd-cluster`. After a change run `make docs`."""

from typing import Final

PROGRAM: Final = "etcd-cluster"
PASS_ON: Final = ("preview", "up")

_S3 = "--s3-credentials --use-proxy"
_SETTINGS = "--inventory --ssh-user --ssh-key -K"
_LOGIN = "--ssh-user --ssh-key --ssh-transport -K"
_ANY_MACHINE = f"--inventory {_LOGIN}"
_ANSWERS: Final = "--backend --passphrase-file --host-key --files-only"
PASSWORD_FLAGS = "--root-password-file --ask-root-password"  # noqa: S105 - the flags

# Each command maps to its `module.function` in `commands`, its arguments and its purpose. The
# function gets the arguments by keyword.
COMMANDS: Final = {
    "init": (
        "init.run",
        f"folder --node --ssh-user --ssh-key -K --mirror --stack --typed --source {_ANSWERS}",
        "write a new project and set it up; overwrites nothing",
    ),
    "inspect": (
        "inspect.run",
        f"hosts --ssh-user --ssh-port --ssh-key --ssh-transport -K {PASSWORD_FLAGS} --new-cluster",
        "print an inventory that adopts or replaces a running cluster; changes nothing",
    ),
    "arrived": (
        "arrived.run",
        f"stack --cluster --members --scope --old --wait {_LOGIN} {PASSWORD_FLAGS}",
        "check that all of Patroni has moved here from an old etcd; changes nothing",
    ),
    "preflight": (
        "preflight.run",
        f"stack --node {_ANY_MACHINE}",
        "check whether the nodes can run members; changes nothing",
    ),
    "checksums": (
        "checksums.run",
        "version --from --proxy --typed",
        "print the lines that select a release of etcd, from its SHA256SUMS",
    ),
    "preview": ("up.preview", "stack --diff -K", "say what an update would do; changes nothing"),
    "up": (
        "up.up",
        "stack --yes --skip-preview --diff -K",
        "run `pulumi up`, which creates or updates the clusters",
    ),
    "status": (
        "status.run",
        "stack --json --no-ssh --all-scopes --fail-on-postgres --fail-on-clients -K",
        "report the members' health, drift, Patroni's scopes, and the files of clients",
    ),
    "outputs": (
        "outputs.run",
        "stack --show-secrets",
        "print endpoints, certificates, passwords and the program's exports as JSON",
    ),
    "etcdctl": (
        "etcdctl.run",
        "stack --cluster",
        "print shell variables with which etcdctl reaches a cluster as root",
    ),
    "client": (
        "client.run",
        "stack name directory --at --cluster",
        "write a client's configuration, certificate and key, with mode 0600",
    ),
    "client-replaced": (
        "client.replaced",
        "stack name --cluster",
        "record that you have given each machine of a client its current files",
    ),
    "monitoring": (
        "monitoring.run",
        "stack directory --at --runbook-url",
        "write targets, certificates, rules and dashboards for Prometheus or VictoriaMetrics",
    ),
    "dashboards": (
        "dashboards.run",
        "stack --port -K",
        "open the monitor's dashboards through SSH",
    ),
    "backup": ("backups.take", f"stack --cluster {_ANY_MACHINE}", "take a backup now"),
    "backups": (
        "backups.show",
        f"stack --cluster {_S3} {_ANY_MACHINE}",
        "list the backups in all targets; works without the cluster",
    ),
    "backup-verify": (
        "backups.verify",
        f"stack --cluster --identity {_S3} {_ANY_MACHINE}",
        "test the newest off-site backups in a scratch directory; the cluster is untouched",
    ),
    "backup-key": (
        "backups.print_keys",
        "stack --cluster --passphrase-file",
        "print the private key with which `age` decrypts the backups",
    ),
    "defrag": (
        "defrag.run",
        "stack --cluster --compact --ssh-user --ssh-key -K",
        "defragment one member after another, and disarm the alarm NOSPACE",
    ),
    "relogin": (
        "relogin.run",
        f"stack {_SETTINGS} --host-key",
        "write the current SSH logins and script into the state, for removals and checks",
    ),
    "switch-transport": (
        "switch_transport.run",
        f"stack --to --cluster {_SETTINGS}",
        "save the state and convert it to another SSH transport; no step runs",
    ),
    "migrate": (
        "migrate.run",
        "stack",
        "save a state of release 0.1 and convert it; connects to no machine",
    ),
    "recover": (
        "recover.run",
        "stack",
        "clean up after a killed run or a full disk; file:// backends only",
    ),
    "removal": ("destroy.removal", "stack", "show what `destroy` would remove; changes nothing"),
    "destroy": (
        "destroy.run",
        "stack --yes --skip-preview --skip-unreachable --all -K",
        "remove the clusters and DELETE THEIR DATA, also if a machine is down; backups stay",
    ),
    "help": ("help.run", "topic", "list, show or search the pages of the manual"),
    "completion": ("completion.run", "shell", "print the completion script for bash, zsh or fish"),
}

GROUPS: Final = {
    "Start": "init inspect preflight arrived",
    "Apply an edit of the inventory": "checksums preview up",
    "Watch and maintain": "status dashboards defrag",
    "Connect clients and monitoring": "etcdctl client client-replaced monitoring outputs",
    "Back up": "backup backups backup-verify backup-key",
    "Repair the Pulumi state": "recover relogin switch-transport migrate",
    "Remove": "removal destroy",
    "Get help": "help completion",
}
# fmt: on
