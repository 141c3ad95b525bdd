"""Read the marked blocks of a page, and run their commands in one shell, in order.

A comment before a code block says what the block is:

- `<!-- run -->`: commands, one a line, without a prompt, so that they can be copied
- `<!-- output -->`: what the commands of the block before print; `...` stands for what is left out
- `<!-- file PATH -->`: the content of a file
- `<!-- edit PATH -->`: lines to add to `vars` of a stack file, instead of those with the same name

With `<!-- check NAME -->` above `<!-- run -->`, the commands also run before the block that
precedes them, and must not print their output there.
"""

from __future__ import annotations

import itertools
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from dev.driver.stack import CHECKOUT, engine_environment, lab_stack_text
from dev.lab import Lab

_SECONDS = 1500
"""The quickstart and the tasks are twenty commands, which take ten minutes on busy cores."""
_NOT_COPIED = (".git", ".venv", ".pulumi-home", "__pycache__", ".*_cache", "Pulumi.prod.yaml")
_BLOCK = re.compile(
    r"(?s)(<!-- check \S+ -->\s*)?<!-- (run|output|file|edit) ?(\S*) -->\n```\w+\n(.*?)```"
)
_SEPARATOR = "@@@ "
_VARIES = re.compile(
    r"\d+(\.\d+)?(ms|µs|s)\b|\d+(?= (to )?(create|update|delete)d?$)"
    r"|(?<=leader etcd-)\d|(?<=\d )(leader|voter)(?= 3\.)"
    r"|(?<=healthy )\d+ \d+( [\d.]+ [KM]iB){2}|\d{4}-\d\d-\d\d$"
)
"""Durations and numbers of resources; in a status, who leads, indexes, sizes and dates."""


@dataclass(frozen=True)
class Step:
    """A command, and lines that its page shows as output.

    The output of a block with several commands belongs to the last one; `same_block` is true for
    all but the first.
    """

    command: str
    output: tuple[str, ...] = ()
    same_block: bool = False
    is_check: bool = False
    must_fail: bool = False


def with_blocks_unindented(text: str) -> str:
    """Move the blocks of code in numbered steps to the margin, as a reader copies them."""
    return re.sub(
        r"(?ms)^( +)```.*?^\1```$", lambda block: re.sub(f"(?m)^{block[1]}", "", block[0]), text
    )


def steps(text: str) -> list[Step]:
    """All steps of a reader who follows the text."""
    result: list[Step] = []
    previous = ""
    for check, kind, path, content in _BLOCK.findall(with_blocks_unindented(text)):
        if kind == "run":
            commands = [line for line in content.splitlines() if line.strip()]
            result += [
                Step(line, same_block=number > 0, is_check=bool(check))
                for number, line in enumerate(commands)
            ]
        elif kind == "output":
            assert previous == "run", "output without the commands that print it"
            lines = tuple(line for line in content.splitlines() if line.strip() not in ("", "..."))
            result[-1] = replace(result[-1], output=lines)
        elif kind == "file":
            result.append(Step(f"printf %s {shlex.quote(content)} > {path}"))
        else:
            line = content.rstrip("\n").replace("\n", "\\n")
            names = "|".join(re.findall(r"^ {8}(\w+):", content, re.MULTILINE))
            replaced = f"-e '/^ {{8}}({names}): /d' -e 's|^ *etcd_cluster: .*|&\\n{line}|'"
            result.append(Step(f"sed -E -i {replaced} {path}"))
        previous = kind
    return result


def with_early_checks(todo: list[Step]) -> list[Step]:
    """Repeat each check before the block that precedes it, where it must fail."""
    blocks: list[list[Step]] = []
    for step in todo:
        if not step.same_block or not blocks:
            blocks.append([])
        blocks[-1].append(step)
    for task, check in itertools.pairwise(blocks):
        if check[0].is_check:
            commands = "\n".join(step.command for step in check)
            task.insert(0, Step(f"(\n{commands}\n) || true", check[-1].output, must_fail=True))
    return [step for block in blocks for step in block]


def script(todo: list[Step]) -> str:
    """One shell that runs all steps and ends at the first failure, with the step's number."""
    lines = [
        f"echo '{_SEPARATOR}'{number}\n{step.command} || exit {number + 1}"
        for number, step in enumerate(todo)
    ]
    return "\n".join(lines) + "\n"


