"""Removes each guard of the agent, the guest and the delivery, and looks for a test that fails.

The exit status is 1 if a guard has no such test, and 2 if tests fail with all guards in place.
"""

from __future__ import annotations

import argparse
import gc
import math
import os
import shutil
import sys
import time
from pathlib import Path

from dev.guards.forks import CollectionError, Forks
from dev.guards.project import AGENT, EXCUSES, SOURCES, UNIT_TESTS, Project, is_below, source_path
from dev.guards.report import Report
from dev.guards.switch import Switch
from dev.guards.trials import Trials

_PLACES = f"{AGENT}, shared, guest, plan/delivery or resources/delivery"


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="dev/guards/run", description=__doc__)
    add = parser.add_argument
    add("paths", nargs="*", type=_source, help=f"files or folders in {_PLACES}; default: all")
    add("--tests", nargs="+", type=os.path.relpath, help="use only these test files or folders")
    add("--list", action="store_true", help="print the guards and run nothing")
    add("--again", action="store_true", help="forget all results first")
    add("--minutes", type=float, default=math.inf, help="begin no guard after so long")
    add("--verbose", "-v", action="store_true", help="also print which test misses each guard")
    return parser


def _source(path: str) -> str:
    return os.path.relpath(source_path(path) if Path(source_path(path)).exists() else path)


def main() -> int:
    """Run the command, and return its exit status."""
    parser = _parser()
    options = parser.parse_args()
    project = Project()
    for path in options.paths:
        if not any(is_below(guard.file, [path]) for guard in project.guards):
            parser.error(f"{path} has no guards; name a file or a folder in {_PLACES}")
    for path in options.tests or ():
        if not (is_below(path, [UNIT_TESTS]) and project.test_files([path])):
            parser.error(f"{path} has no unit tests of guards; name some in {UNIT_TESTS}")
    guards = [each for each in project.guards if is_below(each.file, options.paths or SOURCES)]
    if options.list:
        print(*guards, sep="\n")
        return 0
    if "GUARDS_RESULTS" not in os.environ:
        parser.error("code without its guards must be confined; start this with dev/guards/run")
    directory = Path(os.environ["GUARDS_RESULTS"])
    if options.again:
        shutil.rmtree(directory / UNIT_TESTS, ignore_errors=True)

    switch, report = Switch(), Report(project.excuses, verbose=options.verbose)
    switch.install(project.trees, project.guards)
    files = project.test_files(options.tests or [UNIT_TESTS])
    trials = Trials(project, files, directory, Forks(switch))
    print(f"Trying {len(guards)} guards. The results are kept in {directory}.", flush=True)
    trials.run(guards, report.add, time.monotonic() + 60 * options.minutes)
    print(report.table())
    for key in project.stale_excuses():
        print(f"Correct or delete this entry of {EXCUSES}, which names no guard: {key}")
    if red := trials.red():
        print("Mend these tests first. They fail with all guards in place:", *red, sep="\n  ")
        return 2
    return 0 if report.is_clean and not project.stale_excuses() else 1


if __name__ == "__main__":
    # The syntax trees stay to the end, and each collection would go through all of them.
    gc.set_threshold(5_000_000)
    try:
        sys.exit(main())
    except CollectionError as error:
        print(f"{error}\nThe tests cannot be loaded; mend that first.", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        print("Interrupted. The next run goes on from here.", file=sys.stderr)
        sys.exit(130)
