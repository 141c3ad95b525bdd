"""The table of `etcd-node`'s commands, with the module, options, locks and time limit of each.

A machine is claimed once the command `claim` has recorded which Pulumi stack and which instance it
belongs to. Most commands run only on a claimed machine.
"""

from __future__ import annotations

from functools import partial
from pathlib import Path

from etcd_component.agent.probes import data_disk
from etcd_component.agent.rbac.options import (
    AccessOptions,
    AccountOptions,
    DeclareOptions,
    RetireOptions,
)
from etcd_component.agent.runtime import claim_file, formats, last_refusal, options, required_disks
from etcd_component.agent.runtime.frame import Program, Run, Subcommand
from etcd_component.agent.system import locking, systemd
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.machine.paths import RUN, Paths

_unlocked = partial(Subcommand, limit=0, claimed=False)
"""A command without locks and time limit, which also runs on a machine that is not claimed."""
_backup = partial(Subcommand, limit=6 * 3600, locks=(locking.BACKUP,))
"""A command that takes a backup.

It holds only the backup lock, so commands that need the cluster's lock do not wait for it.
"""
_DEFRAG_SECONDS = 2 * 3600

COMMANDS = {
    "status": _unlocked(
        "report.status",
        "show the members on this machine, their versions, and what their peers report",
        for_people=True,
    ),
    "preflight": Subcommand(
        "preflight.command",
        "check this machine; changes nothing",
        options.PreflightCommandOptions,
        for_people=True,
        locks=(),
        claimed=False,
    ),
    "leave": Subcommand(
        "lifecycle.leave",
        "leave the cluster: hand over the leadership, remove the member, stop etcd",
        options.LeaveOptions,
        authorize="install.removal:authorize",
        for_people=True,
        limit=600,
        removes=True,
    ),
    "uninstall": Subcommand(
        "install.uninstall",
        "uninstall everything that etcd-node installed here",
        options.UninstallOptions,
        authorize="install.removal:authorize",
        for_people=True,
        limit=1800,
        locks=("machine", "{cluster}"),
        removes=True,
    ),
    "hand-back": Subcommand(
        "install.uninstall:run_hand_back",
        "return an adopted member to its former unit, and uninstall the rest",
        options.LeaveOptions,
        for_people=True,
        limit=600,
        locks=("machine", "{cluster}"),
    ),
    "backup": _backup(
        "backup.run",
        "take a backup now; --scheduled: if one is due",
        options.BackupOptions,
        for_people=True,
    ),
    "backups": Subcommand(
        "backup.show",
        "the backups in all targets, the newest first",
        for_people=True,
        limit=0,
    ),
    "claim": Subcommand(
        "install.claim_machine",
        "preflight, and if it succeeds, install this program and claim the machine",
        options.ClaimOptions,
        locks=("machine", "{cluster}"),
        claimed=False,
    ),
    "guard": Subcommand(
        "install.guard",
        "refuse to uninstall the member, and with --safeguard to let it leave, until --remove",
        options.GuardOptions,
        authorize="install.removal:authorize",
        limit=600,
        locks=(),
    ),
    "removal-check": Subcommand(
        "install.guard:check_removal",
        "fail if an uninstall would erase a member that its cluster still lists",
        removes=True,
    ),
    "binary": Subcommand(
        "install.binary",
        "install a version of etcd; the running one is kept",
        options.BinaryOptions,
        limit=600,
        locks=("programs",),
    ),
    "tls": Subcommand(
        "pki.tls", "install CA bundle, certificate, key and CRL (stdin)", options.TlsOptions
    ),
    "config": Subcommand(
        "install.configure",
        "write etcd's configuration and its unit (stdin)",
        options.VersionOptions,
    ),
    "join": Subcommand(
        "lifecycle.join",
        "bootstrap the cluster, join it, or start the member again",
        options.JoinOptions,
        limit=600,
    ),
    "move-start": Subcommand(
        "lifecycle.move:begin", "start the member at its new address", options.MoveOptions
    ),
    "move": Subcommand(
        "lifecycle.move:finish",
        "tell the cluster the new addresses of its members (credentials on stdin)",
        options.MoveOptions,
        limit=600,
    ),
    "rollout": Subcommand(
        "lifecycle.rollout",
        "restart the member safely, if it runs outdated files",
        options.RolloutOptions,
        limit=600,
    ),
    "renewals": Subcommand(
        "clients.renewals",
        "wait for Patroni to renew its leases (request and credentials on stdin), as JSON",
        limit=300,
        locks=(),
    ),
    "endpoint": Subcommand(
        "clients.endpoint",
        "since when clients can know this member, and which members serve, as JSON",
        limit=30,
        locks=(),
    ),
    "handshakes": Subcommand(
        "clients.handshakes",
        "the failed handshakes of some hosts (stdin), as JSON; may reset their connections",
        locks=(),
    ),
    "disconnect": Subcommand(
        "clients.disconnect",
        "close the connections of all clients (credentials on stdin); the result, as JSON",
        options.DisconnectOptions,
        limit=60,
        locks=(),
    ),
    "place-leader": Subcommand(
        "member.turns.leader_zone:place",
        "hand the leadership to one of these voters, unless one has it (credentials on stdin)",
        options.LeaderOptions,
        limit=60,
        locks=(),
    ),
    "adopted": Subcommand(
        "install.adoption:finish", "record that the adoption of the member has finished"
    ),
    "access": Subcommand(
        "rbac.access", "root, its role, and `auth enable` (credentials on stdin)", AccessOptions
    ),
    "drop-role": Subcommand(
        "rbac.roles_and_users:drop_role", "remove a role", AccountOptions, removes=True
    ),
    "drop-user": Subcommand(
        "rbac.roles_and_users:drop_user", "remove a user", AccountOptions, removes=True
    ),
    "declare": Subcommand(
        "rbac.roles_and_users:declare",
        "create or update all roles and users (logins on stdin); report or --remove others",
        DeclareOptions,
        limit=600,
    ),
    "hold": Subcommand(
        "lifecycle.hold:place",
        "keep logins and certificates (stdin) valid during a credential rotation",
    ),
    "outdated-logins": Subcommand(
        "rbac.credential_rotation:print_outdated_users",
        "the users that lack their new passwords (stdin), as JSON",
        AccountOptions,
        locks=(),
    ),
    "interim-users": Subcommand(
        "rbac.credential_rotation:admit_interim",
        "create interim users with the new passwords (stdin); their names, as JSON",
        AccountOptions,
    ),
    "retire": Subcommand(
        "rbac.credential_rotation:retire",
        "set the new passwords (stdin) of held users, and delete former users and roles",
        RetireOptions,
    ),
    "release": Subcommand(
        "lifecycle.hold:release", "end a part of the hold (stdin), and revoke its certificates"
    ),
    **{
        service.command: Subcommand(
            "member.units.services",
            service.help,
            getattr(options, service.options),
            limit=service.limit,
        )
        for service in SERVICES
    },
    "backup-trial": _unlocked(
        "backup.trial",
        "try the backup targets; backup-config runs it in the sandbox of the backup service",
    ),
    "backup-first": _backup(
        "backup.run:before_change",
        "take a backup before a change that is hard to undo",
        options.BackupFirstOptions,
    ),
    "defrag-if-due": Subcommand(
        "defrag.by_rule",
        "defragment the member if its rule says so; called by its timer",
        limit=_DEFRAG_SECONDS,
        locks=(),  # The command does not wait for locks.
    ),
    "space": Subcommand(
        "defrag.on_request:space",
        "the databases of all members, as JSON, for `etcd-cluster defrag`",
        limit=0,
    ),
    "defrag": Subcommand(
        "defrag.on_request:defragment",
        "defragment under the restart lock (credentials on stdin), for `etcd-cluster defrag`",
        options.DefragOptions,
        limit=_DEFRAG_SECONDS,
        locks=("{cluster}", locking.BACKUP),
    ),
    "disarm": Subcommand(
        "defrag.on_request:disarm",
        "disarm NOSPACE if all members have room (credentials on stdin), for `etcd-cluster defrag`",
        limit=600,
        locks=(),
    ),
    "backup-replaced": _backup(
        "restore.last_backup",
        "back up the data that a restore replaces (settings on stdin)",
        options.LastBackupOptions,
    ),
    "restore-source": _unlocked(
        "restore.catalog",
        "what a restore could use (targets on stdin), as JSON",
        options.CatalogOptions,
    ),
    "restore-scopes": _unlocked(
        "restore.scope_names",
        "Patroni's scopes in the data and in a backup (targets on stdin), as JSON",
        options.CatalogOptions,
    ),
    "restore-prepare": Subcommand(
        "restore.prepare",
        "restore a backup beside the data (targets on stdin)",
        options.PrepareOptions,
        limit=3 * 3600,
        locks=("{cluster}", locking.BACKUP),
    ),
    "restore-stop": Subcommand("restore.steps:stop", "stop for a restore", options.RestoreOptions),
    "restore-read": Subcommand(
        "restore.current:send",
        "Patroni's keys and logins in the stopped member, as JSON with secrets",
        options.RestoreOptions,
    ),
    "restore-receive": Subcommand(
        "restore.current:receive",
        "keep what the other members have read (on stdin) for the switch",
        options.RestoreOptions,
    ),
    "restore-switch": Subcommand(
        "restore.steps:switch",
        "serve the restored data (credentials on stdin)",
        options.SwitchOptions,
        limit=600,
    ),
    "restore-reset": Subcommand(
        "restore.steps:reset",
        "reset this member, so that it can join the restored cluster",
        options.RestoreOptions,
    ),
    "restore-clean": Subcommand(
        "restore.steps:clean", "delete the data from before a restore", options.RestoreOptions
    ),
    "remove-member": Subcommand(
        "lifecycle.remove_member",
        "remove a member whose machine is lost",
        options.RemoveMemberOptions,
    ),
    "facts": _unlocked(
        "report.facts",
        "the state of this machine, as JSON, for `etcd-cluster status`",
        options.FactsOptions,
    ),
    "stored-scopes": _unlocked(
        "report.stored_scopes",
        "Patroni's scopes in the database file, as JSON, for `etcd-cluster status`",
        options.DataOptions,
    ),
    "inspect": _unlocked(
        "adopt.discover", "the etcds that run here, as JSON, for `etcd-cluster inspect`"
    ),
    "contents": _unlocked(
        "adopt.contents", "Patroni's scopes in the etcds here, as JSON, for `etcd-cluster arrived`"
    ),
    "archive-check": _unlocked(
        "install.archive:try_download",
        "try to download etcd (the proxy's login on stdin), for `etcd-cluster init`",
        options.BinaryOptions,
    ),
    "backup-files": _unlocked(
        "backup.show:files",
        "the files in a directory or a target (stdin), as JSON, for `etcd-cluster backups`",
        options.BackupFilesOptions,
    ),
    "backup-verify": Subcommand(
        "backup.verify",
        "restore a snapshot (stdin) to verify it, for `etcd-cluster backup-verify`",
        options.BackupVerifyOptions,
        limit=3600,
        locks=(locking.BACKUP,),
    ),
    "metrics": _unlocked(
        "report.metrics", "node metrics for Prometheus; --save into a file", options.MetricsOptions
    ),
    "serve-metrics": _unlocked(
        "report.serve_metrics", "serve the saved metrics to one connection", needs_root=False
    ),
    "etcdctl": _unlocked(
        "install.etcdctl",
        "run etcdctl with this machine's endpoint and certificates; $ETCD_CLUSTER names the"
        " cluster",
        for_people=True,
        needs_root=False,
        raw=True,
    ),
    "fence": _unlocked(
        "fence.watch", "stop the member once a peer serves a later restore; called by its own unit"
    ),
    "relay": _unlocked(
        "member.process.relay",
        "run etcd while its member list has former addresses; called by its unit",
        needs_root=False,
        raw=True,
    ),
    "stamp": _unlocked(
        "member.process.start:stamp", "record what etcd is started with; called by its unit"
    ),
}


def _require_known_format(given: options.Options) -> None:
    if data := formats.data_to_check(given):
        data_disk.require_answer(getattr(given, "name", "") or "this machine", data)
    formats.require_known_on_node(given)


def _require_disks(run: Run) -> None:
    data = required_disks.recorded_data(run.paths)
    if data and required_disks.uses_data(run):
        data_disk.require_answer(claim_file.read_holder(run.paths).name, Path(data))
    required_disks.require(run)


NODE = Program(
    "etcd-node",
    RUN,
    "Runs the etcd members of this machine. Every command may be run again"
    " after\nan interruption. `--cluster` defaults to etcd.",
    COMMANDS,
    "runtime.claim_file:authorize",
    lambda run: systemd.journal_tail(run.paths.unit),
    """
Confirm `leave`, `uninstall` and `hand-back` with --name NAME --yes. Without them, they only show
what would happen. Root's credentials are read from standard input, as one line of
JSON: {"name": "root", "password": "..."}. A second line may have the previous password.""",
    _require_known_format,
    lambda options: claim_file.terms(Paths(options.cluster)),
    _require_disks,
    "probes.survey:explain_run",
    around=last_refusal.recording,
)
