"""The changes that the state shows as pending, although the nodes have made them.

The state is behind after an older one was imported, or after an update was killed.
"""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.plan.members.up_to_date import is_up_to_date
from etcd_component.plan.types import ClusterPlan, names_of
from etcd_component.status.findings.members.unrecorded import OTHER_MEMBER
from etcd_component.status.results import Report
from etcd_component.text.words import sentence


def remark(plan: ClusterPlan, report: Report) -> str:
    """Return a correction of the preview's summary, or nothing if it needs none."""
    parts = "; ".join(_parts(plan, report))
    return parts and f"cluster {plan.cluster.name}: the nodes are ahead of the state: {parts}"


def up_to_date_members(plan: ClusterPlan, report: Report) -> list[str]:
    """Name the members that run with all that the update installs, and so will not restart."""
    facts = {row.name: row.facts for row in report.rows if row.facts}
    return [
        each.name
        for each in plan.present
        if each.name in facts and is_up_to_date(plan, each, facts[each.name])
    ]


def remaining_plan(plan: ClusterPlan, report: Report) -> ClusterPlan:
    """Return the plan without the restarts that are already done.

    The preview must not predict that a health check refuses those restarts.
    """
    over = {
        name: replace(plan.members[name], restarts=False)
        for name in up_to_date_members(plan, report)
    }
    return replace(plan, members={**plan.members, **over})


def _parts(plan: ClusterPlan, report: Report) -> Iterator[str]:
    leaving = names_of(plan.leaving)
    facts = {row.name: row.facts for row in report.rows if row.facts}
    listed = {
        url
        for row in report.rows
        if row.observed.listed and row.observed.healthy
        for url in row.observed.listed.peer_urls
    }
    inspected = [each for each in plan.present if each.name in facts]
    outcomes = {
        "<is a member|are members> already, and restart<s|> if <it runs|they run> with outdated"
        " files": [each.name for each in plan.joining if each.instance.peer_url in listed],
        "<has|have> left already": [
            row.name for row in report.rows if row.name in leaving and row.is_unlisted
        ],
        "<is|are> no longer on <its machine|their machines>, so nothing is removed there": [
            each.member
            for each in report.findings
            if each.type is OTHER_MEMBER and each.member in leaving
        ],
        "<has|have> rejoined already, and keep<s|> <its|their> data": [
            each.name
            for each in inspected
            if each.is_rejoin_raised and facts[each.name].rejoin >= each.instance.rejoin
        ],
        "run<s|> with the declared version and files already, and <does|do> not restart": [
            name for name in up_to_date_members(plan, report) if plan.members[name].restarts
        ],
    }
    return (sentence(names, outcome) for outcome, names in outcomes.items() if names)
