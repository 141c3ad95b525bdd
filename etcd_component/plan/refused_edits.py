"""The edits of declared clusters that the state alone shows to be unsafe. Pure."""

from collections.abc import Iterator, Sequence
from functools import partial

from etcd_component.model import Cluster
from etcd_component.model.errors import ConfigurationError
from etcd_component.model.words import join_words
from etcd_component.plan import (
    adopted_settings,
    adoption,
    adoption_refusals,
    ca_rotation,
    cert_logins,
    cipher_suites,
    conflicts,
    erased_members,
    expired_ca,
    moves,
    release_faults,
    root_password,
)
from etcd_component.plan.refusals import learner_conflicts, refusals
from etcd_component.shared.machine.finding import Finding
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord

_RULES = (
    conflicts.problems,
    moves.problems,
    moves.learner_problems,
    adopted_settings.problems,
    ca_rotation.problems,
    cipher_suites.problems,
    expired_ca.problems,
    learner_conflicts,
    release_faults.problems,
)


def overriding(previous: StackRecord, clusters: Sequence[Cluster]) -> list[ConfigurationError]:
    """Report these alone: other errors would follow from them, with advice that does not apply."""
    adopted = [
        cluster for cluster in clusters if adoption.pending(previous.cluster(cluster.name), cluster)
    ]
    shared_ca = partial(cert_logins.shared_ca, clusters)
    lost_credentials = partial(_lost_credentials, shares_stack=len(previous.clusters) > 1)
    return [
        *refusals(previous, clusters, adoption_refusals.problems, lost_credentials),
        *refusals(previous, clusters, cert_logins.problems, shared_ca),
        *refusals(previous, adopted, conflicts.problems),
    ]


def _lost_credentials(
    previous: ClusterRecord, _: Cluster, *, shares_stack: bool
) -> Iterator[Finding]:
    if not previous.has_lost_credentials:
        return
    ruling = table.during(Operation.DESTROY, Operation.REVERT, is_irreversible=True)
    if not ruling.is_refused:
        return
    if found := erased_members.remains(previous):
        way = erased_members.way_back(found, shares_stack=shares_stack)
        yield Finding(f"{ruling.reason}, and {found.loss}", ruling.named(way))
    else:
        names = join_words([each.name for each in previous.installed])
        yield Finding(f"{ruling.reason}, but not uninstalled {names}", ruling.named(ruling.remedy))


def of_updates(previous: StackRecord, clusters: Sequence[Cluster]) -> list[ConfigurationError]:
    """The errors in changes of members, certificates and passwords."""
    return [*refusals(previous, clusters, *_RULES), *root_password.refusals(previous, clusters)]
