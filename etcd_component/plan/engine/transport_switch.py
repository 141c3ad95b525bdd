"""The refusal of a change of SSH transport (built-in or OpenSSH) without a converted state.

The transport determines the Pulumi type of each step, which is part of the step's URN. After a
change, Pulumi would create all steps anew and then delete the recorded ones. Those deletions would
remove the members and uninstall their nodes.
"""

import shlex
from collections.abc import Iterator
from itertools import islice

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Action, Command, Manual, Remedy, by_hand
from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, parameter
from etcd_component.model import Cluster, Monitor, resource_names
from etcd_component.model.login import Transport
from etcd_component.plan.types import StackPlan
from etcd_component.state.records.stack import StackRecord


def refuse_unconverted(plan: StackPlan) -> Iterator[Message]:
    """Refuse the first component whose transport differs from the state.

    One refusal is enough, because an inventory sets one transport for all components.
    """
    monitor = plan.configuration.monitor
    components: list[Cluster | Monitor] = [*plan.configuration.clusters, *filter(None, [monitor])]
    problems = (check_component(plan.previous, each, plan.run.stack) for each in components)
    yield from islice(filter(None, problems), 1)


def check_component(previous: StackRecord, model: Cluster | Monitor, stack: str) -> Message | None:
    """Return the refusal for a cluster or the monitor; None if its transport is unchanged.

    Lost machines are ignored, because their steps keep the transport of their component.
    """
    if isinstance(model, Cluster):
        place, name, nodes = f"cluster {model.name}", model.name, [e.node for e in model.present]
        recorded = previous.transports.get(name, frozenset())
    else:
        place, name = resource_names.MONITOR, resource_names.MONITOR_AS_CLUSTER
        nodes, recorded = (
            [] if model.lost else [model.node],
            previous.transports.get("", frozenset()),
        )
    asked = {node.login.transport for node in nodes}
    if len(asked) > 1:
        text = Coded("mixed-transports", "the logins of its nodes have different transports")
        return Message.refusal(place, text, by_hand(Action.OTHER, "give them all the same one"))
    if not asked or recorded <= asked:
        return None
    (wanted,), (former,) = asked, recorded - asked
    text = Coded(
        "transport-not-converted",
        "its steps in the state use the SSH transport {former}, but it now has {wanted}. Pulumi"
        " would delete those steps, and so uninstall the machines. Nothing was changed",
        former=former.value,
        wanted=wanted.value,
    )
    flags = ["--to", wanted.value, "--cluster", name] if model.terms is Terms.ARGUMENTS else []
    # Pass the key file explicitly. `switch-transport` cannot read a program's arguments, and the
    # state of the built-in transport does not have the key's path.
    key_file, *others = {node.login.key_file for node in nodes}
    if flags and key_file and not others:
        flags += ["--ssh-key", shlex.quote(key_file)]
    command = Command(" ".join(filter(None, ["etcd-cluster switch-transport", stack, *flags])))
    remedy = Remedy("to switch, run {command}, and then {up}", command=command, up=UP)
    return Message.refusal(place, text, remedy.with_alternatives(_advise_undo(former)))


def _advise_undo(former: Transport) -> Remedy:
    words = Text("set {setting} again", setting=parameter("etcd:sshTransport", former.value))
    return Remedy("if you did not mean to switch, {undo}", undo=Manual(Action.UNDO_EDIT, words))
