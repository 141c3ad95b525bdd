"""Redirects for the links and topics that earlier releases have printed or written into files.

A topic is the name of a page or section, as in `etcd-cluster help PAGE/SECTION`.
"""

import tomllib
from pathlib import Path
from typing import Final

PATHS: Final = (
    "docs/access.md",
    "docs/adoption.md",
    "docs/certificate-logins.md",
    "docs/closed-networks.md",
    "docs/clouds.md",
    "docs/configuration.md",
    "docs/disks.md",
    "docs/fencing.md",
    "docs/half-done.md",
    "docs/how-it-works.md",
    "docs/inventory.md",
    "docs/lost-state.md",
    "docs/move-patroni.md",
    "docs/on-call.md",
    "docs/operations/restore.md",
    "docs/operations/revoke-access.md",
    "docs/other-languages.md",
    "docs/own-program.md",
    "docs/reference/certificate-logins.md",
    "docs/reference/closed-networks.md",
    "docs/reference/clouds.md",
    "docs/reference/company-ca.md",
    "docs/reference/copy-files.md",
    "docs/reference/openssh.md",
    "docs/reference/other-languages.md",
    "docs/status.md",
    "docs/upgrading.md",
    "docs/zones.md",
)
"""The paths of pages that earlier releases had, and that have moved since.

The documentation site redirects these paths. `etcd-cluster help` finds a page by its file name,
whatever the folder.
"""

_TABLES: Final = tomllib.loads(Path(__file__).with_name("former_topics.toml").read_text("utf-8"))
TOPICS: Final[dict[str, str]] = _TABLES["pages"] | {
    f"{page}/{section}": present
    for page, sections in _TABLES["sections"].items()
    for section, present in sections.items()
}
"""The current topic of each released page or section that was renamed."""


def current_topic(page: str, section: str) -> str:
    """Return the current topic of a page, or of its section if one is given."""
    present = TOPICS.get(page, page)
    if not section:
        return present
    moved_with_page = f"{present.partition('/')[0]}/{section}"
    return TOPICS.get(f"{page}/{section}") or TOPICS.get(moved_with_page, moved_with_page)
