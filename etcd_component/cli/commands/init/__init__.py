"""The command `init`: writes a project, and sets it up until only the first update is left."""

import contextlib
import os
import re
import shlex
import shutil
import sys
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, render
from etcd_component.cli import advised_commands, terminal, virtualenv
from etcd_component.cli.commands import preflight
from etcd_component.cli.commands.init import archive, environment, state, transport, trust
from etcd_component.cli.commands.init.files import Blueprint
from etcd_component.cli.prompts import dialog, passphrase
from etcd_component.cli.stack import AGENT, Stack, check_flag
from etcd_component.command_lines.stack_name import StackName
from etcd_component.inventory.stack_config import KEYS
from etcd_component.model import releases
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend


@dataclass(frozen=True, slots=True)
class _Answers:
    """The flags that answer the questions of `init` in advance. Paths are absolute."""

    place: str | None
    passphrase_file: Path | None
    host_keys: Sequence[str]


def run(
    *,
    place: str | None,
    passphrase_file: Path | None,
    host_keys: Sequence[str] | None,
    files_only: bool,
    **project: Any,
) -> int:
    """Write the project's files, and set it up if a person or flags can answer the questions.

    Raises ReportedError.
    """
    blueprint = _check_blueprint(Blueprint(**project))
    has_answers = bool(place or passphrase_file or host_keys)
    if files_only and has_answers:
        raise ReportedError("--files-only takes no --backend, --passphrase-file or --host-key")
    if files_only or not (has_answers or dialog.has_person()):
        _write_or_repair(blueprint, may_install=not files_only)
        return 0
    answers = _Answers(
        place if not place or "://" in place else str(_absolute(place)),
        passphrase_file and _absolute(passphrase_file),
        host_keys or (),
    )
    _require_usable(answers)
    blueprint = replace(blueprint, stack=_resolve_stack_name(blueprint.stack))
    if blueprint.is_written:
        blueprint.require_same()
    else:
        blueprint.write()
    try:
        _set_up(blueprint, answers)
    except (KeyboardInterrupt, EOFError):
        terminal.say("", f"init: interrupted. {_resume_advice(blueprint, answers)}")
        raise KeyboardInterrupt from None
    except (ReportedError, OSError) as error:
        terminal.paragraphs("", Text("init: {error}", error=error), stream=sys.stderr)
        terminal.say("", _resume_advice(blueprint, answers))
        return 1
    return 0


def _write_or_repair(blueprint: Blueprint, *, may_install: bool) -> None:
    """Write a new project, or repair the Python environment of an existing one."""
    folder = blueprint.folder / environment.FOLDER
    if may_install and blueprint.is_written and virtualenv.is_broken(folder):
        blueprint.require_same()
        try:
            with contextlib.chdir(blueprint.folder):
                environment.install()
        except OSError as error:
            raise ReportedError(f"cannot repair {folder}: {error}") from None
        terminal.show(f"Repaired {folder}.")
    else:
        blueprint.write()
        _show_manual_steps(blueprint)


def _absolute(path: str | Path) -> Path:
    return Path(path).expanduser().absolute()


def _check_blueprint(given: Blueprint) -> Blueprint:
    if not re.fullmatch(r"(\w[\w.-]*/([\w.-]{1,100}/)?)?[\w.-]{1,100}", given.stack, re.ASCII):
        fix = "write STACK, ORG/STACK or ORG/PROJECT/STACK with letters, digits, '-', '_' and '.'"
        raise ReportedError(f"--stack {given.stack} is no name; {fix}")
    if given.nodes and _resembles_node(str(given.folder), given.nodes):
        terminal.say(
            f"warning: {given.folder} is taken as the project's directory. If it is a machine,"
            " delete that directory, and write --node before each address."
        )
    return replace(
        given,
        ssh_user=given.ssh_user and check_flag("--ssh-user", KEYS["sshUser"], given.ssh_user),
        ssh_key=str(_absolute(given.ssh_key)) if given.ssh_key and given.ssh_key != AGENT else None,
        mirror=None if given.mirror is None else _archive_url(given.mirror, typed=given.typed),
    )


