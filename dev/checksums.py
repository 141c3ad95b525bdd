"""Add releases of etcd to the project's table of checksums, from the SHA256SUMS of each release.

    python -m dev.checksums PATH|URL...

The files are fetched and read by the code of `etcd-cluster checksums`.
A newer release of the default minor version also becomes the default of `etcd_version`.
"""

import json
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from etcd_component.cli.commands.checksums import read
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import is_older, minor_of
from etcd_component.model import releases
from etcd_component.model.errors import InvalidValue

TABLE = Path(__file__).parents[1] / "etcd_component/data/checksums.json"


def merged(table: Mapping[str, Any], listed: releases.Checksums) -> dict[str, Any]:
    """The table with the releases of a SHA256SUMS file, newest first.

    Raises InvalidValue if the file has no checksum of a supported release and architecture, or
    another one than the table: a published release never changes. The file replaces checksums
    that the table has at second hand.
    """
    known = {version.removeprefix("v"): sums for version, sums in table["checksums"].items()}
    second_hand = dict(table["second_hand"])
    for version, sums in listed.items():
        if is_older(minors.NEWEST.name, minor_of(version)):
            raise InvalidValue(
                f"etcd {minor_of(version)} is not supported yet",
                "first add its record to etcd_component/etcd_api/minors.py, as"
                ' "A new minor version of etcd" in docs/contributing/recipes.md describes',
            )
        releases.require_supported(version)
        new = {arch: sums[arch] for arch in releases.ARCHITECTURES if arch in sums}
        missing = [arch for arch in releases.ARCHITECTURES if arch not in new]
        if missing:
            raise InvalidValue(
                f"it has no checksum of etcd {version} for {' and '.join(missing)}",
                "use the SHA256SUMS file of the official release",
            )
        if second_hand.pop(f"v{version}", None):
            known[version] = new
        if known.setdefault(version, new) != new:
            raise InvalidValue(
                f"its checksums of etcd {version} differ from those in {TABLE.name}",
                "find out which file was tampered with before you use either",
            )
    order = sorted(known, key=releases.number, reverse=True)
    checksums = {f"v{version}": known[version] for version in order}
    return {**table, "second_hand": second_hand, "checksums": checksums}


def main(table: Path = TABLE) -> int:
    """Update the table; return 1 with a message if a source is unusable."""
    sources = [source for source in sys.argv[1:] if source]
    if not sources:
        url = releases.checksums_url("VERSION")
        print(f"Which release? Write FROM= with a path, or {url}", file=sys.stderr)
        return 1
    before = json.loads(table.read_text(encoding="utf-8"))
    after = before
    for source in sources:
        try:
            after = merged(after, read(source))
        except InvalidValue as error:
            print(f"{source}: {error.problem}; {error.fix}. No changes were made.", file=sys.stderr)
            return 1
    had = before["checksums"].keys() - (before["second_hand"].keys() - after["second_hand"].keys())
    added = [version for version in after["checksums"] if version not in had]
    if added:
        table.write_text(json.dumps(after, indent=1), encoding="utf-8")
    print(f"{table.name}: {'added ' + ', '.join(added) if added else 'no new releases'}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
