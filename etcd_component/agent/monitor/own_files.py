"""Which files in the monitor's configuration directory `pulumi up` has installed.

An administrator may add rules or dashboards there. Those are never deleted.
"""

from __future__ import annotations

import re
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from etcd_component.shared.io import files
from etcd_component.shared.machine.monitor_paths import CONFIGURATION, INSTALLED

if TYPE_CHECKING:
    from collections.abc import Collection

FOLDERS = {
    "config": ("targets", "targets-node", "rules"),
    "dashboards": ("dashboards",),
    "secrets": ("pki", "tls", "login"),
}
"""The folders of each kind of files that are installed together."""


def names() -> set[str]:
    """Return the paths of the installed files, relative to the configuration directory."""
    return (
        set(files.read_text(INSTALLED).split()) if INSTALLED.exists() else _infer_from_release_0_5()
    )


def record(installed: Collection[str]) -> None:
    """Replace the list of the installed files. Raises Refusal."""
    files.atomic_write(INSTALLED, "".join(f"{name}\n" for name in sorted(installed)))


def remove(unwanted: Collection[str]) -> None:
    """Delete installed files, and the folders inside `FOLDERS` that this leaves empty."""
    # Delete scrape.yml last. Releases up to 0.5 kept no list of the installed files, so a run after
    # an interruption needs scrape.yml to find the other files.
    for name in sorted(unwanted, key=lambda name: name == "scrape.yml"):
        files.remove(CONFIGURATION / name)
        folders = list(PurePosixPath(name).parents)[:-2]
        files.remove_if_empty(*(CONFIGURATION / folder for folder in folders))


def _infer_from_release_0_5() -> set[str]:
    """Return the files that releases up to 0.5 installed.

    Those releases kept no list, but their file names follow from the scraped clusters.
    """
    scraped = re.findall(r"/targets/(\S+)\.yml", files.read_text(CONFIGURATION / "scrape.yml"))
    cluster = f"({'|'.join(map(re.escape, scraped))})"
    own = re.compile(
        r"url|scrape\.yml|rules/(recording|alerting|model)\.yml"
        r"|login/password|tls/(ca\.crt|server\.crt|server\.key)"
        rf"|targets(-node)?/{cluster}\.yml|pki/{cluster}/(ca\.crt|client\.crt|client\.key)"
        rf"|dashboards/vmui/(0-all|1-{cluster}|2-{cluster}-\d+)\.json"
    )
    present = (path.relative_to(CONFIGURATION).as_posix() for path in files.walk(CONFIGURATION))
    return set(filter(own.fullmatch, present))
