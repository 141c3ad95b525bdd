"""The commands of `etcd-node`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.runtime import formats
from etcd_component.agent.runtime.frame import Command, Program
from etcd_component.agent.system import systemd
from etcd_component.agent.system.paths import RUN, Paths

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run

COMMANDS = {
    "status": Command(
        "report.status",
        "show the members on this machine, their versions, and what their peers report",
        for_people=True,
        limit=0,
        claimed=False,
    ),
    "preflight": Command(
        "preflight.command",
        "check this machine; changes nothing",
        "address client-port peer-port data method version clock peers quota",
        for_people=True,
        locks=(),
        claimed=False,
    ),
    "leave": Command(
        "lifecycle.leave",
        "leave the cluster: hand over the leadership, remove the member, stop etcd",
        "yes",
        for_people=True,
        limit=300,
        removes=True,
    ),
    "uninstall": Command(
        "install.uninstall",
        "uninstall everything that etcd-node installed here",
        "remove-data remove-software no-final-snapshot yes",
        for_people=True,
        limit=1800,
        locks=("machine", "{cluster}"),
        removes=True,
    ),
    "backup": Command(
        "backup.run",
        "take a backup now; --scheduled: if one is due",
        "scheduled",
        for_people=True,
        limit=6 * 3600,
        # `pulumi up` need not wait for it.
        locks=("backup-{cluster}",),
    ),
    "backups": Command(
        "backup.show",
        "the backups in all targets, the newest first",
        for_people=True,
        limit=0,
    ),
    "claim": Command(
        "install.claim_machine",
        "preflight, and if it succeeds, install this program and claim the machine",
        "address client-port peer-port data method version clock peers quota",
        locks=("machine", "{cluster}"),
        claimed=False,
    ),
    "guard": Command(
        "install.guard",
        "refuse to uninstall the member, and with --safeguard to let it leave, until --remove",
        "safeguard remove no-final-snapshot",
        locks=(),
    ),
    "binary": Command(
        "install.binary",
        "install a version of etcd; the running one is kept",
        "method version url archive sha256-amd64 sha256-arm64",
        limit=600,
        locks=("programs",),
    ),
    "tls": Command("pki.tls", "install CA bundle, certificate, key and CRL (stdin)", "revoked"),
    "config": Command(
        "install.configure", "write etcd's configuration and its unit (stdin)", "version"
    ),
    "join": Command(
        "lifecycle.join",
        "bootstrap the cluster, join it, or start the member again",
        "founders token peers version learner",
        limit=600,
    ),
    "rollout": Command(
        "lifecycle.rollout",
        "restart the member safely, if it runs outdated files",
        "version to",
        limit=600,
    ),
    "access": Command(
        "rbac.access", "root, its role, and `auth enable` (credentials on stdin)", "peers user role"
    ),
    "drop-role": Command("rbac.roles_and_users:drop_role", "remove a role", removes=True),
    "drop-user": Command("rbac.roles_and_users:drop_user", "remove a user", removes=True),
    "declare": Command(
        "rbac.roles_and_users:declare",
        "create or update all roles and users (logins on stdin); report or --remove others",
        "role role-grant user user-role remove",
        limit=600,
    ),
    "exporter": Command("report.exporter", "serve node metrics (units on stdin)", "remove"),
    "backup-config": Command(
        "backup.schedule", "take backups from now on (settings on stdin)", "remove"
    ),
    "backup-trial": Command(
        "backup.trial",
        "try the backup targets; backup-config runs it in the sandbox of the backup service",
        limit=0,
        claimed=False,
    ),
    "backup-first": Command(
        "backup.run:before_change",
        "take a backup before a change that is hard to undo",
        "change",
        limit=6 * 3600,
        locks=("backup-{cluster}",),
    ),
    "backup-replaced": Command(
        "restore.last_backup",
        "back up the data that a restore replaces (settings on stdin)",
        "number seed peers",
        limit=6 * 3600,
        locks=("backup-{cluster}",),
    ),
    "restore-source": Command(
        "restore.catalog",
        "what a restore could use (targets on stdin), as JSON",
        "source data",
        limit=0,
        claimed=False,
    ),
    "restore-prepare": Command(
        "restore.prepare",
        "restore a backup beside the data (targets on stdin)",
        "number source file version quota request peers",
        limit=3 * 3600,
        locks=("{cluster}", "backup-{cluster}"),
    ),
    "restore-stop": Command("restore.steps:stop", "stop for a restore", "number"),
    "restore-switch": Command(
        "restore.steps:switch",
        "serve the restored data (credentials on stdin)",
        "number",
        limit=600,
    ),
    "restore-reset": Command(
        "restore.steps:reset",
        "reset this member, so that it can join the restored cluster",
        "number",
    ),
    "restore-clean": Command(
        "restore.steps:clean", "delete the data from before a restore", "number"
    ),
    "remove-member": Command(
        "lifecycle.remove_member", "remove a member whose machine is lost", "lost peers"
    ),
    "facts": Command(
        "report.facts",
        "the state of this machine, as JSON, for `etcd-cluster status`",
        "data",
        limit=0,
        claimed=False,
    ),
    "backup-files": Command(
        "backup.show:files",
        "the files in a directory, as JSON, for `etcd-cluster backups`",
        "directory",
        limit=0,
        claimed=False,
    ),
    "backup-verify": Command(
        "backup.verify_received",
        "restore a snapshot (stdin) to verify it, for `etcd-cluster backup-verify`",
        "revision size",
        limit=3600,
        locks=("backup-{cluster}",),
    ),
    "metrics": Command(
        "report.metrics",
        "node metrics for Prometheus; --save into a file",
        "save textfile",
        limit=0,
        claimed=False,
    ),
    "serve-metrics": Command(
        "report.serve_metrics",
        "serve the saved metrics to one connection",
        limit=0,
        needs_root=False,
        claimed=False,
    ),
    "etcdctl": Command(
        "install.etcdctl",
        "run etcdctl with this machine's endpoint and certificates; $ETCD_CLUSTER names the"
        " cluster",
        for_people=True,
        limit=0,
        needs_root=False,
        claimed=False,
        raw=True,
    ),
    "fence": Command(
        "fence.watch",
        "stop the member once a peer serves a later restore; called by its own unit",
        limit=0,
        claimed=False,
    ),
    "stamp": Command(
        "member.start:stamp",
        "record what etcd is started with; called by its unit",
        limit=0,
        claimed=False,
    ),
}


def last_words(run: Run) -> str:
    """The end of etcd's journal, shown after a timeout."""
    return systemd.journal_tail(Paths(run.options.cluster).unit)


NODE = Program(
    "etcd-node",
    RUN,
    "Runs the etcd members of this machine. Every command may be run again"
    " after\nan interruption. `--cluster` defaults to etcd.",
    COMMANDS,
    "cluster owner name instance rejoin repair restored",
    "runtime.authorization:authorize",
    last_words,
    """
Confirm `leave` and `uninstall` with --name NAME --yes. Without them, they only show what is
installed here and what would be removed. Root's credentials are read from standard input, as one
line of JSON: {"name": "root", "password": "..."}. A second line may have the previous password.""",
    formats.require_known_on_node,
)
