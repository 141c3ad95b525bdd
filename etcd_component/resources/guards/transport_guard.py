"""The guard against a change of transport, which is the SSH client that runs the steps.

It is needed in a program that skips the checks before an update.
"""

from dataclasses import replace

from etcd_component.advice.text import render
from etcd_component.model import Cluster, Monitor
from etcd_component.plan.engine import transport_switch
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.state.records.stack import StackRecord


def require_recorded(previous: StackRecord, model: Cluster | Monitor) -> None:
    """Raise RunError if a component's transport differs from the recorded transport.

    The steps would change their resource type, so Pulumi would delete the recorded steps.
    """
    if problem := transport_switch.check_component(previous, model, run.stack_name()):
        raise display.run_error(render(str(problem), model.terms))


def keep_transport_if_lost(previous: StackRecord, monitor: Monitor) -> Monitor:
    """Return the monitor, with the transport that the state records if its machine is lost.

    The steps of a lost machine stay in the state as they are, so they must keep their type.
    """
    recorded = previous.transports.get("")
    if not (monitor.lost and recorded):
        return monitor
    return replace(monitor, node=monitor.node.with_transport(min(recorded)))
