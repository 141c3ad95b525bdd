"""The arguments of `etcd-cluster`, and their parser. After a change run `make docs`."""

import argparse
import shutil
from pathlib import Path
from typing import Any, Final, NoReturn

from etcd_component.cli import project, suggestions, terminal
from etcd_component.cli.command_table import COMMANDS, GROUPS, PASS_ON, PASSWORD_FLAGS, PROGRAM
from etcd_component.cli.examples import EXAMPLES
from etcd_component.command_lines.stack_name import StackName
from etcd_component.text.line_breaks import wrap

UNREADABLE: Final = 3
"""The exit status for a usage error or an unreadable stack. `status` uses 2 for a lost quorum."""

# Each argument maps to its metavar (empty for a switch), its help, and further keyword arguments of
# `add_argument`.
ARGUMENTS: Final[dict[str, tuple[str, str, dict[str, Any]]]] = {
    "stack": (
        "STACK",
        "prod or ORG/prod; outside a project, ORG/PROJECT/STACK; if omitted, the selected one",
        {"nargs": "?"},
    ),
    "name": ("NAME", "the client, as it is declared in the stack", {}),
    "directory": ("DIR", "the directory to write the files into", {"type": Path}),
    "folder": ("DIR", "by default the current one", {"type": Path, "nargs": "?", "default": "."}),
    "hosts": ("HOST", "the machines of all members, as `ssh` reaches them", {"nargs": "*"}),
    "topic": ("TOPIC", "a page, PAGE/SECTION, or words to search for", {"nargs": "*"}),
    "shell": ("SHELL", "%(choices)s", {"choices": ("bash", "zsh", "fish")}),
    "version": ("VERSION", "a release of etcd, such as 3.6.18", {}),
    "-K": ("", "ask once for sudo's password; needs the transport openssh", {"dest": "asks_sudo"}),
    "-v": (
        "",
        "log steps, calls and ignored errors on standard error; every command takes it",
        {"dest": "is_verbose", "default": argparse.SUPPRESS},
    ),
    "--all": ("", "destroy the stack's other resources, too", {"dest": "everything"}),
    "--all-scopes": ("", "list every scope of Patroni with its findings, however many", {}),
    "--ask-root-password": ("", "ask for root's password in the existing etcd", {}),
    "--at": ("DIR", "directory of the files on the machine that reads them", {}),
    "--backend": (
        "PLACE",
        "a directory for the state, or a URL such as s3://BUCKET",
        {"dest": "place"},
    ),
    "--cluster": ("NAME", "the cluster, if the stack has several", {}),
    "--compact": ("", "first drop all history; watchers that lag must read their keys again", {}),
    "--diff": ("", "also show the changed lines and resources", {}),
    "--fail-on-clients": (
        "",
        "also exit with 1 if a client needs attention, or a former password is still valid",
        {},
    ),
    "--fail-on-postgres": (
        "",
        "also exit with 1 for a lesser problem of PostgreSQL, such as a Patroni that is too old",
        {},
    ),
    "--files-only": ("", "only write the files, and ask nothing", {}),
    "--from": (
        "PLACE",
        "path or URL of the SHA256SUMS file; by default that on GitHub",
        {"dest": "origin"},
    ),
    "--host-key": (
        "FINGERPRINT",
        "trust the host key SHA256:...; repeat it for each",
        {"action": "append", "dest": "host_keys"},
    ),
    "--identity": ("FILE", "age's private key, if not that of the passphrase", {"type": Path}),
    "--inventory": ("FILE", "an inventory, instead of the stack's own or its state", {}),
    "--json": ("", "print JSON", {"dest": "print_json"}),
    "--members": (
        "PREFIX=NUMBER",
        "how many servers a scope has, such as /service/main/=3",
        {"action": "append"},
    ),
    "--mirror": (
        "URL",
        "where nodes download etcd: a copy of GitHub's folders, or a URL with {version} and {arch}",
        {},
    ),
    "--new-cluster": ("", "print a new cluster even if another tool's could be adopted", {}),
    "--no-ssh": ("", "do not inspect the nodes and the servers of clients", {}),
    "--node": ("ADDRESS", "a machine; repeat it for each", {"action": "append", "dest": "nodes"}),
    "--old": (
        "HOST",
        "a machine of the old etcd; by default the new cluster's",
        {"action": "append"},
    ),
    "--passphrase-file": (
        "FILE",
        "a file with the passphrase: for init that of the state, else that of backups",
        {"type": Path},
    ),
    "--port": ("PORT", "on this machine; default %(default)s", {"type": int, "default": 8427}),
    "--proxy": ("URL", "an HTTP proxy; by default that of https_proxy or http_proxy", {}),
    "--root-password-file": (
        "FILE",
        "a file with root's password in the existing etcd",
        {"type": Path},
    ),
    "--runbook-url": ("URL", "the page that alerts link to", {}),
    "--s3-credentials": (
        "COMMAND",
        "a credential_process on this machine, for the S3 targets that have no keys",
        {},
    ),
    "--scope": (
        "PREFIX",
        "check only this scope, such as /service/main/; may be repeated",
        {"action": "append", "dest": "scopes"},
    ),
    "--show-secrets": ("", "include keys and passwords", {}),
    "--skip-preview": ("", "do not run a preview first", {}),
    "--skip-unreachable": ("", "leave etcd on machines where the login fails", {}),
    "--source": ("URL", "wheel, directory or git+URL of this package; by default this copy's", {}),
    "--ssh-key": ("FILE", "private key for the nodes, or `agent`", {}),
    "--ssh-port": ("PORT", "SSH port of the nodes", {"type": int}),
    "--ssh-transport": (
        "CLIENT",
        "for machines that are not read from the state: builtin, or openssh for your own `ssh`",
        {"choices": ("builtin", "openssh")},
    ),
    "--ssh-user": ("NAME", "login name on the nodes", {}),
    "--stack": (
        "NAME",
        "the stack, in Pulumi Cloud also ORG/STACK; default %(default)s",
        {"default": "prod"},
    ),
    "--to": (
        "TRANSPORT",
        "openssh or builtin; by default what the stack's settings say",
        {"choices": ("openssh", "builtin")},
    ),
    "--typed": ("", "write Python instead of an inventory", {}),
    "--use-proxy": ("", "reach S3 from this machine through the proxy of the nodes", {}),
    "--wait": ("SECONDS", "repeat the check for up to this long", {"type": int, "default": 0}),
    "--yes": ("", "do not ask for confirmation", {}),
}
# fmt: on

