"""The logical names of Pulumi resources.

Each resource is registered under a name made here, and found by the same name in the state of the
last update. A "step" is a resource that runs a command on a machine or uploads a file. A Stash is
Pulumi's resource that keeps a value in the state.
"""

import ipaddress
import re
from collections.abc import Iterable
from typing import Final, Literal, Protocol, get_args

Step = Literal[
    "adopted",
    "agent",
    "archive",
    "backup-first",
    "backup-replaced",
    "binary",
    "config",
    "dashboards",
    "former",
    "guard",
    "leave",
    "login",
    "lost",
    "member",
    "move",
    "move-start",
    "node",
    "reguard",
    "removal-check",
    "restore-clean",
    "restore-prepare",
    "restore-snapshot",
    "restore-stop",
    "restore-switch",
    "restore-reset",
    "rollout",
    "secrets",
    "serve",
    "software",
    "tls",
]
"""The kinds of steps of an instance or of the monitor, except the steps of a `Service`."""


class Service(Protocol):
    """An optional part of a node, such as the backup timer or the metrics exporter.

    This is a protocol because the model cannot import `shared.machine.node_services`, which defines
    the services.
    """

    @property
    def name(self) -> str:
        """The name of its step."""


RESTORE_STEPS: Final[tuple[Step, ...]] = (
    "restore-prepare",
    "backup-replaced",
    "restore-stop",
    "restore-switch",
    "restore-reset",
)
"""The Commands of a restore, in their order."""

Record = Literal[
    "adopted",
    "adoption-finished",
    "authenticated",
    "bootstrap",
    "certified",
    "left-behind",
    "owner",
    "ready",
    "restored",
]
"""The kinds of values that a cluster keeps in the state, each in a Stash."""


LOST_DATA: Final = "left alone"
"""The suffix of the name of a `DataDirectory` resource whose instance is lost."""
MONITOR: Final = "monitor"
MONITOR_AS_CLUSTER: Final = "@monitor"
"""How `--cluster` names the monitor, because a cluster may be named `monitor`."""


def of_step(owner: str, step: Step | Service) -> str:
    """Return the name of a step for an instance or a monitor, such as `etcd-1-tls`."""
    return f"{owner}-{step if isinstance(step, str) else step.name}"


def owner_of(name: str, step: Step) -> str:
    """Return the owner in a name from `of_step`; empty if `name` is not that step."""
    owner = name.removesuffix(f"-{step}")
    return "" if owner == name else owner


def is_step_of(cluster: str, name: str, services: Iterable[Service]) -> bool:
    """Return whether a cluster may have a step of that name, for itself or for an instance."""
    rest = name.removeprefix(f"{cluster}-")
    steps = "|".join([*get_args(Step), *(each.name for each in services)])
    pattern = rf"\d+-({steps})|access|declared|(role|user)-.+"
    return rest != name and bool(re.fullmatch(pattern, rest))


def subject_of(name: str, services: Iterable[Service]) -> str:
    """Return the instance, monitor or cluster that a step works on; else the name itself."""
    steps = "|".join([*get_args(Step), *(each.name for each in services)])
    for pattern in rf"(.+-\d+|{MONITOR}-.+?)-({steps})", r"(.+?)-(access|declared|(role|user)-.+)":
        if found := re.fullmatch(pattern, name):
            return found[1]
    return name


def is_step_of_monitor(name: str) -> bool:
    """Return whether the monitor may have a step of that name."""
    return any(owner_of(name, each).startswith(f"{MONITOR}-") for each in get_args(Step))


def transport(component: str) -> str:
    """Return the name of the child component that marks a component's steps as using OpenSSH.

    Its output is the version of the format in which these steps are stored.
    """
    return f"{component}-transport"


def monitor_on(address: str) -> str:
    """Return the name of the monitor on a machine. A new machine means a new monitor."""
    return f"{MONITOR}-{without_separator(address)}"


def address_of_monitor(name: str) -> str:
    """Return the address in a name from `monitor_on`."""
    return name.removeprefix(f"{MONITOR}-")


def without_separator(address: str) -> str:
    """Return an address without `::`, the separator in Pulumi's URNs."""
    return ipaddress.ip_address(address).exploded if "::" in address else address


def origin(instance: str) -> str:
    """Return the name of the Stash that records how an instance first joins the cluster.

    The Stash holds the instance's address, its data directory, and `voter` or `learner`.
    """
    return f"{instance}-origin"


def record(cluster: str, kind: Record) -> str:
    """Return the name of a cluster's Stash of this kind."""
    return f"{cluster}-{kind}"


