"""The commands of `etcd-cluster` and their arguments."""

import argparse
import textwrap
from pathlib import Path
from typing import Any, Final

from etcd_component.cli import installation

UNREADABLE: Final = 3
"""Exit status. Not 2, which `status` uses for a lost quorum."""

_S3 = "--s3-credentials --use-proxy"
_SETTINGS = "--inventory --ssh-user --ssh-key"
_ANSWERS: Final = "--backend --passphrase-file --host-key --files-only"
_PASSWORD = "--root-password-file --ask-root-password"  # noqa: S105 - the flags

# By name: `module.function`, which gets the arguments by their names; arguments; purpose.
# fmt: off
COMMANDS: Final = {
    "init": ("init.run", f"folder --node --ssh-user --ssh-key --stack --typed --source {_ANSWERS}",
        "write a new project and set it up; overwrites nothing"),
    "inspect": ("inspect.run",
        f"hosts --ssh-user --ssh-port --ssh-key {_PASSWORD} --new-cluster",
        "print an inventory that adopts or replaces a running cluster; changes nothing"),
    "arrived": ("arrived.run",
        f"stack --cluster --members --scope --old --wait --ssh-user --ssh-key {_PASSWORD}",
        "check that all of Patroni has moved here from an old etcd; changes nothing"),
    "preflight": ("preflight.run", f"stack --node {_SETTINGS}",
        "check whether the nodes can run members; changes nothing"),
    "preview": ("update.preview", "stack", "run `pulumi preview --diff`; changes nothing"),
    "up": ("update.up", "stack --yes --skip-preview",
        "run `pulumi up`, which creates or updates the clusters"),
    "status": ("status.run", "stack --json --no-ssh", "report the members' health, and drift"),
    "outputs": ("outputs.run", "stack --show-secrets",
        "print endpoints, certificates, passwords and the program's exports as JSON"),
    "etcdctl": ("etcdctl.run", "stack --cluster",
        "print shell variables with which etcdctl reaches a cluster as root"),
    "client": ("client_bundle.run", "stack name directory --at --cluster",
        "write a client's configuration, certificate and key, with mode 0600"),
    "monitoring": ("monitoring_bundle.run", "stack directory --at --runbook-url",
        "write targets, certificates, rules and dashboards for Prometheus or VictoriaMetrics"),
    "dashboards": ("dashboards.run", "stack --port", "open the monitor's dashboards through SSH"),
    "backup": ("backups.take", f"stack --cluster {_SETTINGS}", "take a backup now"),
    "backups": ("backups.show", f"stack --cluster {_S3} {_SETTINGS}",
        "list the backups in all targets; works without the cluster"),
    "backup-verify": ("backups.verify", f"stack --cluster --identity {_S3} {_SETTINGS}",
        "restore the newest backup of each off-site target on a node, to verify it"),
    "backup-key": ("backups.print_keys", "stack --cluster --passphrase-file",
        "print the private key with which `age` decrypts the backups"),
    "defrag": ("defrag.run", "stack --cluster --compact --ssh-user --ssh-key",
        "defragment one member after another, and disarm the alarm NOSPACE"),
    "relogin": ("relogin.run", f"stack {_SETTINGS}",
        "write the current SSH logins into the state, for later removals and checks"),
    "migrate": ("migrate.run", "stack --new-outputs",
        "save a state of release 0.1 and convert it; connects to no machine"),
    "recover": ("recover.run", "stack",
        "clean up after a killed run; file:// backends only, else use `pulumi cancel`"),
    "removal": ("destroy.removal", "stack", "show what `destroy` would remove; changes nothing"),
    "destroy": ("destroy.run", "stack --yes --skip-preview --skip-unreachable --all",
        "remove the clusters and DELETE THEIR DATA, also if a machine is down; backups stay"),
    "help": ("help.run", "topic", "list, show or search the pages of the manual"),
}

