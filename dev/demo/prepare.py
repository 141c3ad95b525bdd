"""What precedes the nodes: `python3 -m dev.demo.prepare check LAB`, and `... build STACK_FILE`.

It runs before `.venv` exists, so it needs only the standard library.
"""

from __future__ import annotations

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import Lab, LabError, base, check, mirrors, network, releases
from etcd_component.cli import progress, terminal

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    Tell = Callable[[str], None]

_ROOT = Path(__file__).parents[2]
_PROGRESS = "  "
"""The scripts indent their lines of progress."""


def _script(name: str, tell: Tell) -> None:
    """Run a script, and pass on its progress. Raises LabError with its other lines."""
    lines = []
    with subprocess.Popen(
        [_ROOT / name], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    ) as process:
        for line in process.stderr or ():
            lines.append(line)
            if line.startswith(_PROGRESS):
                tell(line.strip())
    if process.returncode:
        raise LabError("".join(lines[-15:]).rstrip() or f"{name} ended with {process.returncode}")


def check_machine(lab: str) -> None:
    """Install the lab's packages, and find what else it lacks, within seconds. Raises LabError."""
    check.require(terminal.say)
    releases.architecture()
    try:
        network.require_free_subnet(Lab.named(lab).naming)
    except LabError as error:
        raise LabError(f"{error}\n{check.CONTAINER}") from None
    if not base.is_built():
        mirrors.require_usable(base.NODES)


def build(versions: Sequence[str]) -> None:
    """Fill the caches. Raises LabError.

    Downloads come first, so that a missing registry does not show only after the compilation.
    """
    _run_together(
        "Downloading",
        {
            "Debian": lambda _: base.ensure(lambda _: None),
            "Python packages": lambda _: _script("scripts/python", lambda _: None),
            "Go modules": lambda _: [*map(releases.fetch, versions)],
        },
    )
    _run_together("Building", {"Pulumi": partial(_compile, versions)})


def _compile(versions: Sequence[str], tell: Tell) -> None:
    """Two builds at once would both compile Go's standard library, and need twice the memory."""
    _script("dev/engine/get", tell)
    for version in versions:
        tell(f"etcd {version}: compiling")
        releases.ensure(version, lambda _: None)


def _run_together(title: str, work: Mapping[str, Callable[[Tell], object]]) -> None:
    """Run jobs under one line of progress. Raises LabError with the errors of all."""
    activities = {name: name for name in work}
    with progress.show(title, in_logs=True) as line, ThreadPoolExecutor() as pool:
        jobs = {
            name: pool.submit(job, partial(activities.__setitem__, name))
            for name, job in work.items()
        }
        while wait(jobs.values(), timeout=0.25).not_done:
            running = (activities[name] for name, job in jobs.items() if not job.done())
            line.update("; ".join(running))
    errors = {str(error): error for job in jobs.values() if (error := job.exception())}
    for error in errors.values():
        if not isinstance(error, LabError):
            raise error
    if errors:
        raise LabError("\n".join(errors))


def main(step: str, argument: str) -> int:
    """Take one step; return the exit status."""
    try:
        if step == "check":
            check_machine(argument)
        else:
            build(releases.of_stack(Path(argument).read_text(encoding="utf-8")))
    except LabError as error:
        terminal.say(str(error))
        return 1
    except KeyboardInterrupt:
        terminal.say("Interrupted. The same command goes on from here.")
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