def _archive_url(mirror: str, *, typed: bool) -> str:
    """Return the archive's URL template for `--mirror`.

    A URL that names no archive is taken as a folder with the layout of etcd's releases.
    """
    try:
        url: str = check_flag("--mirror", KEYS["archiveUrl"], mirror)
    except ReportedError as error:
        # Render the message here: there is no state yet from which `main` could tell whether to
        # word it for an inventory or for a program.
        terms = Terms.ARGUMENTS if typed else Terms.INVENTORY
        raise ReportedError(render(str(error), terms)) from None
    names_archive = re.search(r"[{?]|\.t?gz$", url)
    return url if names_archive else f"{url.rstrip('/')}/{releases.ARCHIVE_PATH}"


def _resembles_node(name: str, nodes: Sequence[str]) -> bool:
    """Return whether a name looks like an address, or like a node with another number."""
    is_address = re.fullmatch(r"[\w-]+(\.[\w-]+)+|\[?\w*(:\w*){2,}\]?", name)
    own, *others = (re.sub(r"\d+|(?<=-)[a-z]$", "0", each) for each in (name, *nodes))
    return bool(is_address) or own in others


def _require_usable(answers: _Answers) -> None:
    for fingerprint in answers.host_keys:
        if not re.fullmatch(r"SHA256:[A-Za-z0-9+/]{43}", fingerprint):
            raise ReportedError("--host-key takes SHA256:..., as `ssh-keygen -l` prints it")
    if not shutil.which("pulumi"):
        raise ReportedError(f"{backend.NOT_INSTALLED}, or add --files-only")


def _resolve_stack_name(stack: str) -> str:
    """Return the stack's name, with the organization from PULUMI_STACK if that has one.

    Later commands act on PULUMI_STACK. Raises ReportedError if that variable names another stack.
    """
    selected = os.environ.get("PULUMI_STACK") or stack
    theirs = StackName.parse(selected, StackName.parse(stack).project)
    if theirs.organization and theirs.name == stack:
        return selected
    if theirs != StackName.parse(stack, theirs.project):
        raise ReportedError(
            f"PULUMI_STACK has set this shell up for the stack {selected}, and not for {stack};"
            " use a new shell without it"
        )
    return stack


def _set_up(blueprint: Blueprint, answers: _Answers) -> None:
    enter = _cd_command(blueprint)
    with contextlib.chdir(blueprint.folder), contextlib.ExitStack() as held:
        environment.install()
        place = state.choose(blueprint.stack, Path(blueprint.stack_file), answers.place)
        stack, inside = place.stack, replace(blueprint, folder=Path(), stack=place.stack)
        # Do not create the stack yet. Pulumi would write the passphrase's salt into the stack file,
        # and the salt would be lost if the user replaced that file with the output of `inspect`.
        if inside.lacks_nodes:
            again = advised_commands.line("init", *_stack_flag(stack))
            dialog.explain(f"{_missing_nodes_advice(inside)} Then run:", *enter, again)
            return
        file, is_new = answers.passphrase_file, not place.has_stack
        provides = place.needs_passphrase and (file or not passphrase.is_in_shell())
        if provides:
            file = held.enter_context(passphrase.provide(stack, file, is_new=is_new))
        if place.needs_passphrase and not is_new:
            backend.check_passphrase(stack, Path(blueprint.stack_file))
        backend.select_stack(stack, create=is_new)
        terminal.show(f"{'Created' if is_new else 'Selected'} the stack {stack}.")
        is_checked = _check_nodes(inside, answers.host_keys)
    if provides:
        dialog.explain(
            "A preview and an update ask for the passphrase, but other commands of `etcd-cluster`"
            " need it in a file that only you can read. In each new shell, this gives it to all:",
            f"export {passphrase.FILE_VARIABLE}={shlex.quote(str(file or 'FILE'))}",
        )
    condition = "ready" if is_checked else "set up, but not fully checked"
    heading = f"The project is {condition}. This shows a preview, and asks before it applies it:"
    dialog.explain(heading, *enter, advised_commands.line("up"))
    _show_plain_pulumi()


