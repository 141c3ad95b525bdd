"""What precedes the nodes: `python3 -m dev.demo.prepare check`, and `... build STACK_FILE`.

It runs before `.venv` exists, so it needs only the standard library.
"""

from __future__ import annotations

import subprocess
import sys
from concurrent.futures import Future, ThreadPoolExecutor, wait
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import LabError, base, check, releases
from etcd_component.cli import progress, terminal

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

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


def _etcd(versions: Sequence[str], engine: Future[None], tell: Tell) -> None:
    for version in versions:
        releases.fetch(version)
    # Two builds at once would both compile Go's standard library, and need twice the memory.
    tell("")
    engine.result()
    for version in versions:
        tell(f"etcd {version}: compiling")
        releases.ensure(version, lambda _: None)


def build(versions: Sequence[str]) -> None:
    """Fill the caches; all downloads overlap with the compiler. Raises LabError."""
    activities: dict[str, str] = {}
    jobs: dict[str, Future[None]] = {}
    with progress.shown("Building", in_logs=True) as line, ThreadPoolExecutor(4) as pool:

        def start(name: str, job: Callable[[Tell], object]) -> Future[None]:
            def run() -> None:
                job(lambda text: activities.update({name: text}))

            activities[name] = name
            jobs[name] = pool.submit(run)
            return jobs[name]

        engine = start("Pulumi", lambda tell: _script("dev/engine/get", tell))
        start("etcd", lambda tell: _etcd(versions, engine, tell))
        start("Debian", lambda _: base.ensure(lambda _: None))
        start("Python packages", lambda _: _script("scripts/python", lambda _: None))
        while wait(jobs.values(), timeout=0.25).not_done:
            running = (activities[name] for name, job in jobs.items() if not job.done())
            line.tell("; ".join(filter(None, running)))
    errors = {str(error): error for job in jobs.values() if (error := job.exception())}
    for error in errors.values():
        if not isinstance(error, LabError):
            raise error
    if errors:
        raise LabError("\n".join(errors))


def main(step: str, stack_file: str = "") -> int:
    """Take one step; return the exit status."""
    try:
        if step == "check":
            check.require(terminal.say)
        else:
            build(releases.of_stack(Path(stack_file).read_text(encoding="utf-8")))
    except LabError as error:
        terminal.say(str(error))
        return 1
    except KeyboardInterrupt:
        terminal.say("Interrupted. The same command goes on from here.")
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
