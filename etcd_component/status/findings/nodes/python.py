"""The finding about an `etcd-node` (the agent) of an earlier release whose Python is gone."""

from collections.abc import Iterator

from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.remote_agent import agent_file
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Trait, Urgency
from etcd_component.shared.protocol.facts import Facts
from etcd_component.status.collect.desired import Files
from etcd_component.status.results import Row, StatusFinding

PYTHON_LOST = FindingType(
    "python-lost",
    Section.UPDATE,
    "The agent is of release 0.6 or earlier, and its Python is gone. Timers and the fence fail.",
    traits=Trait.INDEPENDENT_OF_DISK,
    urgency=Urgency.CANNOT_RESTART,
)


def python_findings(row: Row, files: Files, facts: Facts) -> Iterator[StatusFinding]:
    """Report a node whose installed agent cannot start, although it has another Python."""
    if not (python := facts.lost_python):
        return
    problem = (
        f"etcd-node cannot start, because {python} is gone or broken, so its timers, its fence"
        " and its checks before etcd starts do not work"
    )
    if row.is_changing:
        # Removing a member runs the installed agent and does not upgrade it, so Python must be
        # restored by hand.
        words = f"install {python} again, or make it a link to any Python 3.9 or newer"
        yield StatusFinding(PYTHON_LOST, problem, by_hand(Action.OTHER, words, row.name), row.name)
    elif files.rolled_out and files.program == agent_file.sha256():
        # The state already records the current agent, so an update without an edit would not
        # install it again. Advise a repair, which does.
        yield row.repair_finding(PYTHON_LOST, problem)
    else:
        remedy = Remedy("{up} installs one that finds another Python", up=UP)
        yield StatusFinding(PYTHON_LOST, problem, remedy, row.name)
