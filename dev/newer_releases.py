"""Say whether etcd has newer releases than the project's table of checksums.

    git ls-remote --tags https://github.com/etcd-io/etcd | python -m dev.newer_releases

A scheduled workflow runs it. It is not a test, because its result changes without a commit.
"""

import re
import sys
from collections.abc import Collection, Iterator

from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import is_older, minor_of
from etcd_component.model import releases

_RELEASE_TAG = re.compile(r"refs/tags/v(\d+\.\d+\.\d+)$", re.MULTILINE)


def missing(released: Collection[str]) -> Iterator[str]:
    """A sentence for each supported or later minor version whose newest release is unknown."""
    newest = {minor_of(each): each for each in sorted(released, key=releases.number)}
    for minor, version in newest.items():
        known = releases.newest(minor)
        if is_older(minors.NEWEST.name, minor):
            yield (
                f"etcd {version} is released, and {minor} is not supported yet. Follow"
                ' "A new minor version of etcd" in docs/contributing/recipes.md.'
            )
        elif known and is_older(known, version):
            yield (
                f"etcd {version} is released, and the table ends at {known}. Read its changelog,"
                f" and run: make checksums FROM={releases.checksums_url(version)}"
            )


def main() -> int:
    """Return 1 if the table is out of date, and 2 if standard input has no tag of a release."""
    released = _RELEASE_TAG.findall(sys.stdin.read())
    if not released:
        print("No release was found. Pass the output of `git ls-remote --tags`.", file=sys.stderr)
        return 2
    sentences = [*missing(released)]
    print("\n".join(sentences) or "The table has the newest release of each minor version.")
    return 1 if sentences else 0


if __name__ == "__main__":
    sys.exit(main())
