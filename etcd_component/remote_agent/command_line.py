"""Command lines that work in every login shell, and the first commands on a new machine.

The SSH server passes a command line to the login shell, which may be fish or tcsh. So a line has
only plain words: no `&&`, no `$(...)`, no redirection. Scripts go to the standard input of `sh -s`.

The agent is the program `etcd-node`. A step is a command that Pulumi runs on a machine and records
in the state. To claim a machine is to write the file that names the stack which owns it.
"""

import json
import re
import shlex
from collections.abc import Sequence
from importlib import resources

from etcd_component.advice.text import Text
from etcd_component.debug_log.children import with_name
from etcd_component.remote_agent import agent_file, guest_file
from etcd_component.shared.machine import monitor_paths, paths
from etcd_component.shared.machine.python import INSTALL_PYTHON, MINORS, TRIAL

_PLAIN = re.compile(r"[A-Za-z0-9_./:,@+-][A-Za-z0-9_./:,@+=%-]*")
_SUCCESS = re.compile(r". \[etcd-(node|monitor) [a-z-]+ done\]\r?$", re.MULTILINE)

DIRECTORY = ".etcd-node"
"""Directory of the agent's file, relative to the login's home: SFTP and commands start there."""

_CHOOSE_PYTHON = (
    f'for minor in "" {MINORS} ""; do python=python3$minor;'
    f' "$python" -ISc "{TRIAL}" 2>/dev/null && break; done'
)
"""Shell code that sets `$python`."""

# The braces make the shell read everything first, so an interrupted transfer does nothing.
_START = """{{
set -eu
LC_ALL=C
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL PATH
refuse() {{
  printf '{name}: %s\\n' "$*" >&2
  exit 1
}}
[ "$(id -u)" -eq 0 ] || refuse 'only root can do this; run it with sudo'
{choose}
"$python" -I -c 'import sys, ssl, zipfile; sys.exit(sys.version_info < (3, 9))' 2>/dev/null ||
  refuse "Python 3.9 or newer is needed here (found: $("$python" -V 2>&1 || :)). No changes were \
made. Fix: {install} and run \\`pulumi up\\` again"
exec "$python" -ISXutf8 -c {program} {name} "$@" </dev/null
}}
"""

# Avoid editing this script: steps record it in the state, so any change makes Pulumi upload every
# file again. The temporary file is named `.upload-*`, so that the agent does not take it for one of
# its own files.
_RECEIVE = (
    'umask 077; d=$(dirname "$1") && mkdir -p "$d" && t=$(mktemp "$d/.upload-XXXXXX") || exit;'
    ' cat >"$t" && [ "$(sha256sum <"$t")" = "$2  -" ] && mv -fT "$t" "$1" && exit;'
    ' rm -f "$t"; echo "$PWD/$1 did not arrive whole; check the free space there, and that the'
    ' local file does not change, and update again" >&2; exit 1'
)


def quote(word: str) -> str:
    """Quote a word for sh, bash, zsh, fish and tcsh.

    `shlex.quote` is not enough: fish expands a backslash in quotes, tcsh an exclamation mark, and
    zsh a leading equals sign. Raises ValueError for unprintable characters.
    """
    if not word.isprintable():
        raise ValueError("an argument has unprintable characters")
    if _PLAIN.fullmatch(word):
        return word
    parts = re.split(r"(['\\!])", word)
    return "".join(f"\\{part}" if part in "'\\!" else f"'{part}'" for part in parts if part) or "''"


def command_line(argv: Sequence[str], options: Sequence[str | Sequence[str]] = ()) -> str:
    """Return a command line with each option on its own line, for readable diffs in previews.

    Each of `options` is a flag, or a flag with its values.
    """
    lines = [[option] if isinstance(option, str) else option for option in options]
    return " \\\n  ".join(" ".join(map(quote, line)) for line in [argv, *lines])


def with_option(line: str, *option: str) -> str:
    """Return the command line with one more option, on a line of its own."""
    return line + command_line([], [option])


_SUDO = ("sudo", "-n")


def sudo_prefix(*, sudo: bool) -> Sequence[str]:
    """Return the words that prefix a command line: `sudo -n` if `sudo`, else none."""
    return _SUDO if sudo else ()


def without_sudo(line: str) -> str:
    """Return the command line without a leading sudo."""
    return line.removeprefix(f"{' '.join(_SUDO)} ")


def with_sudo(line: str, *, sudo: bool) -> str:
    """Return the command line with a leading sudo if `sudo`, else without."""
    return " ".join([*sudo_prefix(sudo=sudo), without_sudo(line)])


def receive(path: str, sha256: str, *, sudo: bool) -> str:
    """Return the command line that stores its input at `path` if that has the given SHA-256."""
    return command_line([*sudo_prefix(sudo=sudo), "sh", "-c", _RECEIVE, "sh"], [path, sha256])


def with_loader(argv: Sequence[str], *variables: str, sudo: bool = False) -> tuple[str, bytes]:
    """Return the command line and the program that run `etcd-node ARGV` without installing it.

    The program is this package's agent, to be sent on standard input as a `ProgramOffer`. The
    command line holds a short loader, which declines the program if the same agent is installed.
    The loader is not part of the input, so that it can answer before any input has arrived.
    After the program, it reads one line of the input into each of the environment `variables`.
    """
    program = agent_file.agent()
    installed = [str(paths.PROGRAM), str(monitor_paths.PROGRAM)]
    arguments = json.dumps(
        [installed, agent_file.sha256(), len(program), INSTALL_PYTHON, *variables]
    )
    loader = f"exec({_source('loader')!r});main(*{arguments})"
    return with_name(" ".join(["etcd-node", *argv[:1]]), _python(loader, argv, sudo=sudo)), program


