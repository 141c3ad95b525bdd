"""Writes the table of etcd's faults in docs/operations/versions.md from the minor versions."""

from collections.abc import Callable, Iterator
from itertools import groupby
from typing import Final

from dev.reference import markdown
from etcd_component.etcd_api import minors, versions

_PATCHES: Final = 200
"""No minor version has had nearly as many releases."""

FAULTS: Final = {
    versions.skips_checks_in_nested_transactions: (
        "**Neither passwords nor prefixes protect any key**, because nested transactions skip the"
        " permission checks (CVE-2026-33343)."
    ),
    versions.reads_beyond_permission: "**A user can read all keys that sort after its own.**",
    versions.skips_checks_under_alarm: (
        "Once `NOSPACE` or `CORRUPT` is raised, changes skip the permission checks, so that **any"
        " user can turn authentication off**."
    ),
    versions.keeps_idle_handshakes: (
        "Anybody who reaches a TLS port, even without a certificate, can exhaust the member's"
        " memory with idle connections (CVE-2026-73500)."
    ),
    versions.leaks_watch_events: (
        "A user who may read one key can watch all later keys (GHSA-xg4h-6gfc-h4m8)."
    ),
    versions.lists_members_without_login: (
        "A certificate without a password can compact the history, raise and disarm alarms, list"
        " the members, and use leases (CVE-2026-33413)."
    ),
    versions.skips_checks_in_transaction_writes: (
        "A write within a transaction can return the former value, or attach a lease, without the"
        " permission for that."
    ),
    versions.lists_members_for_root_only: (
        "**Patroni cannot start** without the role `root`, which the member list requires."
    ),
    versions.reports_status_to_root_only: "`Status`, which Cilium calls, requires the role `root`.",
    versions.forgets_learner_in_update: (
        "A learner with a new address or peer port is listed as a voter, so that edit is refused."
    ),
    versions.defragments_unsafely: (
        "**`etcdctl defrag` can corrupt data.** `etcd-cluster defrag` and the timer avoid that"
        " by a restart."
    ),
    versions.defragments_without_flush: (
        "**A power cut after `etcdctl defrag` can lose later writes**, unless you run `sync`."
        " `etcd-cluster defrag` and the timer flush the new file."
    ),
    versions.overlooks_silent_peer: (
        "A stream between two members can take minutes to notice that the other end is silent."
    ),
}


def tables() -> dict[str, str]:
    """Return the table by the name of its marker."""
    rows = ((", ".join(affected(fault)), text) for fault, text in FAULTS.items())
    return {"faults": markdown.table(("releases", "fault"), rows)}


def affected(has_fault: Callable[[str], bool]) -> Iterator[str]:
    """Yield each range of supported releases that have the fault."""
    for minor in minors.SUPPORTED.values():
        patches = range(versions.numbers(minor.first_supported)[2], _PATCHES)
        releases = (f"{minor.name}.{patch}" for patch in patches)
        for is_faulty, (first, *later) in groupby(releases, has_fault):
            if is_faulty:
                yield f"{first} to {later[-1]}" if later else first
