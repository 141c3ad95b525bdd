"""Register the resources by which a step reaches its machine. No other module registers steps.

The built-in transport uses the remote resources of Pulumi's `command` plugin. With OpenSSH, a step
is a local Command whose interpreter is the launcher, our shell script around `ssh`, or a stub: a
short script that runs the launcher from a file. `state/steps.py` reads what these resources leave
in the state.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, TypeAlias

import pulumi
from pulumi_command import local, remote

from etcd_component.inventory.arguments.assumptions import PLACEHOLDER
from etcd_component.model import resource_names, resource_types, unnamed_keys
from etcd_component.model.login import DIAL_ATTEMPTS, DIAL_SECONDS, Transport
from etcd_component.remote_agent.command_line import receive
from etcd_component.resources import sdk
from etcd_component.resources.engine import local_files, placeholders, run
from etcd_component.resources.messages import display
from etcd_component.ssh import Login, launcher, launcher_stub
from etcd_component.state import formats

StepCommand: TypeAlias = remote.Command | local.Command
"""A step that runs scripts. Callers read its outputs `stdout` and `update`."""
KeptLogin: TypeAlias = tuple[pulumi.Output[bool], Login]
"""Whether a step keeps the login that the state records for it, and that login."""
KeptLauncher: TypeAlias = tuple[pulumi.Output[bool], str]
"""Whether a step keeps the launcher or stub that the state records for it, and that script."""
FormatRecord: TypeAlias = pulumi.Output[list[pulumi.Resource]]
"""The resource with the state's format number. It resolves once the engine has saved the number."""

DEFAULT_LOGGING: Final[str] = remote.Logging.STDOUT_AND_STDERR.value
"""The value of a Command's input `logging` that has the same effect as leaving it unset."""

_HIDE_LAUNCHER_DIFF: Final = pulumi.ResourceOptions(
    hide_diffs=[f"interpreter[{launcher.SCRIPT_INDEX}]"]
)


@dataclass(frozen=True, slots=True)
class Route:
    """The inputs with which one step connects to its machine.

    Pulumi runs a step again if any input changes. So a step whose only change is its login or its
    launcher may keep the recorded one; see `rerun_triggers`.
    """

    login: Login
    """The login that the current configuration gives."""
    kept: KeptLogin | None = None
    """The recorded login, if it differs from `login` and the step may keep it."""
    launcher: KeptLauncher | None = None
    """Whether the step keeps its recorded launcher or stub, and that script.

    None unless the recorded script differs from the script of this release.
    """


def record_format(parent: pulumi.Resource, name: str, transport: Transport) -> FormatRecord | None:
    """Record that a component uses OpenSSH, so that earlier releases refuse its state.

    Return None for the built-in transport. The record is a child that all steps depend on, because
    the component's own outputs are saved only after its steps, which is too late.
    """
    if transport is Transport.BUILTIN:
        return None
    opts = pulumi.ResourceOptions(parent=parent, protect=False)
    own = resource_names.transport(name)
    component = pulumi.ComponentResource(resource_types.TRANSPORT, own, None, opts)
    return sdk.with_saved_outputs(component, {"format": formats.WITH_OPENSSH})


def command(  # noqa: PLR0913 - one for each input of a step
    name: str,
    route: Route,
    *,
    create: pulumi.Input[str] | None,
    update: pulumi.Input[str] | None,
    delete: pulumi.Input[str] | None,
    runs_in_destroy: bool,
    stdin: pulumi.Input[str] | None,
    triggers: list[str] | None,
    logging: pulumi.Input[Any] | None,
    opts: pulumi.ResourceOptions,
) -> StepCommand:
    """Register a step that runs these scripts on a machine.

    `runs_in_destroy` says whether the destroy of a whole stack may run `delete`.
    """
    texts = {"create": create, "update": update, "delete": delete, "stdin": stdin}
    inputs = {key: placeholders.mask_derived(route.login.host, text) for key, text in texts.items()}
    inputs |= {"triggers": triggers, "logging": logging}
    if route.login.uses_openssh:
        script = _script(name, route, runs_in_destroy=runs_in_destroy)
        return _register_local_command(name, _interpreter(route, script), opts, **inputs)
    connection = _route_connection(route)
    return remote.Command(
        name, connection=connection, add_previous_output_in_env=False, opts=opts, **inputs
    )


def upload(
    name: str,
    route: Route,
    *,
    source: str,
    path: pulumi.Input[str],
    triggers: list[int] | None,
    opts: pulumi.ResourceOptions,
) -> pulumi.CustomResource:
    """Register a step that copies the local file `source` to `path` on a machine.

    Raises RunError if the launcher cannot be given the file.
    """
    current, path = route.login, placeholders.mask_derived(route.login.host, path)
    if not current.uses_openssh:
        return remote.CopyToRemote(
            name,
            connection=_route_connection(route),
            source=pulumi.FileAsset(source),
            remote_path=path,
            triggers=triggers,
            opts=opts,
        )
    sha256, sudo = local_files.offer_file(source), _from_login(route, lambda login: login.sudo)
    create = pulumi.Output.all(path, sudo).apply(lambda it: receive(it[0], sha256, sudo=it[1]))
    script = _script(name, route, runs_in_destroy=False)
    program = [*_interpreter(route, script, upload=sha256), pulumi.Output.concat("target=", path)]
    return _register_local_command(name, program, opts, create=create, triggers=triggers)


