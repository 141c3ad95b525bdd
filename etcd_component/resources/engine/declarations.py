"""The components that the program has declared so far, for checks across its clusters."""

from dataclasses import dataclass, field

from etcd_component.model import Cluster
from etcd_component.resources.messages import display


@dataclass(slots=True)
class Declarations:
    """The declarations of one run."""

    names: set[str] = field(default_factory=set)
    """The names of the clusters whose constructor was called."""
    reported_missing: set[str] = field(default_factory=set)
    """The clusters in the state that the program had not declared when it returned.

    The checks before the update have already reported these clusters as missing. An `apply`
    callback may still declare them.
    """
    has_prerequisites: bool = False
    """Whether a component has `depends_on`. Those resources may set up the SSH logins."""
    exposed_settings: tuple[str, ...] = ()
    """The `exposed_places` that `load` has found, for the review of each of its models."""
    _models: dict[str, Cluster] = field(default_factory=dict, repr=False)

    def add_name(self, name: str) -> None:
        """Record a call of `EtcdCluster`. Raises RunError if any other cluster has that name."""
        if name in self.names:
            raise display.run_error(
                f"the stack has two clusters named {name}. Fix: rename the new one"
            )
        self.names.add(name)

    def set_model(self, model: Cluster) -> None:
        """Record a cluster's model, or replace it when more of its Inputs are known."""
        self._models[model.name] = model

    @property
    def models(self) -> tuple[Cluster, ...]:
        """The models of the clusters whose checks before the update have begun."""
        return tuple(self._models.values())