_STATUSES: Final = {
    "status": (
        "healthy, no drift",
        "a quorum, but problems, drift, or a scope without a primary",
        "no quorum, no answer, or never formed",
    ),
    "preflight": ("all nodes passed", "a node failed or was not checked"),
    "inspect": (
        "the inventory adopts the cluster",
        "something stands in the way, or the inventory is that of a new cluster",
    ),
    "arrived": ("all members have arrived", "not all, or it is not known"),
    "backups": ("all targets were read", "one was not"),
}
"""The meanings of each command's exit statuses. The position of a text is its status."""

_NARROWEST, _WIDEST = 40, 100
_INTRODUCTION: Final = (
    "Inspect and maintain the etcd clusters of a Pulumi stack. To change a cluster, edit its"
    " inventory and run `etcd-cluster up`."
)
_EXAMPLES: Final = """\
Examples for the stack prod; without its name, the selected stack is used:
  etcd-cluster status prod                # is it healthy, and what is the fix?
  eval "$(etcd-cluster etcdctl prod)"     # use etcdctl as root in this shell
  etcd-cluster client prod pg-main ./pg   # write the files of a client
  etcd-cluster defrag prod                # cure "database space exceeded\""""
_NOTES: Final = (
    (
        "There is no restore command. To restore a backup, add"
        " `etcd_restore: { from: latest, number: 1 }` to the inventory (in a program: the argument"
        " `restore`), and run `etcd-cluster up`. See `etcd-cluster help restore`, and"
        " `etcd-cluster help on-call` for other emergencies."
    ),
    (
        "`etcd-cluster COMMAND --help` has a command's arguments, an example and its page."
        " `etcd-cluster COMMAND -v` logs what the command does."
    ),
)
_PASSED_ON: Final = "What follows -- is passed on to `pulumi`."
_LOADING: Final = (
    'Add `eval "$(etcd-cluster completion bash)"` to ~/.bashrc, the same with zsh to ~/.zshrc after'
    " compinit, or `etcd-cluster completion fish | source` to ~/.config/fish/config.fish."
)


def _wrap(text: str, label: str = "") -> str:
    """Wrap a paragraph beside a label, without breaking text in backquotes."""
    width = max(_NARROWEST, min(shutil.get_terminal_size().columns - 1, _WIDEST))
    return "\n".join(wrap(text, width, label=label, indent=len(label)))


class _Parser(argparse.ArgumentParser):
    def _print_message(self, message: str, file: Any = None) -> None:
        """Print the help, the version or an error like all other output."""
        terminal.verbatim(message, end="", stream=file)

    def error(self, message: str) -> NoReturn:
        self.refuse(message, f"`{self.prog} --help` explains the arguments.")

    def refuse(self, problem: str, *advice: str) -> NoReturn:
        lines = map(_wrap, (f"{self.prog}: {problem}", *advice))
        self.exit(UNREADABLE, "\n".join(lines) + "\n")


