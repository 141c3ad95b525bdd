"""The command lines for nodes, as login shells read them, and the scripts on standard input."""

from __future__ import annotations

import itertools
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from etcd_component.model import Permission, Role
from etcd_component.remote_agent import command_line
from tests.unit.helpers.program.recording import Recording, cluster, recorded

SHELLS = ("sh", "bash", "dash", "zsh", "fish", "tcsh")
"""Common login shells. `dev/test` installs those that Debian lacks; a missing one fails."""

HOSTILE = (
    *(
        "",
        " ",
        "it's",
        "''",
        "'a'",
        "a\\",
        "\\",
        "\\\\",
        "\\n",
        "\\'",
        "!",
        "!!",
        "a!b",
        "!x",
        "\\!",
    ),
    *("{a,b}", "{version}", "^a^b", "$HOME", "$(id)", "`id`", "~", "~root", "=ls", "%self", "%1"),
    *("*", "?", "[a]", "(x)", "#x", "a;b", "&&", "|", "<x", ">x", '"q"', "a b", "é漢", "a=b", "-x"),
)


def _read_by(shell: str, script: str, printer: Path) -> list[list[str]]:
    """The arguments of each command line in a script, as this shell passes them to `sudo`."""
    done = subprocess.run(
        [shell, "-c", script],
        capture_output=True,
        text=True,
        check=False,
        env={"PATH": f"{printer}:/usr/bin:/bin", "HOME": str(printer)},
    )
    assert done.returncode == 0, (shell, done.stderr)
    return [line.split("\0")[:-1] for line in done.stdout.split("\n")[:-1]]


@pytest.fixture
def printer(tmp_path: Path) -> Path:
    """A directory in which `sudo` prints its arguments."""
    program = tmp_path / "sudo"
    program.write_text("#!/bin/sh\nfor word; do printf '%s\\0' \"$word\"; done\necho\n")
    program.chmod(0o755)
    return tmp_path


@pytest.mark.parametrize("shell", SHELLS)
def test_every_login_shell_passes_special_characters_unchanged(shell: str, printer: Path) -> None:
    options = [*HOSTILE, *itertools.permutations(HOSTILE[:15], 2)]
    line = command_line.command_line(["sudo"], options)
    expected = [
        word for option in options for word in ([option] if isinstance(option, str) else option)
    ]
    assert _read_by(shell, line, printer) == [expected]


@pytest.fixture
def hostile() -> Recording:
    """A cluster with permissions for keys that have special characters."""
    keys = [key for key in HOSTILE if key]
    roles = (
        Role("hostile", tuple(Permission("readwrite", "prefix", key) for key in keys)),
        Role("ranges", tuple(Permission("read", "range", key, key + "~") for key in keys)),
        Role("all", (Permission("write", "prefix", ""),)),
    )
    return recorded(cluster(2, roles=roles))


def test_every_login_shell_reads_the_command_lines_of_a_cluster_unchanged(
    hostile: Recording, printer: Path
) -> None:
    lines = [
        line
        for command in hostile.node_commands.values()
        for name in ("create", "update", "delete")
        if isinstance(line := command.inputs.get(name), str)
    ]
    assert len(lines) > 20
    for line in lines:
        assert line.startswith("sudo -n "), line
    for shell in SHELLS:
        read = _read_by(shell, "\n".join(lines), printer)
        for line, arguments in zip(lines, read, strict=True):
            # Quoted again, the arguments give the same command line.
            again = " ".join(map(command_line.quote, arguments))
            assert again == line.removeprefix("sudo ").replace(" \\\n  ", " "), shell


@pytest.mark.parametrize(
    "text", [command_line.login_script("etcd-node"), command_line.start_script("etcd-node")]
)
@pytest.mark.parametrize("shell", ["sh", "bash", "dash"])
def test_an_incomplete_script_runs_no_command(shell: str, text: str) -> None:
    assert subprocess.run([shell, "-n"], input=text, text=True, check=False).returncode == 0
    for cut in (10, 300, 2000, len(text) // 2, len(text) - 40, len(text) - 3):
        done = subprocess.run(
            # The complete script would fail too, but with another error.
            [shell, "-s", "--", "status"],
            input=text[:cut],
            capture_output=True,
            text=True,
            check=False,
            cwd="/",
        )
        assert done.returncode != 0, cut
        assert "yntax" in done.stderr or "nexpected" in done.stderr or "unterminated" in done.stderr
        assert done.stdout == ""


@pytest.mark.parametrize("shell", SHELLS)
def test_every_login_shell_runs_the_agent_from_standard_input(shell: str) -> None:
    line, program = command_line.with_loader(["help"])
    done = subprocess.run([shell, "-c", line], input=program, capture_output=True, check=False)
    assert (done.returncode, done.stderr) == (0, b"")
    assert b"usage: etcd-node COMMAND" in done.stdout


def test_a_python_that_has_lost_its_openssl_is_passed_over(tmp_path):
    without_ssl = "import sys; sys.modules['_ssl'] = None"
    (tmp_path / "python3").write_text(f'#!/bin/sh\nexec {sys.executable} -c "{without_ssl}; $2"\n')
    (tmp_path / "python3").chmod(0o755)
    (tmp_path / "python3.11").symlink_to(Path(sys.executable).resolve())
    script = f"PATH={tmp_path}; {command_line._CHOOSE_PYTHON}; echo $python"
    assert subprocess.check_output(["sh", "-c", script], text=True) == "python3.11\n"


def test_an_old_python_says_what_to_install() -> None:
    loader = shlex.split(command_line.with_loader([])[0])[-1]
    command = [sys.executable, "-c", f"import sys;sys.version_info=(3,6,8);{loader}"]
    done = subprocess.run(command, input="", capture_output=True, text=True, check=False)
    problem = "etcd-node: this machine has Python 3.6, and 3.9 is needed"
    assert (done.returncode, done.stderr) == (1, f"{problem}; {command_line.INSTALL_PYTHON}\n")


def test_an_incomplete_agent_does_not_run() -> None:
    line, program = command_line.with_loader(["help"])
    done = subprocess.run(["sh", "-c", line], input=program[:-1], capture_output=True, check=False)
    assert (done.returncode, done.stdout) == (1, b"etcd-offer-accepted\n")
    assert done.stderr == b"etcd-node: the transfer was incomplete; run the command again\n"