def follow(todo: list[Step], checkout: Path, environment: Mapping[str, str]) -> None:
    """Take all steps in a checkout; each must succeed and print what its page shows."""
    todo = with_early_checks(todo)
    result = subprocess.run(
        ["bash", "-c", script(todo)],
        cwd=checkout,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=_SECONDS,
        check=False,
    )
    failed = f"\n{todo[result.returncode - 1].command}" if result.returncode else ""
    assert not failed, f"{failed}\n{result.stdout[-6000:]}"
    print(result.stdout)
    missing = missing_output(todo, result.stdout)
    assert not missing, "\n".join(["a page shows lines that were not printed:", *missing])


def copy_checkout(checkout: Path) -> Path:
    """A copy of this checkout as a fresh clone has it."""
    return shutil.copytree(
        CHECKOUT, checkout, ignore=shutil.ignore_patterns(*_NOT_COPIED), symlinks=True
    )


@contextmanager
def clone_with_lab(checkout: Path, name: str, subnet: str) -> Iterator[dict[str, str]]:
    """Copy this checkout, and yield the environment in which its `make` has a lab of its own."""
    copy_checkout(checkout)
    (checkout / "stacks/Pulumi.three.yaml").write_text(lab_stack_text("three", subnet))
    own = {"ETCD_LAB": f"{name}:{subnet}", "PULUMI_ETCD_LAB": str(Lab.named(name, subnet).home)}
    environment = engine_environment() | own
    try:
        yield environment
    finally:
        subprocess.run(["make", "lab-down"], cwd=checkout, env=environment, check=True)


def missing_output(todo: list[Step], printed: str) -> list[str]:
    """Lines that a page shows and its commands did not print, each with the last command."""
    missing = []
    of_block = ""
    for chunk in printed.split(_SEPARATOR)[1:]:
        number, _, text = chunk.partition("\n")
        step = todo[int(number)]
        of_block = f"{of_block}\n{text}" if step.same_block else text
        lines = missing_lines(step.output, of_block)
        if step.must_fail:
            lines = [] if lines else ["(this check passes before its task)"]
        missing += [f"{step.command}\n{line}" for line in lines]
    return missing


def missing_lines(expected: Iterable[str], printed: str) -> list[str]:
    """Return the lines of a page that were not printed. `...` stands for any part of a line."""
    text = "\n".join(map(_masked, printed.splitlines()))
    patterns = {line: ".*".join(map(re.escape, _masked(line).split("..."))) for line in expected}
    return [line for line, pattern in patterns.items() if not re.search(f"(?m)^{pattern}$", text)]


def _masked(line: str) -> str:
    return _VARIES.sub("N", " ".join(line.split()))


def user_environment(lab: Lab, home: Path, client: Path) -> dict[str, str]:
    """The environment of a user with the lab's SSH key, a mirror for etcd, and a passphrase."""
    ssh = home / ".ssh"
    ssh.mkdir(parents=True, mode=0o700)
    shutil.copy(lab.private_key, ssh / "id_ed25519")
    # `ssh` looks for its default files in the home of /etc/passwd, and not in HOME.
    (ssh / "config").write_text(
        f"IdentityFile {ssh}/id_ed25519\nUserKnownHostsFile {ssh}/known_hosts\n"
    )
    site = home / "site.yaml"
    site.write_text(
        f"archiveUrl: {lab.archive_url!r}\nchecksumsFile: {str(lab.home / 'SHA256SUMS')!r}\n"
    )
    own_home = Path.home()
    return {
        **engine_environment(),
        "HOME": str(home),
        "ETCD_SITE": str(site),
        "PATH": f"{os.environ['PATH']}:{client}",
        "PULUMI_CONFIG_PASSPHRASE": "correct horse battery staple",
        "PULUMI_SKIP_CONFIRMATIONS": "true",
        # Builds and downloads of this machine are reused.
        "PULUMI_ETCD_CACHE": os.environ.get("PULUMI_ETCD_CACHE")
        or str(own_home / ".cache" / "pulumi-etcd"),
        "UV_CACHE_DIR": str(own_home / ".cache" / "uv"),
    }
