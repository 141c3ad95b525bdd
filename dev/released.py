"""The programs of released commits, from the history of this checkout."""

import subprocess
from pathlib import Path
from typing import Final

COMMITS: Final = {
    "0.1": "14f4cd0",
    "0.2": "3084fbe",
    "0.3": "5bddb329",
    "0.4": "158b729b",
    "0.5": "859cf32f",
    "0.6": "0e53bf64",
    "0.7": "0407c2db",
    "0.8": "1804f221",
    "0.9": "ff958651",
    "0.10": "b181ba89",
    "0.11": "d27c02c40",
    "0.12": "01bfc5851",
}
"""The commit of each release."""

FORMATS: Final = ("0.1", "0.2", "0.3", "0.7", "0.9")
"""The releases that introduced a stored format."""

_CHECKOUT: Final = Path(__file__).parents[1]
_PROGRAM: Final = ("Pulumi.yaml", "__main__.py", "etcd_component")


def commit_of(release: str) -> str:
    """The commit of a release, or of any revision of git. Raises LookupError if it is unknown."""
    revision = f"{COMMITS.get(release, release)}^{{commit}}"
    found = subprocess.run(
        ["git", "-C", _CHECKOUT, "rev-parse", "--verify", "--end-of-options", revision],
        capture_output=True,
        text=True,
        check=False,
    )
    if found.returncode != 0:
        raise LookupError(
            f"cannot find {release} ({found.stderr.strip()}): name a commit, or one of the releases"
            f" {', '.join(COMMITS)}. In a shallow clone, run `git fetch --unshallow`"
        )
    return found.stdout.strip()


def unpack(release: str, directory: Path) -> None:
    """Write the program of a release or a commit into a directory; it runs in today's environment.

    Raises LookupError if the checkout lacks the commit.
    """
    commit = commit_of(release)
    archive = subprocess.run(
        ["git", "-C", _CHECKOUT, "archive", commit, *_PROGRAM], capture_output=True, check=False
    )
    if archive.returncode != 0:
        raise LookupError(
            f"cannot read the program of {release}: {archive.stderr.decode().strip()}"
        )
    directory.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
