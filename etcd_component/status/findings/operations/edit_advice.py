"""Advice on correcting a declared version or quota that the nodes refuse, or a full quota.

Nothing here performs I/O.
"""

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.shared.members import version
from etcd_component.shared.space import quota
from etcd_component.shared.values.sizes import MIB
from etcd_component.status.results import Row


def find_correction(rows: tuple[Row, ...]) -> Remedy | None:
    """Return the edit that corrects a version or quota which the nodes refuse, or None.

    The state records the version and the quota of the last update even if that update applied
    neither, so the refused values can be compared with the running ones.
    """
    return _version_correction(rows) or _quota_correction(rows)


def advise_higher_quota(rows: tuple[Row, ...]) -> Remedy:
    """Return the edit for a database that fills its quota: half as much again, if that is safe.

    The database is then below the share of the quota at which the status warns. Each disk must
    hold it twice, for a defragmentation. A full disk stops etcd, and a full quota only its writes.
    """
    present = max(max(row.highest_quota, row.observed.size) for row in rows)
    mib = -(-present * 3 // (2 * MIB))
    rooms = (
        disk.free + row.observed.size
        for row in rows
        if row.facts
        for disk in row.facts.disks
        if disk.data
    )
    if mib * MIB > min([quota.MAX_QUOTA, *(room // 2 for room in rooms)]):
        return Remedy(
            "raise {edit}, to at most {most} GiB and half of each node's space for etcd",
            edit=Edit("etcd_quota", EditKind.RAISE),
            most=quota.MAX_QUOTA >> 30,
        )
    gib, rest = divmod(mib, 1024)
    return Remedy("set {edit}", edit=Edit("etcd_quota", f"{mib}MiB" if rest else f"{gib}GiB"))


def _version_correction(rows: tuple[Row, ...]) -> Remedy | None:
    voters = [row for row in rows if row.observed.is_voter and row.observed.version]
    survey = version.Survey(tuple(row.observed for row in voters))
    for row in voters:
        running, wanted = row.observed.version, row.declared.version if row.declared else ""
        if not (wanted and version.is_change(running, wanted)):
            continue
        change = version.VersionChange(row.name, running, wanted, survey)
        found = version.skip_objection(change.begin, change.desired) or version.objection(change)
        if found:
            return Remedy("{problem}: {fix}", problem=found.problem, fix=found.fix)
    return None


def _quota_correction(rows: tuple[Row, ...]) -> Remedy | None:
    for row in sorted(rows, key=lambda row: -row.observed.size):
        seen, wanted = row.observed, row.declared.quota if row.declared else 0
        if objection := quota.lowering_objection(row.name, seen.size, seen.quota, wanted):
            return Remedy("{objection}. Then run {up}", objection=objection, up=UP)
    return None