class _MainParser(_Parser):
    def format_help(self) -> str:
        """Return the help that lists all commands by subject."""
        usage = f"usage: {PROGRAM} COMMAND [ARGUMENT ...]\n       {PROGRAM} --help | --version"
        parts = [usage, _wrap(_INTRODUCTION)]
        for heading, names in GROUPS.items():
            lines = (_wrap(COMMANDS[name][2], f"    {name:<18}") for name in names.split())
            parts.append("\n".join([f"{heading}:", *lines]))
        return "\n\n".join([*parts, _EXAMPLES, *map(_wrap, _NOTES)]) + "\n"


def main_parser() -> _Parser:
    """Return the parser for a command line without a command."""
    from etcd_component.cli import installation  # Its libraries would slow down every command.

    parser = _MainParser(prog=PROGRAM)
    parser.add_argument("--version", action="version", version=f"%(prog)s {installation.version()}")
    return parser


def exit_statuses(name: str) -> dict[int, str]:
    """Return the meanings of a command's exit statuses; empty if it only succeeds or fails."""
    if name not in _STATUSES:
        return {}
    cause = "the stack cannot be read" if "stack" in COMMANDS[name][1] else "a login is not usable"
    return dict(enumerate(_STATUSES[name])) | {UNREADABLE: f"{cause}, or the command line is wrong"}


def _details(name: str) -> str:
    if statuses := exit_statuses(name):
        lines = (_wrap(meaning, f"  {status}  ") for status, meaning in statuses.items())
        return "\n".join(["exit status:", *lines])
    return _wrap(_PASSED_ON if name in PASS_ON else _LOADING if name == "completion" else "")


def _epilog(name: str) -> str:
    line, topic = EXAMPLES[name]
    parts = _details(name), f"example:\n  {line}", f"in the manual:\n  {PROGRAM} help {topic}"
    return "\n\n".join(filter(None, parts))


def command_parser(name: str) -> _Parser:
    """Return the parser for a command's arguments."""
    function, arguments, purpose = COMMANDS[name]
    parser = _Parser(
        prog=f"{PROGRAM} {name}",
        description=_wrap(f"{purpose[0].upper()}{purpose[1:]}."),
        epilog=_epilog(name),
        formatter_class=argparse.RawDescriptionHelpFormatter,
        # Allow no abbreviations beside the password flags. A flag that could be typed as
        # --root-password would invite users to put the password itself on the command line.
        allow_abbrev=PASSWORD_FLAGS not in arguments,
    )
    failure = UNREADABLE if name in _STATUSES else 1
    parser.set_defaults(command=name, function=function, failure=failure)
    for argument in (*arguments.split(), "-v"):
        value, text, more = ARGUMENTS[argument]
        more = more | ({"metavar": value} if value else {"action": "store_true"})
        parser.add_argument(argument, help=text, **more)
    return parser


def parse(words: list[str]) -> dict[str, Any]:
    """Return the parsed arguments, plus `command`, `function` and `failure`.

    `failure` is the exit status if the command fails. Raises SystemExit after help and usage
    errors.
    """
    name, *rest = words or ["--help"]
    if name not in COMMANDS:
        parser = main_parser()
        parser.parse_known_args([name])
        parser.refuse(*suggestions.explain_unknown_command(words, COMMANDS))
    passed_on = {}
    if "--" in rest and name in PASS_ON:
        end = rest.index("--")
        rest, passed_on = rest[:end], {"options": rest[end + 1 :]}
    parser = command_parser(name)
    found, extra = parser.parse_known_args(rest)
    if extra and "directory" in found:
        # In `monitoring prod --at X DIR`, argparse has taken `prod` for the directory and left DIR
        # over. So parse again in the mode that allows flags between positional arguments.
        found, extra = parser.parse_known_intermixed_args(rest)
    if extra:
        problem = suggestions.explain_unknown_arguments(extra, COMMANDS[name][1].split())
        parser.error(f"{problem} {_PASSED_ON}" if name in PASS_ON else problem)
    if name == "init" and found.asks_sudo and found.files_only:
        parser.error("--files-only asks nothing, so it takes no -K")
    if "directory" in found and found.stack is None and str(found.directory) in rest:
        # If the user forgets DIR, as in `monitoring prod`, argparse takes the stack's name for the
        # directory. Refuse that, or the selected stack's keys would be written into ./prod.
        first = getattr(found, "name", str(found.directory))
        # For `client`, a last word with a slash cannot be a client's name. It is therefore the
        # directory, the word before it is the client, and no argument is missing.
        is_complete = "name" in found and "/" in str(found.directory)
        if not is_complete and _is_stack(first):
            fix = f"If {found.directory} is the directory, write ./{found.directory}"
            parser.error(f"{first} is a stack, so DIR is missing. {fix}")
    return vars(found) | passed_on


def _is_stack(word: str) -> bool:
    """Return whether the word names a stack of this project.

    Only Pulumi can tell ORG/prod from a path such as out/prod, so it is asked about words with a
    slash.
    """
    if StackName.parse(word).name not in project.stacks() or word.startswith(("/", "../")):
        return False
    return "/" not in word or project.has_stack(word)
