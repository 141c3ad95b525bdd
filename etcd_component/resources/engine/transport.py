"""The resources by which a step reaches its machine. No other module knows their types.

`state/steps.py` reads what they leave in the state.
"""

from typing import Any, Final, TypeAlias

import pulumi
from pulumi_command import remote

from etcd_component.resources import sdk
from etcd_component.resources.engine import placeholders
from etcd_component.resources.messages import display
from etcd_component.ssh import Login

StepCommand: TypeAlias = remote.Command
"""A step that runs scripts. Callers read its outputs `stdout` and `update`."""
KeptLogin: TypeAlias = tuple[pulumi.Output[bool], Login]
"""Whether a step keeps its recorded login in place of today's, and that login."""

DEFAULT_LOGGING: Final[str] = remote.Logging.STDOUT_AND_STDERR.value
"""The value of `logging` that means the same as none."""

# The provider retries with a growing delay: a booting machine has 11 seconds to open its SSH port,
# and one that does not answer delays a run by some 30.
_DIAL_SECONDS = 2
_DIAL_ATTEMPTS = 10


def command(  # noqa: PLR0913 - one for each input of a step
    name: str,
    login: Login,
    *,
    kept: KeptLogin | None,
    create: pulumi.Input[str] | None,
    update: pulumi.Input[str] | None,
    delete: pulumi.Input[str] | None,
    stdin: pulumi.Input[str] | None,
    triggers: list[str] | None,
    logging: str | None,
    opts: pulumi.ResourceOptions,
) -> StepCommand:
    """Register a step that runs these scripts on the machine of a login."""
    return remote.Command(
        name,
        connection=_either_connection(login, kept),
        create=placeholders.derived(login.host, create),
        update=placeholders.derived(login.host, update),
        delete=placeholders.derived(login.host, delete),
        stdin=placeholders.derived(login.host, stdin),
        triggers=triggers,
        add_previous_output_in_env=False,
        logging=remote.Logging(logging) if logging else None,
        opts=opts,
    )


def upload(
    name: str,
    login: Login,
    *,
    kept: KeptLogin | None,
    source: str,
    path: pulumi.Input[str],
    triggers: list[int] | None,
    opts: pulumi.ResourceOptions,
) -> pulumi.CustomResource:
    """Register a step that copies the local file `source` to `path` on the machine of a login."""
    return remote.CopyToRemote(
        name,
        connection=_either_connection(login, kept),
        source=pulumi.FileAsset(source),
        remote_path=placeholders.derived(login.host, path),
        triggers=triggers,
        opts=opts,
    )


def frozen_upload(name: str, login: Login, opts: pulumi.ResourceOptions) -> None:
    """Register an upload that is in the state already, with `opts` that ignore all changes."""
    remote.CopyToRemote(
        name,
        connection=_connection(login),
        source=pulumi.StringAsset(""),
        remote_path="",
        opts=opts,
    )


def _either_connection(today: Login, kept: KeptLogin | None) -> Any:
    connection: pulumi.Input[remote.ConnectionArgs] = _connection(today)
    if kept:
        keeps, recorded = kept
        connection = keeps.apply(lambda stays: _connection(recorded if stays else today))
    return placeholders.derived(today.host, connection)


def _connection(login: Login) -> remote.ConnectionArgs:
    proxy = remote.ProxyConnectionArgs(**_endpoint(login.bastion)) if login.bastion else None
    return remote.ConnectionArgs(proxy=proxy, **_endpoint(login))


def _endpoint(login: Login) -> dict[str, Any]:
    """The arguments that a connection and its bastion share."""
    return {
        "host": login.host,
        "port": login.port,
        "user": login.user,
        "private_key": _secret(login.private_key),
        "private_key_password": _secret(login.private_key_passphrase),
        "host_key": _host_key(login),
        "dial_error_limit": _DIAL_ATTEMPTS,
        "per_dial_timeout": _DIAL_SECONDS,
    }


def _host_key(login: Login) -> pulumi.Input[Any]:
    """Unknown until a first use has shown it. Raises RunError then in an update."""
    if login.host_key or not login.first_use or sdk.is_mocked():
        return login.host_key
    if pulumi.runtime.is_dry_run():
        return pulumi.Output.from_input(pulumi.UNKNOWN)
    raise display.run_error(
        f"the host key of {login.host} is not known yet. Fix: register what `Review(plan).plan` has"
    )


def _secret(text: str | None) -> pulumi.Output[str] | None:
    return None if text is None else pulumi.Output.secret(text)
