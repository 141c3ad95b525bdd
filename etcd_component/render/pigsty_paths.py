"""The input of the step that puts copies of a node's certificates where Pigsty expects them.

The step `tls` then keeps the copies up to date.
"""

from etcd_component.model import Cluster, Instance
from etcd_component.render.service_input import ServiceInput, StepValue


def is_due(cluster: Cluster, _instance: Instance) -> bool:
    """Return whether the nodes keep copies of their certificates for Pigsty."""
    return bool(cluster.settings.pigsty_paths)


def step_input(cluster: Cluster, _instance: Instance) -> ServiceInput:
    """Return the step's input, which has root's login once root's password has changed.

    The step then writes each new password to Pigsty's file etcd.pass.
    """
    if cluster.settings.root_password_generation == 1:
        return ServiceInput()
    return ServiceInput(str, (StepValue.ROOT_LOGINS,), ("--with-password",))