_GROUPS: Final = {
    "Start": "init inspect preflight arrived",
    "Apply an edit of the inventory": "preview up",
    "Watch and maintain": "status dashboards defrag",
    "Connect clients and monitoring": "etcdctl client monitoring outputs",
    "Back up": "backup backups backup-verify backup-key",
    "Repair the Pulumi state": "recover relogin migrate",
    "Remove": "removal destroy",
    "Read the manual": "help",
}

# By name: the name of the value, empty for a flag; help; further arguments of `add_argument`.
_ARGUMENTS: Final[dict[str, tuple[str, str, dict[str, Any]]]] = {
    "stack": ("STACK", "such as prod; outside a project, ORG/PROJECT/STACK", {}),
    "name": ("NAME", "the client, as it is declared in the stack", {}),
    "directory": ("DIR", "the directory to write the files into", {"type": Path}),
    "folder": ("DIR", "by default the current one", {"type": Path, "nargs": "?", "default": "."}),
    "hosts": ("HOST", "the machines of all members, as `ssh` reaches them", {"nargs": "*"}),
    "topic": ("TOPIC", "a page, PAGE/SECTION, or words to search for", {"nargs": "*"}),
    "--all": ("", "destroy the stack's other resources, too", {"dest": "everything"}),
    "--ask-root-password": ("", "ask for root's password in the existing etcd", {}),
    "--at": ("DIR", "directory of the files on the machine that reads them", {}),
    "--backend": ("PLACE", "a directory for the state, or a URL such as s3://BUCKET",
        {"dest": "place"}),
    "--cluster": ("NAME", "the cluster, if the stack has several", {}),
    "--compact": ("", "first drop all history; watchers that lag must read their keys again", {}),
    "--files-only": ("", "only write the files, and ask nothing", {}),
    "--host-key": ("FINGERPRINT", "trust the host key SHA256:...; repeat it for each",
        {"action": "append", "dest": "host_keys"}),
    "--identity": ("FILE", "age's private key, if not that of the passphrase", {"type": Path}),
    "--inventory": ("FILE", "an inventory, instead of the stack's own or its state", {}),
    "--json": ("", "print JSON", {"dest": "print_json"}),
    "--members": ("PREFIX=NUMBER", "how many servers a scope has, such as /service/main/=3",
        {"action": "append"}),
    "--new-cluster": ("", "print a new cluster even if another tool's could be adopted", {}),
    "--new-outputs": ("", "give up the shape that the outputs had in release 0.1", {}),
    "--no-ssh": ("", "do not inspect the nodes", {}),
    "--node": ("ADDRESS", "a machine; repeat it for each", {"action": "append", "dest": "nodes"}),
    "--old": ("HOST", "a machine of the old etcd; by default the new cluster's",
        {"action": "append"}),
    "--passphrase-file": ("FILE",
        "a file with the passphrase: for init that of the state, else that of backups",
        {"type": Path}),
    "--port": ("PORT", "on this machine; default %(default)s", {"type": int, "default": 8427}),
    "--root-password-file": ("FILE", "a file with root's password in the existing etcd",
        {"type": Path}),
    "--runbook-url": ("URL", "the page that alerts link to", {}),
    "--s3-credentials": ("COMMAND",
        "a credential_process on this machine, for the S3 targets that have no keys", {}),
    "--scope": ("PREFIX", "check only this scope, such as /service/main/; may be repeated",
        {"action": "append", "dest": "scopes"}),
    "--show-secrets": ("", "include keys and passwords", {}),
    "--skip-preview": ("", "do not run a preview first", {}),
    "--skip-unreachable": ("", "leave etcd on machines where the login fails", {}),
    "--source": ("URL", "wheel, directory or git+URL of this package; by default this copy's", {}),
    "--ssh-key": ("FILE", "private key for the nodes, or `agent`", {}),
    "--ssh-port": ("PORT", "SSH port of the nodes", {"type": int}),
    "--ssh-user": ("NAME", "login name on the nodes", {}),
    "--stack": ("NAME", "name of the stack; default %(default)s", {"default": "prod"}),
    "--typed": ("", "declare the cluster in Python instead of an inventory", {}),
    "--use-proxy": ("", "reach S3 from this machine through the proxy of the nodes", {}),
    "--wait": ("SECONDS", "repeat the check for up to this long", {"type": int, "default": 0}),
    "--yes": ("", "do not ask for confirmation", {}),
}
# fmt: on

