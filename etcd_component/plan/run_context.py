"""How Pulumi was called, and what the rest of the program declares. Some checks need that."""

from dataclasses import dataclass, field

from etcd_component.model import Cluster
from etcd_component.state.saved_plan import SavedPlan


@dataclass(frozen=True, slots=True)
class RunContext:
    """The circumstances of a run.

    The defaults are a plain `pulumi up` of a single configuration.
    """

    is_preview: bool = False
    replaced: tuple[str, ...] = ()
    """The URNs or patterns that `--replace` names."""
    saved_plan: SavedPlan | None = None
    """The plan of `--plan`, which an update of all resources must follow."""
    needs_all_steps: bool = True
    """The update runs all its steps, and ends at the first one that fails."""
    is_update: bool = True
    """Whether the run is `pulumi up` or its preview, and not a destroy or a refresh."""
    is_limited: bool = False
    """`--target` or `--exclude` leaves out resources."""
    targets: tuple[str, ...] = ()
    """The URNs or patterns of the only resources that may change; empty if all may."""
    whole_stack: bool = True
    """The program has no cluster and no monitor outside this configuration."""
    declared: tuple[Cluster, ...] = field(default=(), repr=False)
    """The clusters that the program has loaded so far, including those of other configurations."""
    undeclared: frozenset[str] = frozenset()
    """The clusters that the state has, and the program has not declared so far."""
    commands: frozenset[str] = frozenset()
    """The names of the steps (Pulumi's remote Commands) that the program has registered so far."""
    has_prerequisites: bool = False
    """A component depends on other resources, so its SSH logins may work only once those exist."""
    can_check_restores: bool = True
    """Whether the checks of a restore can run.

    They cannot under Pulumi's mocks, which have neither the snapshot nor the state of a restore.
    """
    has_sudo_password: bool = False
    stack: str = ""
    """The name of the stack, for commands in advice."""

    def may_update(self, owner: str) -> bool:
        """Return whether a step of `owner`, a cluster or an instance, may run.

        The name of each step begins with the name of its owner.
        """

        def matches(target: str) -> bool:
            name = target.rpartition("::")[2]
            start, star, _ = name.partition("*")
            is_open = "**" in name or bool(star and owner.startswith(start))
            return is_open or f"{start}-".startswith(f"{owner}-")

        return self.is_update and (not self.targets or any(map(matches, self.targets)))
