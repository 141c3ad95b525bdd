"""Put before a program, this halts its delivery after the change that $HALT_AFTER names."""

import os
import threading

import pulumi

from etcd_component.resources.delivery.deployer import Deployer
from etcd_component.resources.steps.held_access import HeldAccess


def halt_after(kind, method, has_happened=lambda _: True):
    original = getattr(kind, method)

    def halting(self, *arguments):
        result = original(self, *arguments)
        if has_happened(self):
            pulumi.warn("the delivery has halted")
            threading.Event().wait()
        return result

    setattr(kind, method, halting)


if (step := os.environ.get("HALT_AFTER")) in {"written", "reloaded"}:
    halt_after(Deployer, "_visit_all", lambda deployer: getattr(deployer, step))
elif step:
    halt_after(HeldAccess, step)
