"""Encrypting backups with the program `age`. Nodes have only the recipients' public keys."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system import packages, process
from etcd_component.shared.io.output import doing, refuse

if TYPE_CHECKING:
    from collections.abc import Iterable


def encrypt(source: Path, target: Path, recipients: Iterable[str]) -> None:
    """Write an encrypted copy. Raises Refusal."""
    doing("encrypting the backup")
    options = [word for recipient in recipients for word in ("-r", recipient)]
    done = process.run("age", *options, "-o", str(target), str(source))
    done.refuse_local_fault("age", target.parent)
    if not done.ok:
        refuse(f"age cannot encrypt the backup: {done.err.strip()}")


def ensure_installed() -> None:
    """Install the distribution's package age if the program is missing. Raises Refusal."""
    if process.exists("age"):
        return
    doing("installing the package age")
    done = packages.install("age")
    done.refuse_local_fault("the installation of age", Path("/var"))
    packages.require(
        done,
        "backups are encrypted with the program age, which this machine lacks, and its package"
        " cannot be installed; " + packages.WAYS_TO_AGE + ". Then run `pulumi up` again",
    )
