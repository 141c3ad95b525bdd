"""The files of a new project.

A project declares its cluster either in an inventory in the stack file, or in Python. The latter is
called a typed program.
"""

import json
import math
import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from os.path import lexists
from pathlib import Path
from urllib.parse import unquote, urlsplit

import yaml

from etcd_component.cli import installation, terminal
from etcd_component.cli.commands.init import transport
from etcd_component.cli.prompts import dialog
from etcd_component.cli.stack import build_inventory
from etcd_component.command_lines.stack_name import StackName
from etcd_component.debug_log.errors import ignoring
from etcd_component.inventory import init_project
from etcd_component.model import releases
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Transport
from etcd_component.ssh.workstation import paths
from etcd_component.toolchain import tested_versions

_EXAMPLES = ("192.0.2.10", "192.0.2.11", "192.0.2.12")
"""The placeholder addresses that are written without `--node`.

They are reserved for documentation (RFC 5737), so no real machine has them.
"""

_SETTINGS = {
    "--ssh-user": (("config", "etcd:sshUser"), ("SshArgs", "user")),
    "--ssh-key": (("config", "etcd:sshPrivateKeyFile"), ("SshArgs", "private_key_file")),
    "--mirror": (("vars", "etcd_archive_url"), ("EtcdClusterArgs", "archive_url")),
}
"""Where each flag's setting belongs, as two pairs.

The first is the parent key and the key in a stack file. The second is the class and its argument in
a typed program.
"""

_IGNORED = "venv/\n__pycache__/\n*-before-switch-*.json\n"
"""The content of a new project's `.gitignore`.

The last pattern matches the copy of the state that `switch-transport` saves, which may hold a
private SSH key.
"""
_PROJECT = """\
name: {name}
description: etcd clusters on plain Linux machines
runtime:
  name: python
  options:
    virtualenv: venv
stackConfigDir: stacks
requiredPulumiVersion: ">={engine}"
"""
PROGRAM = Path(__file__).with_name("program.py.txt")
"""The `__main__.py` for a project with an inventory.

It is a copy of the repository's `__main__.py`, which `make docs` refreshes.
"""
_TYPED = '''\
"""An etcd cluster. Addresses and keys may be outputs of other resources."""

import pulumi
from etcd_component import EtcdCluster, EtcdClusterArgs, NodeArgs, SshArgs

nodes = [
{nodes}]
ssh = SshArgs({ssh})
args = EtcdClusterArgs(
    nodes=nodes,
    ssh=ssh,
{parameters})
cluster = EtcdCluster("etcd", args)
pulumi.export("endpoints", cluster.endpoints)
'''


