"""etcd's procedure for a downgrade to the previous minor version.

etcd first migrates its data to the format of the older version; only then do the members restart
with that version. A cluster that never finished its upgrade does not need this.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.etcd.survey import survey_members
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError, NoDowngrade
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.io.output import doing, refuse, refusing, say
from etcd_component.shared.members.version import data_fault

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import VersionOptions
    from etcd_component.shared.members.version import VersionChange

_PAUSE = 0.1


def is_enabled(instance: Instance, client: EtcdClient) -> bool | None:
    """Return whether a downgrade is in progress; None if unknown. Needs no login."""
    try:
        return client.text(instance.peer_url, "/downgrade/enabled").strip() == "true"
    except ApiError:
        return None


def cluster_minor(instance: Instance, client: EtcdClient) -> str:
    """Return the minor version of the cluster as a whole; empty if unknown."""
    versions = client.versions_or_none(instance.peer_url)
    return minor_of(versions.cluster) if versions else ""


def await_cluster_minor(
    run: Run, instance: Instance, client: EtcdClient, desired: str, subject: str
) -> None:
    """Wait until the cluster is at that minor version. Raises Refusal, which begins with `subject`.

    etcd checks the versions of its members every four seconds, and ends a downgrade in the same
    check.
    """
    for _ in attempts(run.waits.cluster_version, _PAUSE):
        if cluster_minor(instance, client) == desired and is_enabled(instance, client) is False:
            return
    refuse(
        codes.Coded(
            "cluster-version-unchanged",
            "{subject} run etcd {desired}, but the cluster is still at {cluster_minor}. It is safe"
            " to run this again",
            subject=subject,
            desired=desired,
            cluster_minor=cluster_minor(instance, client),
        )
    )


def begin(
    run: Run[VersionOptions], instance: Instance, session: Session, change: VersionChange
) -> bool:
    """Prepare the data of all members for the older version. Returns whether it had to wait.

    Raises Refusal.
    """
    client, desired = session.client, change.desired
    doing(f"preparing the data for etcd {desired}")
    if not change.has_begun and not is_enabled(instance, client):
        subject = f"{instance.name} is not restarted: the members"
        await_cluster_minor(run, instance, client, change.begin, subject)
    is_on_its_way = is_enabled(instance, client) and _target(session) == desired
    if cluster_minor(instance, client) != desired and not is_on_its_way:
        cancel(instance, session)
        try:
            for action in ("VALIDATE", "ENABLE"):
                session.call("maintenance/downgrade", {"action": action, "version": desired})
        except ApiError as error:
            change.refuse(f"etcd rejects the downgrade to {desired}: {error}")
        say(f"{instance.name}: the cluster is migrating its data to etcd {desired}")
    waited = False
    for more in attempts(run.waits.downgrade, _PAUSE):
        fault = data_fault(survey_members(instance, client, run.options.peers), desired)
        if not fault:
            break
        if not more:
            cancel(instance, session)
            change.refuse(
                codes.Coded(
                    "downgrade-blocked-by-feature",
                    "{fault} after a minute, so a feature is in use that {desired} does not"
                    " support; the lines above may name it",
                    fault=fault,
                    desired=desired,
                ),
                systemd.journal_tail(instance.paths.unit),
            )
        waited = True
    return waited


def cancel(instance: Instance, session: Session) -> None:
    """Cancel a downgrade in progress. Raises Refusal if that fails."""
    enabled = is_enabled(instance, session.client)
    if enabled is None:
        refuse(
            f"{instance.name} does not report whether a downgrade is in progress; run `pulumi up`"
            " again"
        )
    if not enabled:
        return
    with refusing(ApiError, "cancelling the downgrade failed"), contextlib.suppress(NoDowngrade):
        session.call("maintenance/downgrade", {"action": "CANCEL"})
        say(f"{instance.name}: the downgrade was cancelled")


def cancel_unwanted(
    run: Run[VersionOptions], instance: Instance, state: NodeState, client: EtcdClient
) -> None:
    """Cancel a downgrade to a version other than the requested one. Raises Refusal.

    This is needed if `etcd_version` is reverted before any member has restarted: no rolling restart
    follows then, so nothing else would cancel the downgrade.
    """
    desired = minor_of(run.options.version)
    if not desired or not state.has_joined or not is_enabled(instance, client):
        return
    session = Session(client, Credentials(run.stdin), run.waits)
    session.choose_near(instance)
    if _target(session) not in {"", desired}:
        cancel(instance, session)


def _target(session: Session) -> str:
    """Return the target of a downgrade, as a minor version; empty if unknown."""
    try:
        return minor_of(session.status().downgrade_target)
    except ApiError:
        return ""