def clock(cluster: str) -> str:
    """Return the name of the local Command that reads the time."""
    return f"{cluster}-clock"


def servers(cluster: str) -> str:
    """Return the name of the component that records the machines of a cluster's clients."""
    return f"{cluster}-servers"


def safeguard(cluster: str) -> str:
    """Return the name of the resource that `etcd_safeguard` protects."""
    return f"{cluster}-safeguard"


def authentication(cluster: str) -> str:
    """Return the name of the Command that enables authentication."""
    return f"{cluster}-access"


def declared_access(cluster: str) -> str:
    """Return the name of the Command that creates all declared roles and users."""
    return f"{cluster}-declared"


def root_password(cluster: str, generation: int) -> str:
    """Return the name of the Stash with root's password of a generation."""
    return _with_number(f"{cluster}-root-password", generation)


def root_password_generation(cluster: str, name: str) -> int | None:
    """Return the generation in a name from `root_password`; None for another resource."""
    return _number(root_password(cluster, 1), name)


def user_password(cluster: str, user: str, generation: int) -> str:
    """Return the name of the Stash with a user's generated password."""
    return f"{cluster}-password-{user}-{generation}"


def generated_ca(cluster: str, number: int) -> str:
    """Return the name of the key and the certificate of a generated CA."""
    return _with_number(f"{cluster}-ca", number)


def ca_number(cluster: str, name: str) -> int | None:
    """Return the number of the generated CA with that name; None for another resource."""
    return _number(generated_ca(cluster, 1), name)


def ca_step(cluster: str, labels: Iterable[str], step: Literal["signs", "trusted"]) -> str:
    """Return the name of the Stash that records a completed stage of a CA rotation.

    `labels` name the CAs, and `step` is the stage.
    """
    return "-".join([cluster, "ca", *labels, step])


def token_key(cluster: str, generation: int) -> str:
    """Return the name of the key that signs auth tokens."""
    return _with_number(f"{cluster}-token", generation)


def token_generation(cluster: str, names: Iterable[str]) -> int:
    """Return the highest generation of `token_key` among the names; 0 if there is no such key."""
    return max((_number(token_key(cluster, 1), name) or 0 for name in names), default=0)


def admin_certificate(cluster: str) -> str:
    """Return the name of the client certificate that `etcd-cluster etcdctl` uses."""
    return f"{cluster}-client"


def monitoring_certificate(cluster: str) -> str:
    """Return the name of the client certificate that reads metrics."""
    return f"{cluster}-monitoring"


def client(cluster: str, name: str) -> str:
    """Return the name of a declared client and of its certificate.

    It is unambiguous, because the names of clusters and clients have no colon.
    """
    return f"{cluster}:{name}"


def client_serials(certificate: str, generation: int) -> str:
    """Return the name of the local Command that collects a client generation's serials."""
    return f"{certificate}:serials-{generation}"


def serials_generation(certificate: str, name: str) -> int | None:
    """Return the generation in a name from `client_serials`; None for another resource."""
    return _number(f"{certificate}:serials", name)


def certificate_key(certificate: str, own_generation: int, generation: int) -> str:
    """Return the name of a certificate's private key.

    `own_generation` is the generation of one client, and `generation` that of the whole cluster. A
    new name makes a new key, and a new key makes a new certificate.
    """
    own = f":{own_generation}" if own_generation > 1 else ""
    return f"{certificate}{own}" + (f"-g{generation}" if generation > 1 else "")


def key_generations(certificate: str, names: Iterable[str]) -> tuple[int, int]:
    """Return the highest `own_generation` and `generation` among a certificate's key names.

    `names` may include other resources. Both results are 0 if none is from `certificate_key`. A
    client's key name may also contain `:ended-N`, the label from `plan.pki.revocations`.
    """
    pattern = re.compile(rf"{re.escape(certificate)}(?::ended-\d+)?(?::(\d+))?(?:-g(\d+))?")
    found = [match for name in names if (match := pattern.fullmatch(name))]
    own, shared = (max((int(each[group] or 1) for each in found), default=0) for group in (1, 2))
    return own, shared


def _with_number(name: str, number: int) -> str:
    """Return `name` for number 1, and `name-NUMBER` for all higher numbers."""
    return f"{name}-{number}" if number > 1 else name


def _number(first: str, name: str) -> int | None:
    """Return the number in a name from `_with_number`; None if `name` is not of that kind."""
    if name == first:
        return 1
    number = name.removeprefix(f"{first}-")
    return int(number) if number != name and number.isdecimal() else None


def of_urn(urn: str) -> str:
    """Return the logical name in a URN."""
    return urn.rpartition("::")[2]
