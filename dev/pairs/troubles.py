"""What ails a cluster on top of a half-done operation, and the cures by hand."""

from __future__ import annotations

import contextlib
import shutil
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

import yaml

from dev.clients.gateway import encoded, prefix_range
from dev.pairs import cert_logins, plugin
from dev.pairs.scene import Scene
from dev.walk import faults
from dev.walk.damage import number_of
from dev.walk.invariants import Violation, require_soon
from dev.walk.model import Host
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from etcd_component.shared.operations.operations import Trouble

QUOTA = 16
"""MiB: the least that the product takes."""
_PREFIX = "/space/"
_VALUE = encoded("x" * 100_000)
"""Larger values leave so many free pages that a defragmentation cures any full database."""
_MORE_THAN_FITS = 20 * QUOTA
_TWO_DAYS = 2 * 24 * 3600


def write_large(scene: Scene, keys: Iterable[int]) -> bool:
    """Write 100 kB to each key. Returns False as soon as the database is full."""
    position, errors = min(scene.settle()), [""]

    def put() -> None:
        try:
            scene.members.on[position].call("kv/put", body)
        except ApiError as error:
            errors.append(str(error))
            if "space exceeded" not in errors[-1]:
                raise Violation("takes writes", errors[-1]) from error

    for key in keys:
        body = {"key": encoded(f"{_PREFIX}{key}"), "value": _VALUE}
        require_soon(put, 20)
        if "space exceeded" in errors[-1]:
            return False
    return True


def delete_large(scene: Scene) -> None:
    """Delete what `write_large` has written."""
    scene.members.answers("kv/deleterange", prefix_range(_PREFIX))


def make_room(scene: Scene) -> None:
    """Cure NOSPACE as a person does with etcdctl."""
    members, position = scene.members, min(scene.settle())
    deleted = members.on[position].call("kv/deleterange", prefix_range(_PREFIX))
    revision = deleted["header"]["revision"]
    members.on[position].call("kv/compaction", {"revision": revision, "physical": True})
    members.answers("maintenance/defragment", {})
    for alarm in members.on[position].call("maintenance/alarm", {}).get("alarms", ()):
        members.on[position].call("maintenance/alarm", {**alarm, "action": "DEACTIVATE"})


def _fill_database(keys: Iterable[int]) -> Callable[[Scene], None]:
    def fill(scene: Scene) -> None:
        assert not write_large(scene, keys), "the database does not become full"

    return fill


def _fill_disk(scene: Scene) -> None:
    """That of the third member, whose database must then grow."""
    machine = faults.Machine(scene.site.stack, number_of(scene.machine_of(3)))
    faults.OF_MACHINES["fill disk"](machine)
    for position in sorted(scene.members.serving())[:1]:
        with contextlib.suppress(ApiError):
            for _ in range(20):
                scene.members.on[position].call(
                    "kv/put", {"key": encoded(_PREFIX), "value": _VALUE}
                )


def free_disks(scene: Scene) -> None:
    """Delete the file that fills a disk."""
    for position in scene.machines.running:
        scene.site.shell(position, "rm -f /data/full")


def copy_final_snapshot(scene: Scene, file: str) -> None:
    """Copy the one with the highest revision from the machines to a file beside the program."""
    roots = map(scene.machines.root, scene.machines.running)
    found = (each for root in roots for each in root.glob(f".{FINAL_SNAPSHOTS}/*.db"))
    newest = max(found, key=lambda each: int(each.stem.rpartition("-r")[2]))
    shutil.copyfile(newest, scene.site.project.program / file)


