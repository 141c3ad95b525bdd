"""Where the links and topics lead that releases have printed, or written into users' files."""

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
"""The released paths that no page has today. The site forwards them; `help` ignores folders."""

# fmt: off
TOPICS: Final = {
    "access/if-it-is-lost": "access/reset-a-lost-root-password",
    "automation-api": "component/run-clusters-with-the-automation-api",
    "backup/keep-them-off-the-nodes": "backup/keep-backups-off-the-nodes",
    "certificates/a-ca-without-its-key": "company-ca/a-ca-without-its-key",
    "check-health": "change-a-setting/health-check-and-drift",
    "connect-clients/declare-the-client-and-write-its-files":
        "copy-files/declare-the-client-and-write-its-files",
    "dashboards": "set-up-monitoring/dashboards",
    "dead-machine/a-member-cannot-run-with-its-data":
        "dead-machine/rejoin-a-member-that-has-lost-its-data",
    "dead-machine/a-node-is-away": "dead-machine/one-node-is-down",
    "dependent-units": "nodes/units-that-depend-on-etcds",
    "disks": "nodes/missing-disks",
    "empty-project": "new-project/an-empty-project",
    "fencing": "restore/fencing-after-a-restore",
    "glossary": "limits/glossary",
    "how-it-works": "certificates/rotate-the-ca",
    "kubernetes": "certificate-logins/kubernetes",
    "logs": "set-up-monitoring/logs",
    "machines": "clouds/machines-from-the-same-program",
    "members/new-addresses": "members/change-a-members-ip-address",
    "network": "troubleshooting/the-network-between-nodes",
    "new-addresses": "members/change-a-members-ip-address",
    "new-project/the-lab": "lab",
    "notifications": "set-up-monitoring/alerts-by-mail-and-chat",
    "openssh/sudo-passwords": "nodes/sudo-passwords",
    "own-program/use-the-component-from-other-languages": "other-languages",
    "patroni/2-write-its-files": "copy-files/declare-the-client-and-write-its-files",
    "patroni/3-copy-them-to-each-database-server": "copy-files/patroni-and-vip-manager-by-hand",
    "patroni/4-start-patroni": "patroni/3-start-patroni",
    "patroni/5-turn-the-failsafe-mode-on": "patroni/4-turn-the-failsafe-mode-on",
    "patroni/versions": "patroni/supported-versions-of-patroni",
    "restart": "reboot",
    "restore/a-drill-practise-the-loss-of-all-machines": "drill",
    "restore/delete-the-former-data": "restore/undo-a-restore",
    "restore/forget-a-machine-that-is-wiped": "missed-restore/forget-a-machine-that-is-wiped",
    "restore/sources": "restore/restore-from-a-snapshot-file",
    "restore/take-a-machine-back": "missed-restore/take-a-machine-back",
    "restore/the-survivors-keys-are-outdated": "restore/the-quorum-is-lost-for-good",
    "restore/what-you-must-do": "restore/fencing-after-a-restore",
    "restore/when-the-fence-fails": "missed-restore/when-the-fence-fails",
    "revoke-access": "access/revoke-a-clients-access",
    "state/pinned-host-keys": "openssh/pinned-host-keys",
    "state/ssh-logins": "openssh/ssh-logins",
    "state/switch-the-transport": "openssh/switch-the-transport",
    "teams": "state/teams-and-pipelines",
    "turns": "half-done/one-member-at-a-time",
    "users-and-roles": "access/users-roles-and-passwords",
    "values": "inventory/values-and-files",
    "zones": "sizing/zones",
    "zones/the-leaders-zone": "sizing/the-leaders-zone",
}
"""The present topic of each released page or section that has another name. Never delete a row."""
# fmt: on


def today(page: str, section: str) -> str:
    """Return the present topic of a page, or of its section if one is given."""
    present = TOPICS.get(page, page)
    if not section:
        return present
    moved_with_page = f"{present.partition('/')[0]}/{section}"
    return TOPICS.get(f"{page}/{section}") or TOPICS.get(moved_with_page, moved_with_page)