_STATUSES: Final = {
    "status": "0 healthy, no drift; 1 problems or drift, but a quorum; 2 no quorum, no answer, or"
    " never formed",
    "preflight": "0 all nodes passed; 1 a node failed or was not checked",
    "inspect": "0 the inventory adopts the cluster; 1 something stands in the way, or the"
    " inventory is that of a new cluster",
    "arrived": "0 all members have arrived; 1 not all, or it is not known",
    "backups": "0 all targets were read; 1 one was not",
}
_PASS_ON: Final = ("preview", "up")

_WIDTH: Final = 100
_INTRODUCTION: Final = """\
Inspect and maintain the etcd clusters of a Pulumi stack. To change a cluster, edit its inventory
and run `pulumi up`."""
_EXAMPLES: Final = """\
Examples, for the stack prod:
  etcd-cluster status prod                     # is it healthy, and if not, what is the fix?
  eval "$(etcd-cluster etcdctl prod)"          # use etcdctl as root in this shell
  etcd-cluster client prod pg-main ./pg-main   # write the files for the client pg-main
  etcd-cluster defrag prod                     # cure "database space exceeded"

There is no restore command. To restore a backup, add `etcd_restore: { from: latest, number: 1 }`
to the inventory (in a program: the argument `restore`), and run `pulumi up`.
See `etcd-cluster help restore`, and `etcd-cluster help on-call` for other emergencies.

`etcd-cluster COMMAND --help` explains the arguments of a command."""


def _overview() -> str:
    """The text of the help: all commands by subject."""
    parts = [_INTRODUCTION]
    for heading, names in _GROUPS.items():
        lines = (
            textwrap.fill(f"    {name:<15}{COMMANDS[name][2]}", _WIDTH, subsequent_indent=" " * 19)
            for name in names.split()
        )
        parts.append("\n".join([f"{heading}:", *lines]))
    return "\n\n".join(parts)


def parse(words: list[str]) -> dict[str, Any]:
    """The arguments, with `command`, `function` and the status of a `failure`.

    Raises SystemExit after help and usage errors.
    """
    parser = argparse.ArgumentParser(
        prog="etcd-cluster",
        usage="%(prog)s COMMAND [ARGUMENT ...]",
        description=_overview(),
        epilog=_EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--version", action="version", version=f"%(prog)s {installation.version()}")
    commands = parser.add_subparsers(
        prog=parser.prog, dest="command", metavar="COMMAND", required=True, help=argparse.SUPPRESS
    )
    for name, (function, arguments, purpose) in COMMANDS.items():
        # As an abbreviation, --root-password would invite a password on the command line.
        has_password = _PASSWORD in arguments
        command = commands.add_parser(name, description=purpose, allow_abbrev=not has_password)
        command.set_defaults(function=function, failure=UNREADABLE if name in _STATUSES else 1)
        if name in _STATUSES:
            cause = "the stack cannot be read" if "stack" in arguments else "a login is not usable"
            command.epilog = (
                f"Exit status: {_STATUSES[name]}; 3 {cause}, or the command line is wrong."
            )
        elif name in _PASS_ON:
            command.epilog = "What follows -- is passed on to `pulumi`."
        for argument in arguments.split():
            value, text, more = _ARGUMENTS[argument]
            more = more | ({"metavar": value} if value else {"action": "store_true"})
            if argument == "stack" and "directory" not in arguments:
                more |= {"nargs": "?"}
                text += "; if omitted, the selected one"
            command.add_argument(argument, help=text, **more)
    if "--" in words and words[0] in _PASS_ON:
        end = words.index("--")
        return vars(parser.parse_args(words[:end])) | {"options": words[end + 1 :]}
    return vars(parser.parse_args(words or ["--help"]))