@dataclass(frozen=True, slots=True)
class Blueprint:
    """The project that the flags of `init` describe. All methods raise ReportedError."""

    folder: Path
    stack: str
    nodes: Sequence[str] | None
    ssh_user: str | None
    ssh_key: str | None
    """The absolute path of the private SSH key."""
    mirror: str | None
    """A template for the URL of etcd's archive."""
    typed: bool
    source: str | None

    @property
    def stack_file(self) -> str:
        """The stack file's path, relative to the project."""
        return f"stacks/Pulumi.{StackName.parse(self.stack).name}.yaml"

    @property
    def is_written(self) -> bool:
        """Whether the folder has a project that `init` wrote."""
        return init_project.is_written(self.folder)

    @property
    def is_typed(self) -> bool:
        """Whether the written program declares its cluster in Python."""
        return init_project.is_typed(self.folder)

    @property
    def file_of_nodes(self) -> str:
        """The written file that names the machines."""
        return "__main__.py" if self.is_typed else self.stack_file

    @property
    def lacks_nodes(self) -> bool:
        """Whether the written project still has an address that is only an example."""
        return not self.nodes and any(self._has(self.file_of_nodes, each) for each in _EXAMPLES)

    @property
    def typed_transport(self) -> Transport | None:
        """The transport that a typed program names, if it is not the default."""
        program = init_project.read(self.folder / "__main__.py")
        named = re.search(rf"""(?m)^[^#\n]*\btransport\W+{Transport.OPENSSH}\b""", program)
        return Transport.OPENSSH if named else None

    @property
    def _portable_key(self) -> str | None:
        """The key's path for OpenSSH's transport, in a form that also works for colleagues."""
        if not self.ssh_key:
            return None
        key = Path(os.path.normpath(self.ssh_key))
        return str(paths.make_portable(key, self.folder.resolve(), Path.home()))

    def write(self) -> None:
        """Write all files, or none if one of them exists."""
        nodes, user, key = self.nodes or _EXAMPLES, self.ssh_user, self.ssh_key
        parameters = {
            "version": releases.default(),
            **({"archive_url": self.mirror} if self.mirror else {}),
            **dict.fromkeys(("safeguard", "defrag", "backup"), True),
        }
        inventory = build_inventory(
            nodes, **{f"etcd_{each}": parameters[each] for each in parameters}
        )
        name = re.sub(r"[^\w.-]+", "-", self.folder.resolve().name, flags=re.ASCII) or "etcd"
        name = StackName.parse(self.stack, name).project
        reason = transport.why_openssh(nodes, user, key, self._portable_key)
        client, key = (Transport.OPENSSH.value, self._portable_key) if reason else (None, key)
        ssh = {"transport": client, "user": user, "private_key_file": key}
        config = {
            "etcd:inventory": inventory,
            "etcd:sshTransport": client,
            "etcd:sshUser": user,
            "etcd:sshPrivateKeyFile": key,
        }
        config = {setting: value for setting, value in config.items() if value and not self.typed}
        settings = yaml.safe_dump({"config": config}, sort_keys=False, allow_unicode=True)
        program = (
            _render_typed_program(nodes, ssh, parameters)
            if self.typed
            else PROGRAM.read_text("utf-8")
        )
        files = {
            "Pulumi.yaml": _PROJECT.format(
                name=json.dumps(name), engine=tested_versions.OLDEST_ENGINE
            ),
            "__main__.py": program,
            "requirements.txt": _requirements(self.source or installation.source()),
            self.stack_file: re.sub(r":\n +(\w+_seq: \d+)", r": { \1 }", settings),
        }
        _write(self.folder, files)
        terminal.show(f"Wrote {', '.join(files)}.")
        if reason:
            dialog.explain(
                transport.announcement(reason, is_typed=self.typed, is_example=not self.nodes)
            )

    def require_same(self) -> None:
        """Refuse a flag that the written project contradicts, because no file is overwritten."""
        if not (self.folder / self.stack_file).exists():
            raise ReportedError(
                f"{self.folder} is a project without {self.stack_file}; write that file, or name"
                " one of its stacks with --stack"
            )
        key = self._portable_key
        if self.ssh_key:
            forms = self.ssh_key, os.path.relpath(self.ssh_key, self.folder.resolve())
            key = next((each for each in forms if self._has(self.file_of_nodes, each)), key)
        # `--typed` must be refused if the existing program is not typed. The loop below refuses a
        # flag whose text the file lacks, so choose a text that only a typed program has.
        # `EtcdCluster` would not do, because the other program contains that word too.
        typed_name = "EtcdCluster" if self.is_typed else "EtcdClusterArgs"
        expected = [
            *(("--node", self.file_of_nodes, node) for node in self.nodes or ()),
            ("the project in --stack", "Pulumi.yaml", StackName.parse(self.stack).project),
            ("--ssh-user", self.file_of_nodes, self.ssh_user),
            ("--ssh-key", self.file_of_nodes, key),
            ("--mirror", self.file_of_nodes, self.mirror),
            ("--typed", "__main__.py", typed_name if self.typed else None),
            ("--source", "requirements.txt", self.source and _url(self.source)),
        ]
        for flag, file, value in expected:
            if value and not self._has(file, value, is_name=flag == "--ssh-user"):
                raise ReportedError(
                    f"{self.folder / file} exists already, and does not have {value}; leave out"
                    f" {flag}, or {self._advise_edit(flag, value)}"
                )

    def _advise_edit(self, flag: str, value: str) -> str:
        """Return the edit that has the effect of a flag."""
        if flag not in _SETTINGS:
            return "edit that file"
        in_stack_file, in_program = _SETTINGS[flag]
        if self.is_typed:
            call, name = in_program
            place, line = f"inside `{call}(...)`", f"{name}={json.dumps(value)},"
        else:
            parent, name = in_stack_file
            place = f"below `{parent}:`"
            line = yaml.safe_dump({name: value}, allow_unicode=True, width=math.inf).strip()
        return f"add this line {place}, in place of any other {name}:\n    {line}"

    def _has(self, file: str, value: str, *, is_name: bool = False) -> bool:
        # A domain login such as DOMAIN\user has a doubled backslash in Python source, so undo that.
        text = init_project.read(self.folder / file).replace("\\\\", "\\")
        # A user's name often also occurs as a directory in a key's path, as in /home/admin/.ssh. So
        # for a name, ignore a match that has a slash next to it.
        longer = r"[\w./-]" if is_name else r"[\w.-]"
        return bool(re.search(rf"(?i)(?<!{longer}){re.escape(value)}(?!{longer})", text))


def _render_typed_program(
    nodes: Sequence[str], ssh: Mapping[str, str | None], parameters: Mapping[str, object]
) -> str:
    lines = (f'    NodeArgs(seq={seq}, address="{node}"),\n' for seq, node in enumerate(nodes, 1))
    values = (f"{name}={json.dumps(value)}" for name, value in ssh.items() if value)
    arguments = (
        f"    {name}={json.dumps(value) if isinstance(value, str) else value},\n"
        for name, value in parameters.items()
    )
    return _TYPED.format(nodes="".join(lines), ssh=", ".join(values), parameters="".join(arguments))


def _requirements(source: str) -> str:
    pins = "".join(f"{name}=={version}\n" for name, version in tested_versions.PACKAGES.items())
    return f"{installation.NAME} @ {_url(source)}\n# The versions that it was tested with.\n{pins}"


def _url(source: str) -> str:
    """Return the package's URL for pip.

    Never use the bare name, which anybody could register on PyPI.
    """
    fix = "name its wheel, directory or git+URL with --source"
    if not source:
        raise ReportedError(f"it is not known where this package came from; {fix}")
    url = source if "://" in source else Path(source).resolve().as_uri()
    if url.startswith("file:") and not Path(unquote(urlsplit(url).path)).exists():
        raise ReportedError(f"the package is not at {url}; {fix}")
    # Older pips, such as 23.2, reject a Git URL without a host.
    return re.sub(r"^git\+file:///", "git+file://localhost/", url)


def _write(folder: Path, files: dict[str, str]) -> None:
    if taken := [name for name in (*files, "Pulumi.yml") if lexists(folder / name)]:
        raise ReportedError(f"{folder} has {', '.join(taken)} already; choose another directory")
    ignored = {} if lexists(folder / ".gitignore") else {".gitignore": _IGNORED}
    created = []
    try:
        (folder / "stacks").mkdir(parents=True, exist_ok=True)
        for name, text in (files | ignored).items():
            with (folder / name).open("x", encoding="utf-8") as stream:
                created.append(folder / name)
                stream.write(text)
    except OSError as error:
        # Remove the files again, because a second `init` would refuse a directory with a partial
        # project.
        for path in created:
            with ignoring(OSError):
                path.unlink()
        raise ReportedError(f"cannot write to {folder}: {error.strerror}") from None
