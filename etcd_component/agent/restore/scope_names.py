"""`restore-scopes`: the prefixes of Patroni's scopes, for the preview of a restore."""

from __future__ import annotations

import contextlib
import json
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.restore import kept, source
from etcd_component.agent.system import mounts, process
from etcd_component.shared.io.output import Refusal, print_json
from etcd_component.shared.machine import scratch
from etcd_component.shared.restore import patroni_keys
from etcd_component.shared.restore.kept_data import is_kept_name

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import CatalogOptions


def run(run: Run[CatalogOptions]) -> None:
    """Print the scopes in the member's data and in --source, as far as they can be read.

    `current` has those in the member's data, and is None if the member has no data.
    """
    options, data, known = run.options, Path(run.options.data), json.loads(run.stdin)
    mounts.require(data)
    database = kept.database(data / "member")
    found = patroni_keys.prefixes_in(database)
    current = sorted(found) if database.is_file() else None
    if is_kept_name(options.source):
        found |= patroni_keys.prefixes_in(kept.database(data / options.source))
    # Skip an encrypted backup if age is missing, because a preview must not install it.
    elif options.source and (not known["identities"] or process.exists("age")):
        with scratch.directory("etcd-restore-") as work, contextlib.suppress(Refusal):
            snapshot = source.fetch(options.cluster, options.source, known, Path(work))
            found |= patroni_keys.prefixes_in(snapshot.file)
    print_json({"scopes": sorted(found), "current": current})
