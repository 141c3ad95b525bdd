"""The edits of declared clusters that the state alone shows to be unsafe. Pure."""

from collections.abc import Sequence

from etcd_component.model import Cluster
from etcd_component.model.errors import ConfigurationError
from etcd_component.plan import (
    adopted_settings,
    adoption,
    adoption_refusals,
    ca_rotation,
    cipher_suites,
    conflicts,
    expired_ca,
    moves,
    root_password,
)
from etcd_component.plan.refusals import learner_conflicts, refusals
from etcd_component.state.last_update import LastUpdate

_RULES = (
    conflicts.problems,
    moves.problems,
    adopted_settings.problems,
    ca_rotation.problems,
    cipher_suites.problems,
    expired_ca.problems,
    learner_conflicts,
)


def of_adoptions(previous: LastUpdate, clusters: Sequence[Cluster]) -> list[ConfigurationError]:
    """Report these alone: other errors would follow from them, with advice that does not apply."""
    adopted = [cluster for cluster in clusters if adoption.pending(previous, cluster)]
    return [
        *refusals(previous, clusters, adoption_refusals.problems),
        *refusals(previous, adopted, conflicts.problems),
    ]


def of_updates(previous: LastUpdate, clusters: Sequence[Cluster]) -> list[ConfigurationError]:
    """The errors in changes of members, certificates and passwords."""
    return [*refusals(previous, clusters, *_RULES), *root_password.refusals(previous, clusters)]
