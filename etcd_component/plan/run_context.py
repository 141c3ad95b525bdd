"""Some checks depend on how Pulumi was called, and on the rest of the program."""

from dataclasses import dataclass, field

from etcd_component.model import Cluster
from etcd_component.state.saved_plan import SavedPlan


@dataclass(frozen=True, slots=True)
class RunContext:
    """The defaults describe a plain `pulumi up` of a stack that has only one configuration."""

    is_preview: bool = False
    replaced: tuple[str, ...] = ()
    """`--replace` names these URNs or patterns."""
    saved_plan: SavedPlan | None = None
    """An update of all resources must follow this plan of `--plan`."""
    needs_all_steps: bool = True
    """The update runs all its steps, and ends at the first one that fails."""
    is_update: bool = True
    """False for a destroy or a refresh that runs the program."""
    is_limited: bool = False
    """`--target` or `--exclude` leaves out resources."""
    targets: tuple[str, ...] = ()
    """No resource changes but those with these URNs or patterns; empty if any may."""
    whole_stack: bool = True
    """The program has no cluster and no monitor outside this configuration."""
    declared: tuple[Cluster, ...] = field(default=(), repr=False)
    """The program has loaded these clusters so far, also in other configurations."""
    undeclared: frozenset[str] = frozenset()
    """The state has these clusters, and the program has not declared them so far."""
    commands: frozenset[str] = frozenset()
    """The program has registered these remote Commands so far."""
    has_prerequisites: bool = False
    """A component waits for other resources, which may set up its logins."""
    can_check_restores: bool = True
    """False under mocks that have neither the snapshot nor the state of a restore."""
    has_sudo_password: bool = False
    stack: str = ""
    """Commands in advice call the stack by this name."""

    def may_update(self, owner: str) -> bool:
        """Tell whether a step of a cluster or an instance may run. Its name begins with theirs."""

        def matches(target: str) -> bool:
            name = target.rpartition("::")[2]
            start, star, _ = name.partition("*")
            is_open = "**" in name or bool(star and owner.startswith(start))
            return is_open or f"{start}-".startswith(f"{owner}-")

        return self.is_update and (not self.targets or any(map(matches, self.targets)))
