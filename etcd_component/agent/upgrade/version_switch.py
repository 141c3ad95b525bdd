"""Switching one member to another minor version, with a rollback if it does not start."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.installation.config_file import compose
from etcd_component.agent.member.process import readiness
from etcd_component.agent.runtime import markers
from etcd_component.agent.upgrade import version_change
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.versions import is_older, minor_of
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, describe_error, doing, refuse
from etcd_component.shared.machine.paths import VERSIONS

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import VersionOptions

_MEND = "Fix what the lines above show and run `pulumi up` again"


def switch(
    run: Run[VersionOptions],
    instance: Instance,
    state: NodeState,
    client: EtcdClient,
    mine: str,
    version: str,
) -> None:
    """Restart the member with another version. Raises Refusal after a rollback.

    There is no rollback if the cluster version has already changed, or if the previous version is
    no longer installed.
    """
    paths = instance.paths
    configuration = version_change.keep_configuration(paths, state, mine)
    software.link_version(paths, version)
    compose(paths)
    try:
        readiness.restart_member(run, instance, client)
    except (Refusal, ApiError) as error:
        outcome, details = _put_back(run, instance, client, mine, configuration)
        refuse(
            f"{instance.name} does not become ready with etcd {version}; the other members were not"
            f" changed. etcd {mine} {outcome}",
            "\n".join([describe_error(error), *details]),
        )


def _put_back(
    run: Run[VersionOptions], instance: Instance, client: EtcdClient, mine: str, configuration: str
) -> tuple[str, list[str]]:
    """Restore the previous version, if possible. Returns the outcome, and its details if any."""
    doing(f"restoring etcd {mine}")
    paths = instance.paths
    # Peers that do not report their version are ignored.
    known = (client.versions_or_none(peer.url) for peer in instance.known_peers(run.options.peers))
    reached = [minor_of(versions.cluster) for versions in known if versions]
    for minor in reached:
        if minor and is_older(minor_of(mine), minor):
            return f"cannot be restored, because the cluster is already at {minor}. {_MEND}", []
    if software.reported_version(VERSIONS / mine / "bin" / "etcd") != mine:
        return f"cannot be restored, because it is no longer on this machine. {_MEND}", []
    software.link_version(paths, mine)
    files.atomic_write(paths.configuration, configuration)
    try:
        readiness.restart_member(run, instance, client)
    except (Refusal, ApiError) as error:
        return f"was restored and does not become ready either. {_MEND}", [describe_error(error)]
    markers.end_version_change(paths)
    fix = Text(
        "Fix what the lines above show, or set {etcd_version} back, and run `pulumi up` again"
    )
    return Text("was restored and runs again. {fix}", fix=fix), []
