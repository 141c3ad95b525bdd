"""Access to an S3 target from this machine.

A target's role, credential process and proxy are configured for the nodes, so they do not apply
here by default.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from etcd_component.cli.stack import check_flag
from etcd_component.inventory.schema import backup_values
from etcd_component.shared.backups.stores import StoreError

OWN_CREDENTIALS: Final = (
    "To read the target from this machine, name a command that prints credentials, such as"
    " --s3-credentials 'aws configure export-credentials'"
)


@dataclass(frozen=True, slots=True)
class S3Access:
    """The flags `--s3-credentials` and `--use-proxy`. Raises ReportedError for invalid ones."""

    command: str | None
    use_proxy: bool

    def __post_init__(self) -> None:
        """Check the command before any target is read."""
        if self.command is not None:
            check_flag("--s3-credentials", backup_values.command, self.command)

    def needs_node(self, target: Mapping[str, Any]) -> bool:
        """Return whether only the nodes have credentials for a target."""
        return _is_keyless(target) and self.command is None

    def local_arguments(self, target: Mapping[str, Any]) -> dict[str, Any]:
        """Return the arguments of `open_off_site` for use on this machine.

        Raises StoreError if only the nodes have credentials.
        """
        if self.needs_node(target):
            raise StoreError(f"only the nodes have its credentials. {OWN_CREDENTIALS}")
        arguments = dict(target)
        if _is_keyless(target):
            arguments.update(credentials="process", credential_process=self.command, on_node=False)
        if not self.use_proxy:
            arguments.pop("proxy", None)
        return arguments

    def advice(self, target: Mapping[str, Any]) -> str:
        """Return the advice to append to a target's error; may be empty."""
        if "proxy" not in target or self.use_proxy or self.needs_node(target):
            return ""
        return ". If this machine needs the proxy of the nodes too, add --use-proxy"

    def warnings(self, targets: Sequence[Mapping[str, Any]]) -> Iterator[str]:
        """Yield a warning for each flag that applies to none of the targets."""
        if self.command and not any(map(_is_keyless, targets)):
            yield "--s3-credentials has no effect: no target uses a role or a credential process"
        if self.use_proxy and all("proxy" not in each or self.needs_node(each) for each in targets):
            yield "--use-proxy has no effect: this machine reads no target that has a proxy"


def _is_keyless(target: Mapping[str, Any]) -> bool:
    return bool(target.get("credentials", "keys") != "keys")
