"""Advice for an intact member that lacks a quorum. The advice concerns the other voters."""

from etcd_component.advice.remedy import NO_REMEDY, Action, Manual, Remedy
from etcd_component.model import quorum
from etcd_component.status.results import Row


def advise_on_lost_quorum(own: Row, rows: tuple[Row, ...]) -> Remedy:
    """Return advice on bringing back the voters other than `own`.

    The result is `NO_REMEDY` if the cluster has a quorum, or no other voter.
    """
    voters = [row for row in rows if row.observed.is_voter]
    others = [row for row in voters if row is not own]
    if not others or any(row.observed.healthy for row in voters):
        return NO_REMEDY
    needed = quorum(len(voters))
    missing = needed - sum(map(_is_running, voters))
    silent = [row for row in others if not (row.facts or row.ssh_failure or _is_running(row))]
    if missing <= 0:
        return Remedy(
            "enough voters are running; if this lasts, check that they reach each other's"
            " peer port",
            look=own.unknown_cause,
        )
    if not silent:
        fix = Manual(Action.REFER, "fix the findings of the others")
        return Remedy("it needs {count} voters: {fix}", count=f"{needed} of {len(voters)}", fix=fix)
    return Remedy(
        "start {count}: {names}",
        count="another machine" if missing == 1 else f"{missing} more machines",
        names=(" or " if missing == 1 else ", ").join(row.name for row in silent),
        **{f"start{index}": row.start_machine for index, row in enumerate(silent)},
    )


def _is_running(row: Row) -> bool:
    if row.facts is None:
        return row.observed.reached or bool(row.reached_by) or not row.observed.error
    return row.facts.unit == "active" or row.is_waiting