def script(module: str, argv: Sequence[str], *, sudo: bool = False) -> tuple[str, bytes]:
    """Return the command line and the start of the input for a script of `agent/first_contact`."""
    return _pipe_program(module, _source(module).encode(), argv, sudo=sudo)


def guest(*, sudo: bool) -> tuple[str, bytes]:
    """Return the command line and the start of the input for the guest, like `script`.

    The guest is the program for the machines that run etcd's clients.
    """
    return _pipe_program("guest", guest_file.guest(), (), sudo=sudo)


def _pipe_program(
    name: str, program: bytes, argv: Sequence[str], *, sudo: bool
) -> tuple[str, bytes]:
    loader = f"import sys;exec(sys.stdin.buffer.read({len(program)}))"
    return with_name(name, _python(loader, argv, sudo=sudo)), program


def _python(code: str, argv: Sequence[str], *, sudo: bool) -> str:
    # RHEL's sudo removes /usr/local from PATH, so add it again to find a Python there.
    shell = f'PATH=/usr/local/bin:$PATH; {_CHOOSE_PYTHON}; exec "$python" -ISXutf8 -c "$@"'
    return command_line([*sudo_prefix(sudo=sudo), "sh", "-c", shell, "sh", code, *argv])


def login_script(name: str) -> str:
    """Return the script for `sh -s` that creates the upload directory for program `name`."""
    return _start(name, "login")


def start_script(name: str) -> str:
    """Return the script that claims or uninstalls, even if program `name` is not installed.

    It runs as `sh -s -- STEP FILE CHECK OPTIONS...`. For `claim` it runs FILE, whose SHA-256 must
    be CHECK. For `uninstall` it runs the installed program, else FILE; without both, CHECK is the
    path that exists if the machine is claimed.
    """
    return _start(name, "program")


def if_present_script(instance: str) -> str:
    """Return the script for `sh -s -- COMMAND OPTIONS...` that succeeds on a wiped node too.

    Like `uninstall`, it runs the installed agent, or else the agent that was uploaded for
    `instance`.
    """
    return (
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n"
        f"{_CHOOSE_PYTHON}\n"
        f"for agent in /usr/local/sbin/etcd-node {DIRECTORY}/etcd-node-{instance}-*; do\n"
        '  [ ! -f "$agent" ] || exec "$python" -ISXutf8 "$agent" "$@" </dev/null\n'
        "done\n"
        'echo "there is nothing on this machine [etcd-node $1 done]"\n'
    )


def if_claimed_script() -> str:
    """Return the script for `sh -s -- COMMAND OPTIONS...` that ignores the agent's failure.

    It is for a step that precedes the claim, on a machine that may be wiped or new.
    """
    return (
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n"
        '/usr/local/sbin/etcd-node "$@" </dev/null 2>/dev/null ||\n'
        '  echo "this machine is not claimed yet [etcd-node $1 done]"\n'
    )


def _start(name: str, module: str) -> str:
    program = shlex.quote(_source(module))
    return _START.format(name=name, program=program, choose=_CHOOSE_PYTHON, install=INSTALL_PYTHON)


def _source(module: str) -> str:
    file = resources.files("etcd_component") / "agent" / "first_contact" / f"{module}.py"
    return _condense(file.read_text(encoding="utf-8"))


def _condense(source: str) -> str:
    """Strip comments, one-line docstrings and indentation width from a Python program.

    The state holds many copies of the result.
    """
    lines = [
        re.sub(r"^ +", lambda indent: " " * (len(indent[0]) // 4), line)
        for line in source.splitlines()
        if not re.fullmatch(r'\s*(#.*|""".*""")?', line)
    ]
    return "\n".join([*lines, ""])


def has_proof(stdout: str) -> bool:
    """Return whether this output is from a completed run of the agent.

    Exit status 0 is no proof: the key may have a forced command, or the login shell may ignore its
    arguments. Even a shell that echoes its input does not print the agent's last line. Other text
    may follow that line, because sudo flushes the messages of PAM only when it exits.
    """
    return _SUCCESS.search(stdout) is not None


def labelled_value(stdout: str, label: str) -> str:
    """Return the value that a script has printed as `LABEL: VALUE` among other text, if any."""
    return stdout.partition(f"{label}: ")[2].partition("\n")[0]


def no_proof_message(name: str, where: str, output: str | None) -> str:
    """Return the error for a step that succeeded although the agent did not run.

    `output` is None if it may be secret.
    """
    if output is None:
        printed = "The output is hidden, because it may hold secrets"
    elif output.strip():
        printed = f"The last line of its output: {output.strip().splitlines()[-1][-200:]!r}"
    else:
        printed = "There was no output"
    return Text(
        "{name}: {where} reports success, but the agent did not run there. {printed}. The SSH key"
        " may have a forced command (`command=` in authorized_keys), or the login shell runs no"
        " commands. Fix: allow the login to run commands, and run {pulumi:up} again, which repeats"
        " this step (otherwise raise {etcd_repair} on the {host})",
        name=name,
        where=where,
        printed=printed,
    )
