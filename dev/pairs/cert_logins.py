"""Logins by certificate: the edits that begin and end them, and the check that they work."""

from __future__ import annotations

import tempfile
from pathlib import Path

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.run import Outcome
from dev.pairs.points import LAST_UPDATE_OF_LOGINS, Point
from dev.pairs.scene import Scene
from dev.walk.invariants import Violation, require
from dev.walk.model import Cluster, Variables

_AS_DECLARED = "certificates log in as declared"
_USER = "tool+cert"
_UNMANAGED = f"not in the inventory: user {_USER}"
_CLIENTS = {"tool": {"kind": "generic", "prefix": "/tool/", "login": "certificate"}}
PREPARED = {"etcd_cert_logins": "prepare"}
ALLOWED = {"etcd_cert_logins": True, "etcd_clients": _CLIENTS, "etcd_safeguard": False}
_ROTATION: tuple[Variables, ...] = (
    {**PREPARED, "etcd_ca_trusted": [1, 2], "etcd_ca_signing": 1},
    {"etcd_ca_signing": 2},
    {"etcd_ca_trusted": [2]},
)
"""Steps 1 to 3 of docs/clients/certificate-logins.md."""


def begin(scene: Scene, stop: Point | None) -> Outcome:
    """The rotation to a login CA up to a point in it, or the update that follows the rotation."""
    if stop and stop.update < LAST_UPDATE_OF_LOGINS:
        return scene.up_with_each(_ROTATION[: stop.update], stop)
    return scene.up_with_each([ALLOWED], stop)


def ended(cluster: Cluster) -> Cluster:
    """Without every line that `begin` has added."""
    added = ALLOWED if are_allowed(cluster) else _ROTATION[0]
    return cluster.using(**dict.fromkeys(added))


def are_allowed(cluster: Cluster) -> bool:
    """Whether the inventory has them."""
    return cluster.variables.get("etcd_cert_logins") is True


def check(scene: Scene) -> None:
    """Each member takes the client's certificate for a login, or its user is gone.

    A new state does not know the user, and so keeps it; the status must name it. Raises Violation.
    """
    site = scene.site
    if not are_allowed(scene.cluster):
        left = {_USER}.intersection(site.etcdctl("user", "list").split())
        is_reported = scene.story.has_lost_state and _UNMANAGED in scene.status().text
        require(_AS_DECLARED, left, {_USER} if is_reported else set())
        return
    with tempfile.TemporaryDirectory(dir=site.directory) as directory:
        site.stack.client("tool", Path(directory, "tool"))
        variables = site.stack.shell_variables(f". {directory}/tool/etcdctl.env")
        tool = EtcdctlClient(variables, site.etcdctl.program)
        for endpoint in tool.endpoints:
            if (put := tool.run("put", "/tool/a", "1", ETCDCTL_ENDPOINTS=endpoint)).returncode:
                raise Violation(_AS_DECLARED, f"{endpoint}: {put.stderr}")
