"""The Commands that an update deletes, and the logins with which Pulumi runs their deletion."""

from collections.abc import Collection

from etcd_component.model import Login
from etcd_component.state.last_update import LastUpdate


def recorded_logins(previous: LastUpdate) -> set[Login]:
    """The logins of all Commands, as far as they can be decrypted."""
    return {login for command in previous.commands.values() if (login := command.login)}


def by_login(
    previous: LastUpdate, registered: Collection[str], clusters: Collection[str] | None
) -> dict[Login, list[str]]:
    """The names of the Commands that are not `registered`, and whose deletion connects to a node.

    Only those of these `clusters`; with None, those of all clusters and of the monitor.
    """
    instances = previous.instances.values()
    lost = tuple(f"{instance.name}-" for instance in instances if instance.lost)
    recorded = {instance.cluster for instance in instances}

    def cluster_of(name: str) -> str:
        # The name of one cluster may begin with that of another.
        return max((each for each in recorded if name.startswith(f"{each}-")), key=len, default="")

    found: dict[Login, list[str]] = {}
    for name, command in previous.commands.items():
        stays = name in registered or not (clusters is None or cluster_of(name) in clusters)
        is_idle = command.retain_on_delete or name.startswith(lost) or not command.text("delete")
        if not (stays or is_idle) and (login := command.login):
            found.setdefault(login, []).append(name)
    return found
