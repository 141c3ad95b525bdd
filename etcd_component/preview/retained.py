"""What Pulumi's options `retain_on_delete` and `deleted_with` leave on the machines. Pure.

With them Pulumi shows a resource as deleted, but does not run its deletion.
"""

from collections.abc import Container, Iterator, Sequence

from etcd_component.advice.remedy import UP, Action, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.etcd_api.quorum import quorum
from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.plan import restore
from etcd_component.preview.changes.phrases import agreeing, sentence
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.machine import MachineRecord
from etcd_component.state.records.stack import StackRecord

STATE_ONLY = "removed from the state only (retain_on_delete)"


def real_removal(subject: str = "it") -> Remedy:
    """The way to a removal that runs. Pulumi takes the option from the last update."""
    return Remedy(
        "To remove {subject} for real, {keep}, run {up} without retain_on_delete, and then remove"
        " {subject}",
        subject=subject,
        keep=Manual(Action.UNDO_EDIT, f"keep {subject} in the program"),
        up=UP,
    )


def of_members(previous: ClusterRecord, cluster: Cluster, kept: Sequence[InstanceRecord]) -> str:
    """The sentences about members that are no longer declared, and do not leave."""
    effect = f"STAY<S|> IN cluster {cluster.name}, and keep<s|> running with <its|their> data"
    if restore.pending(previous, cluster):
        effect = "<is|are> NOT STOPPED for the restore, and keep<s|> the former data"
    elif extra := sum(not each.is_learner for each in kept):
        voters = len(cluster.voters) + extra
        effect += (
            f". The cluster then has {voters} voters and needs {quorum(voters)} for a quorum, so"
            " do not switch <that machine|those machines> off"
        )
    return Text(
        "{what}. {way}",
        what=sentence(
            [each.located for each in kept], f"<is|are> {STATE_ONLY}: <it|they> {effect}"
        ),
        way=real_removal(agreeing("<it|them>", kept)),
    )


def of_cluster(name: str, kept: Sequence[InstanceRecord]) -> str:
    """The same for the instances of a cluster that is destroyed."""
    what = sentence(
        [each.located for each in kept],
        f"of cluster {name} <is|are> {STATE_ONLY}: <it keeps|they keep> running with <its|their>"
        " data, and no final snapshot is taken there. The stack forgets its keys and passwords, so"
        " only an adoption can manage <it|them> again",
    )
    return Text("{what}. {way}", what=what, way=real_removal("the cluster"))


def if_deleted_with(machines: Sequence[MachineRecord]) -> Iterator[str]:
    """A clause if the uninstall depends on a resource of the program, whose fate is unknown."""
    if others := sorted({each.deleted_with for each in machines} - {""}):
        yield (
            f"but if Pulumi deletes {' or '.join(others)} too, as a destroy does, nothing is"
            " uninstalled, deleted or saved there (deleted_with)"
        )


def warnings(previous: StackRecord, cluster: Cluster, registered: Container[str]) -> Iterator[str]:
    """A warning if users, roles or services stay although the update no longer has their steps."""
    declared = {each.name for each in cluster.present}
    gone = tuple(f"{name}-" for name in previous.cluster(cluster.name).instances.keys() - declared)
    names = [
        name
        for name in previous.retained.get(cluster.name, ())
        if name not in registered and not name.startswith(gone)
    ]
    if names:
        what = agreeing(f"<is|are> {STATE_ONLY}, and STAY<S|> IN EFFECT", names)
        yield Text(
            "cluster {cluster}: {names} {what}. {way}",
            cluster=cluster.name,
            names=join_words(names),
            what=what,
            way=real_removal(agreeing("<it|them>", names)),
        )
