"""Where the links and topics lead that releases have printed, or written into users' files."""

from typing import Final

# fmt: off
LINKS: Final = {
    "access.md": "docs/clients/access.md",
    "access.md#tokens":
        "docs/clients/access.md#tokens",
    "adoption.md": "docs/move-in/adoption.md",
    "adoption.md#a-cluster-without-a-quorum":
        "docs/move-in/adoption.md#a-cluster-without-a-quorum",
    "certificate-logins.md": "docs/clients/certificate-logins.md",
    "clients/patroni.md#2-write-its-files":
        "docs/clients/connect-clients.md#declare-the-client-and-write-its-files",
    "clients/patroni.md#3-copy-them-to-each-database-server":
        "docs/clients/connect-clients.md#patroni-and-vip-manager-by-hand",
    "clients/patroni.md#4-start-patroni":
        "docs/clients/patroni.md#3-start-patroni",
    "clients/patroni.md#5-turn-the-failsafe-mode-on":
        "docs/clients/patroni.md#4-turn-the-failsafe-mode-on",
    "closed-networks.md": "docs/plan/closed-networks.md",
    "closed-networks.md#a-proxy":
        "docs/plan/closed-networks.md#a-proxy",
    "clouds.md": "docs/programs/clouds.md",
    "configuration.md": "docs/reference/configuration.md",
    "configuration.md#arguments":
        "docs/reference/configuration.md#arguments",
    "disks.md": "docs/plan/nodes.md#missing-disks",
    "emergencies/restore.md#a-drill-practise-the-loss-of-all-machines":
        "docs/operations/drill.md",
    "emergencies/restore.md#delete-the-former-data":
        "docs/emergencies/restore.md#undo-a-restore",
    "emergencies/restore.md#forget-a-machine-that-is-wiped":
        "docs/emergencies/missed-restore.md#forget-a-machine-that-is-wiped",
    "emergencies/restore.md#take-a-machine-back":
        "docs/emergencies/missed-restore.md#take-a-machine-back",
    "emergencies/restore.md#the-survivors-keys-are-outdated":
        "docs/emergencies/restore.md#the-quorum-is-lost-for-good",
    "emergencies/restore.md#what-you-must-do":
        "docs/emergencies/restore.md#fencing-after-a-restore",
    "emergencies/restore.md#when-the-fence-fails":
        "docs/emergencies/missed-restore.md#when-the-fence-fails",
    "fencing.md": "docs/emergencies/restore.md#fencing-after-a-restore",
    "half-done.md": "docs/reference/half-done.md",
    "how-it-works.md": "docs/operations/certificates.md#rotate-the-ca",
    "inventory.md": "docs/reference/inventory.md",
    "lost-state.md": "docs/emergencies/lost-state.md",
    "move-patroni.md": "docs/move-in/move-patroni.md",
    "move-patroni.md#if-the-old-etcd-cannot-be-read":
        "docs/move-in/move-patroni.md#if-the-old-etcd-cannot-be-read",
    "move-patroni.md#special-cases":
        "docs/move-in/move-patroni.md#special-cases",
    "move-patroni.md#switch-patroni":
        "docs/move-in/move-patroni.md#switch-patroni",
    "on-call.md": "docs/emergencies/on-call.md",
    "operations/backup-targets.md": "docs/operations/backup-targets.md",
    "operations/backup-targets.md#a-command":
        "docs/operations/backup-targets.md#a-command",
    "operations/backup.md": "docs/operations/backup.md",
    "operations/certificates.md": "docs/operations/certificates.md",
    "operations/certificates.md#rotate-the-ca":
        "docs/operations/certificates.md#rotate-the-ca",
    "operations/defrag.md": "docs/operations/defrag.md",
    "operations/restore.md": "docs/emergencies/restore.md",
    "operations/revoke-access.md": "docs/clients/access.md#revoke-a-clients-access",
    "operations/versions.md": "docs/operations/versions.md",
    "other-languages.md": "docs/programs/own-program.md#use-the-component-from-other-languages",
    "own-program.md": "docs/programs/own-program.md",
    "programs/other-languages.md":
        "docs/programs/own-program.md#use-the-component-from-other-languages",
    "status.md": "docs/reference/status.md",
    "upgrading.md": "docs/reference/upgrading.md",
    "zones.md": "docs/plan/sizing.md#zones",
    "zones.md#the-leaders-zone":
        "docs/plan/sizing.md#the-leaders-zone",
}
"""By each released link below `docs`, its present place. Never delete a row.

`make docs` writes a file at the former path of each page that has moved. `docs/alerts.md` and the
schemas have no rows, because they never move.
"""
# fmt: on

TOPICS: Final = {
    "automation-api": "docs/programs/own-program.md#run-clusters-with-the-automation-api",
    "check-health": "docs/operations/change-a-setting.md#health-check-and-drift",
    "dashboards": "docs/monitoring/set-up-monitoring.md#dashboards",
    "dependent-units": "docs/plan/nodes.md#units-that-depend-on-etcds",
    "empty-project": "docs/start/new-project.md#an-empty-project",
    "glossary": "docs/start/limits.md#glossary",
    "kubernetes": "docs/clients/certificate-logins.md#kubernetes",
    "lab": "docs/start/new-project.md#the-lab",
    "logs": "docs/monitoring/set-up-monitoring.md#logs",
    "machines": "docs/programs/clouds.md#machines-from-the-same-program",
    "network": "docs/emergencies/troubleshooting.md#the-network-between-nodes",
    "new-addresses": "docs/operations/members.md#new-addresses",
    "notifications": "docs/monitoring/set-up-monitoring.md#alerts-by-mail-and-chat",
    "restart": "docs/operations/reboot.md",
    "teams": "docs/plan/state.md#teams-and-pipelines",
    "turns": "docs/reference/half-done.md#one-member-at-a-time",
    "users-and-roles": "docs/clients/access.md#users-roles-and-passwords",
    "values": "docs/reference/inventory.md#values-and-files",
}
"""The other topics of released versions of `etcd-cluster help`. They need no file."""


def moved() -> list[str]:
    """The former paths of the pages that are somewhere else now."""
    return [f"docs/{old}" for old, new in LINKS.items() if "#" not in old and new != f"docs/{old}"]


def today(path: str, anchor: str) -> str:
    """The present link for a page, or for its section if there is an anchor."""
    name = path.removeprefix("docs/")
    page = LINKS.get(name, path)
    if not anchor:
        return page
    return LINKS.get(f"{name}#{anchor}", f"{page.partition('#')[0]}#{anchor}")
