"""Command `stored-scopes`: print Patroni's scopes from the database file.

The file is read directly, because a login would need a quorum.
"""

from __future__ import annotations

from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

from etcd_component.agent.probes import runner
from etcd_component.shared.io.output import print_json
from etcd_component.shared.patroni import parser
from etcd_component.shared.restore import database_file, patroni_keys

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import DataOptions

_SECONDS = 3.0
"""The timeout, so that a large database or a hanging disk cannot hold up the status."""


def run(run: Run[DataOptions]) -> None:
    """Print the scopes and the file's revision; an empty object if it cannot be read in time."""
    file = Path(run.options.data, "member", "snap", "db")
    results, _ = runner.gather({"file": lambda: _read(file)}, _SECONDS)
    print_json(results.get("file", {}))


def _read(file: Path) -> dict[str, Any]:
    scopes = parser.parse_scopes(patroni_keys.read(file))
    return {"revision": database_file.read(file).revision, "scopes": [*map(asdict, scopes)]}
