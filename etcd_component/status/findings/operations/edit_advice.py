"""Advice on correcting a declared version or quota that the nodes refuse to apply.

Nothing here performs I/O.
"""

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.shared.members import version
from etcd_component.shared.space import quota
from etcd_component.status.results import Row


def find_correction(rows: tuple[Row, ...]) -> Remedy | None:
    """Return the edit that corrects a version or quota which the nodes refuse, or None.

    The state records the version and the quota of the last update even if that update applied
    neither, so the refused values can be compared with the running ones.
    """
    return _version_correction(rows) or _quota_correction(rows)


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