def _show_plain_pulumi() -> None:
    if advised_commands.typed_arguments().sudo_flag("up"):  # Pulumi cannot ask for sudo's password.
        return
    dialog.explain(
        "Pulumi's own command does the same, and lists every resource and output:",
        *_proxy_exception(),
        "pulumi up",
    )


def _check_nodes(blueprint: Blueprint, fingerprints: Sequence[str]) -> bool:
    """Check the machines; return whether all checks could be made.

    Raises ReportedError if a check fails.
    """
    flags: dict[str, Any] = {}
    if blueprint.is_typed:
        if not blueprint.nodes:
            dialog.explain("No machine was checked: for a typed program, name them with --node.")
            return False
        flags = {name: getattr(blueprint, name) for name in ("nodes", "ssh_user", "ssh_key")}
        flags["ssh_transport"] = blueprint.typed_transport
    stack = Stack(blueprint.stack, **flags)
    settings, nodes, servers = stack.declared_logins()
    trust.establish(settings, nodes, fingerprints, servers)
    clusters = stack.clusters("name its machines with --node")
    logins = (one.node.login for each in clusters for one in each.instances)
    transport.require_no_unnamed_key(stack, logins, is_typed=blueprint.is_typed)
    dialog.explain("Checking the machines ...")
    if preflight.run(blueprint.stack, **flags):
        raise ReportedError("not all machines have passed the preflight; the lines above say why")
    if blueprint.is_typed:
        cluster = archive.with_program_settings(clusters[0], Path(blueprint.file_of_nodes))
        if cluster is None:
            dialog.explain("The download of etcd was not tried: the program computes its source.")
            return False
        clusters = [cluster]
    archive.require_reachable(clusters, blueprint.file_of_nodes)
    return True


def _proxy_exception() -> list[str]:
    """Return the `export no_proxy` line, if the environment has an HTTP proxy and needs it.

    Without that line, the Python program would connect to Pulumi's engine through the proxy.
    """
    has_proxy = any(os.environ.get(f"{kind}_proxy") for kind in ("http", "https", "grpc"))
    direct = os.environ.get("no_proxy") or "localhost"
    if not has_proxy or {"127.0.0.1", "*"} & set(direct.split(",")):
        return []
    return [f"export no_proxy={shlex.quote(f'{direct},127.0.0.1')}"]


def _cd_command(blueprint: Blueprint) -> list[str]:
    return [] if blueprint.folder.samefile(".") else [f"cd {shlex.quote(str(blueprint.folder))}"]


def _stack_flag(stack: str) -> list[str]:
    return [] if stack == "prod" else ["--stack", stack]


def _resume_advice(blueprint: Blueprint, answers: _Answers) -> str:
    if blueprint.is_typed or answers != _Answers(None, None, ()):
        return "What is done is kept. To go on, repeat the command."
    again = advised_commands.line("init", str(blueprint.folder), *_stack_flag(blueprint.stack))
    return f"What is done is kept. To go on, run:\n  {again}"


def _missing_nodes_advice(blueprint: Blueprint) -> str:
    return (
        "If you have an etcd, see `etcd-cluster help new-project/an-empty-project`."
        f" For a new cluster, write your machines' addresses into {blueprint.file_of_nodes}."
    )


def _show_manual_steps(blueprint: Blueprint) -> None:
    if blueprint.lacks_nodes:
        dialog.explain(_missing_nodes_advice(blueprint))
    login = [
        "pulumi login --local",
        f"export {passphrase.FILE_VARIABLE}=FILE_WITH_A_NEW_PASSPHRASE",
    ]
    if StackName.parse(blueprint.stack).organization:
        login = ["pulumi login"]
    again = advised_commands.line("init", *_stack_flag(blueprint.stack))
    dialog.explain(
        f"Typed on a terminal, `{again}` in the project does the rest. To do it yourself,"
        " choose where the state is kept, and add the machines' host keys to ~/.ssh/known_hosts:",
        *_cd_command(blueprint),
        f"{shlex.quote(virtualenv.BASE_PYTHON)} -m venv venv"
        " && . venv/bin/activate && pip install -r requirements.txt",
        *login,
        f"pulumi stack init {blueprint.stack}",
        advised_commands.line("up"),
    )
    _show_plain_pulumi()
