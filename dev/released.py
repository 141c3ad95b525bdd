"""The programs of released commits, from the history of this checkout."""

import subprocess
from pathlib import Path
from typing import Final

COMMITS: Final = {"0.1": "14f4cd0", "0.2": "3084fbe", "0.3": "5bddb329"}
"""The commit of each release."""

_CHECKOUT: Final = Path(__file__).parents[1]
_PROGRAM: Final = ("Pulumi.yaml", "__main__.py", "etcd_component")


def unpack(release: str, directory: Path) -> None:
    """Write the Pulumi program of a release into a directory; it runs in today's environment.

    Raises LookupError if the checkout lacks the commit.
    """
    commit = COMMITS[release]
    archive = subprocess.run(
        ["git", "-C", _CHECKOUT, "archive", commit, *_PROGRAM], capture_output=True, check=False
    )
    if archive.returncode != 0:
        raise LookupError(
            f"cannot read commit {commit} of release {release}: {archive.stderr.decode().strip()}."
            " In a shallow clone, run `git fetch --unshallow`"
        )
    directory.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
