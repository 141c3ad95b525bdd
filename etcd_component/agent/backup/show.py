"""Commands `backups` and `backup-files`: list the backups and files in the backup targets."""

from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING

from etcd_component.advice.text import join
from etcd_component.agent.backup.targets import open_store
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.backups.storing import Target
from etcd_component.shared.backups.table import format_table
from etcd_component.shared.io.output import print_json, refusing, say
from etcd_component.shared.protocol.backup_settings import BackupSettings

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import BackupFilesOptions


def run(run: Run) -> None:
    """List the backups in all targets. The exit status is 1 if one cannot be read."""
    paths = run.paths
    settings = BackupSettings.load(paths)
    all_answer = True
    for name, arguments in settings.targets.items():
        try:
            target = Target(name, paths.cluster, open_store(arguments), settings.stack)
            held = target.listing()
        except StoreError as error:
            all_answer = False
            say(f"{name}: {error}")
            continue
        say(f"{target}:")
        say(join("\n", format_table(held, time.time())))
    if not all_answer:
        raise SystemExit(1)


def files(run: Run[BackupFilesOptions]) -> None:
    """Print the names and sizes of the files in --directory, or in the target on stdin, as JSON."""
    directory = run.options.directory
    with refusing(ValueError, "the target on standard input is not JSON"):
        target: dict[str, object] = (
            {"kind": "directory", "directory": directory} if directory else json.loads(run.stdin)
        )
    if target.get("credentials") == "instance_role":
        # Do not wait for the cloud instance's role to become valid: a person waits for this
        # listing, and another voter may have a valid role.
        target["awaits_role"] = False
    with refusing(StoreError):
        print_json({"files": open_store(target).files()})