def _lose_state(scene: Scene) -> None:
    """Go on with a new stack, whose inventory has the members that the cluster lists."""
    site, story = scene.site, scene.story
    position, cluster_id = min(scene.settle().items())
    seqs = sorted(int(name.removeprefix("etcd-")) for name in scene.members.names(position))
    nodes = {seq: host.node for each in story.inventories for seq, host in each.hosts.items()}
    site.former_ca = site.shell(position, "cd /etc/etcd; cat etcd/pki/ca.crt || cat ca.crt")
    site.replace_stack()
    variables = {
        "etcd_cluster": "etcd",
        "etcd_quota": scene.cluster.variables["etcd_quota"],
        "etcd_adopt": f"{cluster_id:x}",
        "etcd_safeguard": False,
        **({"etcd_pigsty_paths": True} if story.is_foreign else {}),
        **(cert_logins.ALLOWED if _has_cert_logins(scene, seqs) else {}),
    }
    hosts = {seq: Host(nodes[seq]) for seq in seqs}
    story.inventories = [replace(scene.cluster, hosts=hosts, variables=variables, restores=0)]
    story.is_applied, story.has_lost_state = False, True


def _has_cert_logins(scene: Scene, seqs: Iterable[int]) -> bool:
    files = (scene.machines.root(scene.machine_of(seq)) / "etc/etcd/etcd/etcd.yaml" for seq in seqs)
    configurations = (yaml.safe_load(file.read_text()) for file in files if file.exists())
    return any(each["client-transport-security"]["client-cert-auth"] for each in configurations)


def remove_silent_members(scene: Scene) -> None:
    """Remove the members that do not serve, as a person does with etcdctl, and their lines."""
    serving = scene.settle()
    position = min(serving)
    silent = [seq for seq in scene.cluster.hosts if scene.machine_of(seq) not in serving]
    for member in scene.members.on[position].call("cluster/member/list", {})["members"]:
        if member.get("name") in {f"etcd-{seq}" for seq in silent}:
            scene.members.on[position].call("cluster/member/remove", {"ID": member["ID"]})
    scene.edit(scene.cluster.without(*silent))


def add_with_former_tool(scene: Scene, seq: int) -> None:
    """Add a member again that has lost its data, and start it under Pigsty's unit."""
    position = min(scene.settle())
    members = scene.members.on[position].call("cluster/member/list", {})["members"]
    (member,) = (each for each in members if each.get("name") == f"etcd-{seq}")
    scene.members.on[position].call("cluster/member/remove", {"ID": member["ID"]})

    def add() -> None:
        try:
            scene.members.on[position].call("cluster/member/add", {"peerURLs": member["peerURLs"]})
        except ApiError as error:  # Until the others have been connected for five seconds.
            raise Violation("member add", str(error)) from error

    require_soon(add, 20)
    joins = "sed -i '/^initial-cluster-state/s/new/existing/' /etc/etcd/etcd.conf"
    scene.shell(seq, f"{joins} && rm -rf /data/etcd/* && systemctl restart etcd")
    scene.settle()


def _set_clock_ahead(scene: Scene) -> None:
    """The plugins get a clock two days ahead, and the next update makes certificates with it."""
    scene.site.stack.environment[plugin.AHEAD] = str(_TWO_DAYS)
    scene.edit(scene.cluster.using(etcd_cert_generation=2))


def correct_clock(scene: Scene) -> None:
    """The plugins get the right time."""
    scene.site.stack.environment.pop(plugin.AHEAD, None)


TROUBLES: Mapping[Trouble, Callable[[Scene], None]] = {
    Trouble.VOTER_AWAY: lambda scene: scene.machines.kill([scene.machine_of(3)]),
    Trouble.NO_QUORUM: lambda scene: scene.machines.kill(map(scene.machine_of, (2, 3))),
    Trouble.NOSPACE_HISTORY: _fill_database([0] * _MORE_THAN_FITS),
    Trouble.NOSPACE_LIVE: _fill_database(range(_MORE_THAN_FITS)),
    Trouble.DISK_FULL: _fill_disk,
    Trouble.LOST_STATE: _lose_state,
    Trouble.WRONG_CLOCK: _set_clock_ahead,
}
