"""What Pulumi's options `retain_on_delete` and `deleted_with` leave on the machines.

With them Pulumi shows a resource as deleted, but does not run its deletion.
"""

from collections.abc import Iterable, Iterator, Sequence

from etcd_component.advice.text import Text
from etcd_component.etcd_api.quorum import quorum
from etcd_component.plan.engine.retain_option import STATE_ONLY, advise_real_removal
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.text.words import inflect, sentence


def describe_members(plan: ClusterPlan, kept: Sequence[InstanceRecord]) -> str:
    """Describe the retained members, which are no longer declared but do not leave."""
    effect = f"STAY<S|> IN cluster {plan.cluster.name}, and keep<s|> running with <its|their> data"
    if plan.restore:
        effect = "<is|are> NOT STOPPED for the restore, and keep<s|> the former data"
    elif extra := sum(not each.is_learner for each in kept):
        voters = len(plan.cluster.voters) + extra
        effect += (
            f". The cluster then has {voters} voters and needs {quorum(voters)} for a quorum, so"
            " do not switch <that machine|those machines> off"
        )
    return Text(
        "{what}. {way}",
        what=sentence(
            [each.located for each in kept], f"<is|are> {STATE_ONLY}: <it|they> {effect}"
        ),
        way=advise_real_removal(inflect("<it|them>", kept)),
    )


def describe_cluster(name: str, kept: Sequence[InstanceRecord]) -> str:
    """Describe the retained instances of a cluster that is destroyed."""
    what = sentence(
        [each.located for each in kept],
        f"of cluster {name} <is|are> {STATE_ONLY}: <it keeps|they keep> running with <its|their>"
        " data, and no final snapshot is taken there. The stack forgets its keys and passwords, so"
        " only an adoption can manage <it|them> again",
    )
    return Text("{what}. {way}", what=what, way=advise_real_removal("the cluster"))


def deleted_with_caveat(resources: Iterable[str]) -> Iterator[str]:
    """Yield a caveat if the uninstall is skipped when Pulumi deletes another resource.

    It is not known here whether Pulumi deletes that resource.
    """
    if others := sorted({*resources} - {""}):
        yield (
            f"but if Pulumi deletes {' or '.join(others)} too, as a destroy does, nothing is"
            " uninstalled, deleted or saved there (deleted_with)"
        )
