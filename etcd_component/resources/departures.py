"""Members and clusters are deleted only after an update has finished what may replace them."""

from collections import Counter
from collections.abc import Sequence

import pulumi

from etcd_component.model import Cluster, resource_names, resource_types
from etcd_component.plan import revocations
from etcd_component.resources import display, ordering
from etcd_component.resources.run import Run


def only_after(run: Run, cluster: Cluster, steps: Sequence[pulumi.Resource]) -> None:
    """Delete none of its members or credentials, and no other cluster, unless these steps succeed.

    The engine deletes nothing if the program fails. The SDK raises the error when all resources are
    registered, so other clusters are still updated.
    """
    previous = run.previous
    # After a failed update with another parent, the state has a name twice.
    recorded = Counter(
        each.name for each in previous.resources if each.kind == resource_types.CLUSTER
    )
    members = previous.cluster(cluster.name).instances.keys()
    leaving = members - {instance.name for instance in cluster.instances}

    def deletes() -> bool:
        gone = leaving or recorded - Counter(run.declared) or _drops_credentials(run, cluster)
        return bool(not previous.available or gone)

    def check(failed: Sequence[pulumi.Resource]) -> None:
        # Asked again now, when the program has registered its other clusters.
        if failed and deletes():
            raise display.run_error(
                f"the update of cluster {cluster.name} is not finished, so no member leaves and"
                " nothing is deleted. Fix: correct the errors above and run `pulumi up` for the"
                " whole stack"
            )

    if deletes():
        ordering.unfinished(steps).apply(check)


def _drops_credentials(run: Run, cluster: Cluster) -> bool:
    """Whether the update deletes a user, a role, a generated password or the key of a client.

    With `--continue-on-error`, the engine would delete them although the steps that it has skipped
    still depend on them, and would then refuse its own state as damaged.
    """
    name, record = cluster.name, run.previous.cluster(cluster.name)
    staying = {
        *run.commands,
        *(revocations.key_name(record, cluster, each) for each in cluster.settings.clients),
        *(
            resource_names.user_password(name, user.name, user.password_generation)
            for user in cluster.all_users
            if user.has_password and user.password is None
        ),
    }
    prefixes = {
        resource_types.COMMAND: (f"{name}-user-", f"{name}-role-"),
        resource_types.STASH: (f"{name}-password-",),
        resource_types.PRIVATE_KEY: (resource_names.client(name, ""),),
    }
    return any(
        each.name.startswith(prefixes.get(each.kind, ())) and each.name not in staying
        for each in run.previous.resources
    )
