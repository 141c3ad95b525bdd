"""The check that an update stores no personal SSH key; `model.unnamed_keys` has the rule."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.model import unnamed_keys
from etcd_component.plan import recovery
from etcd_component.plan.types import StackPlan


def refuse_unnamed(stack: StackPlan) -> Iterator[Message]:
    """Refuse an update whose logins need an unnamed key, or warn of it in a recovery."""
    if not stack.run.is_update:
        return
    nodes = [node.login for node in stack.configuration.nodes.values()]
    if recovery.is_exempt(stack):
        # The servers of clients have no steps, so their keys stay out of the state even now.
        for key in unnamed_keys.find(nodes):
            text = Coded(
                "ssh-key-stored-in-recovery",
                "this recovery stores your private SSH key {file} in the state",
                file=key.file,
            )
            stored = text + ", so replace that key on the machines"
            remedy = "to keep it out, " + key.remedy()
            yield Message.warning("", text, remedy, afterwards=stored)
    elif not recovery.is_idle_component(stack):
        # An idle component's steps keep their logins, or `resources.engine.transport` refuses.
        servers = [server.login for server in stack.configuration.servers]
        for key in unnamed_keys.find([*nodes, *servers]):
            yield Message.refusal("SSH login", key.exposure, key.remedy())
