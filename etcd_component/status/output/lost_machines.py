"""The lines after "Fix:" for the case that a machine cannot be started again.

They are no steps of the fix, because only a person can know that a machine is gone for good.
"""

from collections.abc import Iterator, Sequence

from etcd_component.advice.remedy import UP, Action, Edit, Manual, Step
from etcd_component.advice.text import Text, either
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.output.fix_text import host_line
from etcd_component.status.output.layout import TextLayout
from etcd_component.status.results import Report, Row
from etcd_component.status.triage.fix import make_runnable

_TOO_FEW = "Only if too few machines can come back"
_FROM_SURVIVOR = "`etcd-cluster help restore/the-quorum-is-lost-for-good`"
_FROM_BACKUP = "`etcd-cluster help restore/all-machines-are-gone`"
_REPLACE = "`etcd-cluster help dead-machine/replace-a-machine-that-will-never-come-back`"


def lines(steps: Sequence[Step], report: Report, layout: TextLayout) -> Iterator[str]:
    """Yield the section of the manual and the edits, if the fix is to start a machine."""
    manual = (each for each in steps if isinstance(each, Manual) and not each.server)
    if not any(each.action is Action.START_MACHINE for each in manual):
        return
    words, edits = _advise_replacement(report) if report.has_quorum else _advise_restore(report)
    if not words:
        return
    yield from layout.wrap("", words)
    for edit in edits:
        line = edit.render(layout.terms)
        if edit.instance:
            line = host_line(edit, report.cluster, report.rows)
        yield f"    {layout.words(line)}"


def _advise_replacement(report: Report) -> tuple[str, list[Edit]]:
    if not (lost := _mark_as_lost(report)):
        return "", []
    words = Text(
        "Only if a machine is gone for good, follow {section}: add its successor, set this for"
        " that machine in the {inventory}, and run {up}:",
        section=_REPLACE,
        up=make_runnable(UP, report.cluster, report.stack),
    )
    return words, lost


def _advise_restore(report: Report) -> tuple[str, list[Edit]]:
    survivors = [row for row in report.rows if row.declared and _has_data(row)]
    if not survivors:
        return f"{_TOO_FEW}, follow {_FROM_SURVIVOR}, or without a survivor {_FROM_BACKUP}.", []
    lost = _mark_as_lost(report)
    if not lost or not _is_source_clear(survivors, report):
        return f"{_TOO_FEW}, follow {_FROM_SURVIVOR}.", []
    newest = max(survivors, key=lambda row: (row.observed.revision, row.observed.is_voter))
    words = Text(
        "{condition}, follow {section}: make sure that the silent ones are off and stay off,"
        " because one that is only cut off may still serve Patroni. Then set this in the"
        " {inventory}{where}, and run {up}:",
        where=either(", with etcd_restore among the cluster's variables", ""),
        condition=_TOO_FEW,
        section=_FROM_SURVIVOR,
        up=make_runnable(UP, report.cluster, report.stack),
    )
    source = {"from": newest.name, "number": report.next_restore}
    return words, [*lost, Edit("etcd_restore", source)]


def _is_source_clear(survivors: Sequence[Row], report: Report) -> bool:
    """Return whether the survivors are too few for a quorum, and the newest of them is known."""
    uninspected = [row for row in report.rows if row.declared and not (row.facts or _is_gone(row))]
    holders = [*{row.name: row for row in (*survivors, *uninspected)}.values()]
    if sum(row.observed.is_voter for row in holders) >= report.quorum:
        return False
    return len(holders) == 1 or not any(row.observed.error for row in holders)


def _mark_as_lost(report: Report) -> list[Edit]:
    """Return an edit for each machine without a sign of life.

    There is none during a split brain or a half-done update, which may need other edits.
    """
    if report.sides or report.situation.under_way - {Operation.DESTROY}:
        return []
    forgotten = report.cluster.remains.gone if report.cluster.remains else ()
    own = (row for row in report.rows if row.declared or row.host in forgotten)
    gone = filter(_is_gone, own)
    return [Edit("etcd_lost", value=True, instance=row.name) for row in gone]


def _is_gone(row: Row) -> bool:
    return row.may_be_gone and not row.reached_by


def _has_data(row: Row) -> bool:
    if row.facts is None:
        return not row.observed.error
    return row.may_start and row.facts.crash_kind != "data"
