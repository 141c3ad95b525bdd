"""The command `init`: writes a project that is ready for `pulumi up`."""

import json
import re
import shlex
from collections.abc import Sequence
from os.path import lexists
from pathlib import Path
from urllib.parse import unquote, urlsplit

import yaml

from etcd_component.cli import installation, terminal
from etcd_component.cli.stack import AGENT, checked, inventory_of
from etcd_component.inventory.stack_config import KEYS
from etcd_component.model import tested_versions
from etcd_component.model.errors import ReportedError

_EXAMPLES = ("192.0.2.10", "192.0.2.11", "192.0.2.12")
"""Reserved for documentation (RFC 5737), so that they are no real machine's."""

_PROJECT = """\
name: {name}
description: etcd clusters on plain Linux machines
runtime:
  name: python
  options:
    virtualenv: venv
stackConfigDir: stacks
"""
_FROM_INVENTORY = '''\
"""The etcd clusters of the stack's inventory."""

from etcd_component import run_stack

run_stack()
'''
_TYPED = '''\
"""An etcd cluster. Addresses and keys may be outputs of other resources."""

import pulumi
from etcd_component import EtcdCluster, EtcdClusterArgs, NodeArgs, SshArgs

nodes = [
{nodes}]
ssh = SshArgs({ssh})
cluster = EtcdCluster("etcd", EtcdClusterArgs(nodes=nodes, ssh=ssh, safeguard=True, defrag=True))
pulumi.export("endpoints", cluster.endpoints)
'''


def run(
    folder: Path,
    stack: str,
    *,
    nodes: Sequence[str] | None,
    ssh_user: str | None,
    ssh_key: str | None,
    typed: bool,
    source: str | None,
) -> None:
    """Write all files, or none if one of them exists. Raises ReportedError."""
    if not re.fullmatch(r"[\w.-]{1,100}", stack, re.ASCII):
        raise ReportedError(f"--stack {stack} is no name; use letters, digits, '-', '_' and '.'")
    ssh_user = ssh_user and checked("--ssh-user", KEYS["sshUser"], ssh_user)
    key = str(Path(ssh_key).expanduser().absolute()) if ssh_key and ssh_key != AGENT else None
    inventory = inventory_of(nodes or _EXAMPLES, etcd_safeguard=True, etcd_defrag=True)
    name = re.sub(r"[^\w.-]+", "-", folder.resolve().name, flags=re.ASCII) or "etcd"
    stack_file = f"stacks/Pulumi.{stack}.yaml"
    config = {"etcd:inventory": inventory, "etcd:sshUser": ssh_user, "etcd:sshPrivateKeyFile": key}
    config = {setting: value for setting, value in config.items() if value and not typed}
    files = {
        "Pulumi.yaml": _PROJECT.format(name=json.dumps(name)),
        "__main__.py": _typed(nodes or _EXAMPLES, ssh_user, key) if typed else _FROM_INVENTORY,
        "requirements.txt": _requirements(source or installation.source()),
        stack_file: yaml.safe_dump({"config": config}, sort_keys=False),
    }
    _write(folder, files)
    terminal.show(f"Wrote {', '.join(files)}.")
    if not nodes:
        terminal.show(
            f"Write your machines' addresses into {'__main__.py' if typed else stack_file}."
        )
    steps = (
        f"cd {shlex.quote(str(folder))}",
        "python3 -m venv venv && . venv/bin/activate && pip install -r requirements.txt",
        f"pulumi stack init {stack}",
        "etcd-cluster up",
    )
    terminal.show("Choose where the state is kept, such as with `pulumi login --local`, and export")
    terminal.show(
        "PULUMI_CONFIG_PASSPHRASE_FILE with the path of a file that has a new passphrase."
    )
    terminal.show(
        "With the machines' host keys in ~/.ssh/known_hosts, run:\n",
        *(f"  {step}" for step in steps),
    )


def _typed(nodes: Sequence[str], user: str | None, key: str | None) -> str:
    ssh = {"user": user, "private_key_file": key}
    lines = (f'    NodeArgs(seq={seq}, address="{node}"),\n' for seq, node in enumerate(nodes, 1))
    values = (f"{name}={json.dumps(value)}" for name, value in ssh.items() if value)
    return _TYPED.format(nodes="".join(lines), ssh=", ".join(values))


def _requirements(source: str) -> str:
    pins = "".join(f"{name}=={version}\n" for name, version in tested_versions.PACKAGES.items())
    return f"{installation.NAME} @ {_url(source)}\n# The versions that it was tested with.\n{pins}"


def _url(source: str) -> str:
    """The URL for pip. Never the bare name, which anybody could register on PyPI."""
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
    ignored = {} if lexists(folder / ".gitignore") else {".gitignore": "venv/\n__pycache__/\n"}
    try:
        (folder / "stacks").mkdir(parents=True, exist_ok=True)
        for name, text in (files | ignored).items():
            with (folder / name).open("x", encoding="utf-8") as stream:
                stream.write(text)
    except OSError as error:
        raise ReportedError(f"cannot write to {folder}: {error.strerror}") from None
