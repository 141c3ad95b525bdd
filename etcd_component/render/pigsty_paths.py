"""What a node gets to provide Pigsty's files. The step `tls` then keeps them up to date."""

from etcd_component.model import Cluster, Instance
from etcd_component.render.service_input import ServiceInput, StepValue


def is_due(cluster: Cluster, _instance: Instance) -> bool:
    """Return whether the nodes provide the files."""
    return bool(cluster.settings.pigsty_paths)


def step_input(cluster: Cluster, _instance: Instance) -> ServiceInput:
    """Return root's login once its password has changed, so that each change reaches etcd.pass."""
    if cluster.settings.root_password_generation == 1:
        return ServiceInput()
    return ServiceInput(str, (StepValue.ROOT_LOGINS,), ("--with-password",))