def frozen_upload(name: str, login: Login, opts: pulumi.ResourceOptions) -> pulumi.CustomResource:
    """Register an upload that is in the state already, with `opts` that ignore all changes."""
    if login.uses_openssh:
        stub = launcher_stub.for_step(runs_in_destroy=False)
        program = _interpreter(Route(login), stub, upload=launcher.NO_FILE, target="")
        return _register_local_command(name, program, opts)
    return remote.CopyToRemote(
        name,
        connection=_connection(unnamed_keys.omit(login)),
        source=pulumi.StringAsset(""),
        remote_path="",
        opts=opts,
    )


def _register_local_command(
    name: str, program: Sequence[Any], opts: pulumi.ResourceOptions, **inputs: Any
) -> local.Command:
    opts = opts.merge(_HIDE_LAUNCHER_DIFF)
    return local.Command(
        name, interpreter=program, add_previous_output_in_env=False, opts=opts, **inputs
    )


def _script(name: str, route: Route, *, runs_in_destroy: bool) -> pulumi.Input[str]:
    """Return the launcher or stub that a step records.

    For a stub, also arrange that the launcher's file is installed before the step runs.
    """
    current = launcher_stub.for_step(runs_in_destroy=runs_in_destroy)
    if route.launcher is None:
        local_files.offer_launcher(name, current)
        return current
    keeps, recorded = route.launcher
    # Install the launcher's file for the recorded stub too, because `--replace` runs even a step
    # that keeps all its inputs.
    local_files.offer_launcher(name, current, recorded)
    return keeps.apply(lambda is_kept: recorded if is_kept else current)


def _interpreter(route: Route, script: pulumi.Input[str], **more: str) -> list[Any]:
    """Return the `interpreter` of a local Command: `script` and the launcher's arguments.

    Only single words are Outputs, because the plugin drops a list that is unknown as a whole.
    """
    current = launcher.interpreter(_with_placeholders(route.login), **more)
    words: list[Any] = [placeholders.mask_derived(word, word) for word in current]
    if route.kept:
        keeps, recorded = route.kept
        for at, word in enumerate(launcher.interpreter(recorded, **more)):
            if word != current[at]:
                words[at] = keeps.apply(partial(_choose, word, words[at]))
    first = launcher.SCRIPT_INDEX + 2
    words[first:] = [placeholders.mask_derived(route.login.host, word) for word in words[first:]]
    words[launcher.SCRIPT_INDEX] = script
    return words


def _choose(recorded: Any, current: Any, is_kept: object) -> Any:
    return recorded if is_kept else current


def _with_placeholders(login: Login) -> Login:
    bastion = _with_placeholders(login.bastion) if login.bastion else None
    host_key = PLACEHOLDER if _awaits_host_key(login) else login.host_key
    return replace(login, host_key=host_key, bastion=bastion)


def _from_login(route: Route, part: Callable[[Login], Any]) -> Any:
    """Return `part` of the login that the step uses: the recorded one, or the current one."""
    if route.kept is None:
        return part(route.login)
    keeps, recorded = route.kept
    return keeps.apply(lambda is_kept: part(recorded if is_kept else route.login))


def _route_connection(route: Route) -> Any:
    connection = _from_login(route, lambda login: _connection(_storable(login)))
    return placeholders.mask_derived(route.login.host, connection)


def _storable(login: Login) -> Login:
    """Return the login that a step may store. Raises RunError if it needs an unnamed key.

    The review refuses such a login earlier, but a program may register a model without a review.
    """
    for key in unnamed_keys.find([login]):
        line = run.current().invoked.line
        if line.command and not line.is_update:
            return unnamed_keys.omit(login)  # A destroy or a refresh uses the recorded logins.
        raise display.run_error(key.refusal())
    return login


def _connection(login: Login) -> remote.ConnectionArgs:
    proxy = remote.ProxyConnectionArgs(**_endpoint(login.bastion)) if login.bastion else None
    return remote.ConnectionArgs(proxy=proxy, **_endpoint(login))


def _endpoint(login: Login) -> dict[str, Any]:
    """Return the arguments that a connection and its bastion have in common."""
    is_unknown = _awaits_host_key(login)
    return {
        "host": login.host,
        "port": login.port,
        "user": login.user,
        "private_key": _secret(login.private_key),
        "private_key_password": _secret(login.private_key_passphrase),
        "host_key": pulumi.Output.from_input(pulumi.UNKNOWN) if is_unknown else login.host_key,
        "dial_error_limit": DIAL_ATTEMPTS,
        "per_dial_timeout": DIAL_SECONDS,
    }


def _awaits_host_key(login: Login) -> bool:
    """Return whether the host key is trusted on first use, and has not been fetched yet.

    Only a preview may continue without the key, so an update raises RunError instead.
    """
    if login.host_key or not login.first_use or not run.current().capabilities.has_machines:
        return False
    if pulumi.runtime.is_dry_run():
        return True
    raise display.run_error(
        f"the host key of {login.host} is not known yet. Fix: create the components from the"
        " unchanged models of `ReviewedStack`, which fetches it"
    )


def _secret(text: str | None) -> pulumi.Output[str] | None:
    return None if text is None else pulumi.Output.secret(text)
