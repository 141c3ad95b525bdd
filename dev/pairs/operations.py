"""Each operation as a person does it: to its end, or up to a point."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from dev.driver.run import Outcome
from dev.lab.releases import ASCENDING
from dev.pairs import cert_logins, troubles
from dev.pairs.machines import MOVED
from dev.pairs.plugin import STOPPED
from dev.pairs.points import Point
from dev.pairs.scene import Scene
from dev.walk import damage
from dev.walk.incidents import space
from dev.walk.model import Cluster, Host
from etcd_component.shared.operations.operations import Operation

OLDER, VERSION, NEWER = ASCENDING[-3:]
"""Clusters start with the middle one, so that they can be upgraded and downgraded."""
SIZE = 3
FIRST = Cluster(
    {seq: Host(seq - 1) for seq in range(1, SIZE + 1)},
    {"etcd_cluster": "etcd", "etcd_version": VERSION, "etcd_quota": f"{troubles.QUOTA}MiB"},
    last=SIZE,
)
"""The inventory with which every cell begins."""

Do = Callable[[Scene, Point | None], Outcome]
"""Returns the outcome of its last command."""


def _update(edit: Callable[[Cluster], Cluster]) -> Do:
    def do(scene: Scene, stop: Point | None) -> Outcome:
        scene.edit(edit(scene.cluster))
        return scene.up(stop)

    return do


def raised_quota(cluster: Cluster) -> Cluster:
    """With four times the quota."""
    mib = int(cluster.variables["etcd_quota"].removesuffix("MiB"))
    return cluster.using(etcd_quota=f"{4 * mib}MiB")


def _rotate_ca(scene: Scene, stop: Point | None) -> Outcome:
    old, new = ("external", 1) if scene.story.is_foreign else (1, 2)
    steps = (([old, new], old), ([old, new], new), ([new], new))[: stop.update if stop else 1]
    edits = [{"etcd_ca_trusted": trusted, "etcd_ca_signing": signing} for trusted, signing in steps]
    return scene.up_with_each(edits, stop)


def _rejoin(scene: Scene, stop: Point | None) -> Outcome:
    """The second member loses its data, if the others can do without it."""
    serving = scene.members.serving()
    if len(serving) >= SIZE and len(set(serving.values())) == 1:
        scene.note("etcd-2 loses its data")
        damage.inflict(scene.site.lab, "emptied", scene.machine_of(2))
    scene.edit(scene.cluster.changing(2, rejoin=scene.cluster.hosts[2].rejoin + 1))
    return scene.up(stop)


def _restore(scene: Scene, stop: Point | None) -> Outcome:
    scene.story.asked_restore = True
    scene.edit(scene.cluster.restoring(str(scene.story.snapshot)))
    return scene.up(stop)


def _remove_lost(scene: Scene, stop: Point | None) -> Outcome:
    scene.note("the machine of etcd-3 dies")
    scene.machines.kill([scene.machine_of(3)])
    scene.edit(scene.cluster.changing(3, lost=True))
    return scene.up(stop)


def _hand_back(scene: Scene, stop: Point | None) -> Outcome:
    """Later members leave, the others are handed back, and the stack is destroyed."""
    if later := [seq for seq in scene.cluster.hosts if seq > SIZE]:
        scene.edit(scene.cluster.without(*later))
        if (outcome := scene.up()).status:
            return outcome
    scene.story.asked_hand_back = True
    for seq, host in scene.cluster.members.items():
        if host.node >= MOVED:
            former, new = (scene.site.addresses[each] for each in (host.node - MOVED, host.node))
            scene.shell(seq, f"sed -i s/{former}:/{new}:/g /etc/etcd/etcd.conf")
    for seq in scene.cluster.members:
        if stop and stop.step == f"etcd-{seq}-hand-back":
            return Outcome(1, STOPPED)
        if scene.machine_of(seq) not in scene.machines.running:
            return Outcome(1, f"the machine of etcd-{seq} is off")
        if (scene.machines.root(scene.machine_of(seq)) / "etc/etcd/etcd/claim").exists():
            outcome = scene.shell(
                seq, f"etcd-node hand-back --cluster etcd --name etcd-{seq} --yes"
            )
            if outcome.status:
                return outcome
    scene.story.stays_with_former_tool = True
    return scene.destroy()


def _defragment(scene: Scene, stop: Point | None) -> Outcome:
    if stop is None:
        return scene.command("defrag")
    seq = int(stop.step.split("-")[1])
    troubles.write_large(scene, range(20))
    with space.interrupted(
        scene.site, scene.cluster, kind="kill etcd", during=seq, seq=seq, lasting=0
    ):
        scene.command("defrag")
    return Outcome(1, STOPPED)


OPERATIONS: Mapping[Operation, Do] = {
    Operation.CREATE: Scene.up,
    Operation.GROW: _update(lambda cluster: cluster.adding(cluster.last)),
    Operation.SHRINK: _update(lambda cluster: cluster.without(1)),
    Operation.RESTART: _update(lambda cluster: cluster.using(etcd_snapshot_count=20000)),
    Operation.UPGRADE: _update(lambda cluster: cluster.using(etcd_version=NEWER)),
    Operation.DOWNGRADE: _update(lambda cluster: cluster.using(etcd_version=OLDER)),
    Operation.CA_ROTATION: _rotate_ca,
    Operation.PASSWORD_ROTATION: _update(
        lambda cluster: cluster.using(etcd_root_password_generation=2)
    ),
    Operation.MOVE: _update(lambda cluster: cluster.changing(2, node=1 + MOVED)),
    Operation.REJOIN: _rejoin,
    Operation.RESTORE: _restore,
    Operation.ADOPTION: Scene.up,
    Operation.HAND_BACK: _hand_back,
    Operation.DEFRAG: _defragment,
    Operation.DESTROY: lambda scene, stop: scene.destroy(stop=stop),
    Operation.CERT_LOGINS: cert_logins.begin,
    Operation.END_CERT_LOGINS: _update(cert_logins.ended),
    Operation.RAISE_QUOTA: _update(raised_quota),
    Operation.REMOVE_LOST: _remove_lost,
    Operation.REPAIR: _update(
        lambda cluster: cluster.changing(3, repair=cluster.hosts[3].repair + 1)
    ),
}

_NO_UPDATES = (Operation.HAND_BACK, Operation.DEFRAG, Operation.DESTROY)


def take_next_step(scene: Scene, half_done: Operation, then: Operation) -> Outcome:
    """Do `then` to its end, unless it fails."""
    if then is Operation.CONTINUE:
        return OPERATIONS[half_done](scene, None) if half_done in _NO_UPDATES else scene.up()
    if then is not Operation.REVERT:
        return OPERATIONS[then](scene, None)
    if half_done in {Operation.CREATE, Operation.ADOPTION}:
        return scene.destroy()
    if half_done not in _NO_UPDATES:
        # An edit like any other, so that it can be undone in turn.
        scene.edit(replace(scene.story.inventories[-2], last=scene.cluster.last))
    return scene.up()
