"""The command line: `python -m dev.pairs --minutes 30 --cells '*:upgrade@*'`."""

from __future__ import annotations

import argparse
import math
import os
import signal
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path

from dev import elections
from dev.lab import Lab, cache, lean
from dev.pairs import cells, results
from dev.pairs.cells import Cell
from dev.pairs.runner import Runner
from dev.shards import Shard, current_commit
from dev.walk.session import say

NODES = 5


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="pairs", description=sys.modules["dev.pairs"].__doc__)
    add = parser.add_argument
    add("--cells", type=str.split, default=["*"], metavar="PATTERNS", help="names, with * and ?")
    add("--all", action="store_true", help="select among all points and origins")
    add("--seed", type=int, help=f"draw a sample of {cells.SAMPLE_SIZE}")
    add("--shard", type=Shard.parse, default=Shard(), metavar="1/2", help="a part, on its own lab")
    add("--failed", action="store_true", help="repeat the cells that failed, and no others")
    add("--again", action="store_true", help="also run the cells that have a result")
    add("--minutes", type=float, default=math.inf, help="begin no cell after so long")
    add("--list", action="store_true", help="print the cells that would run")
    add("--summary", action="store_true", help="print the counts, and run nothing")
    add(
        "--results",
        type=Path,
        default=cache.cache_home() / "pairs",
        metavar="DIRECTORY",
        help="for results.jsonl and the logs of cells (default: %(default)s)",
    )
    add("--lab", help="NAME or NAME:SUBNET (default: $ETCD_TEST_LAB, or pairs1 for shard 1)")
    return parser


def main() -> int:
    """Run the selected cells that have no result yet; return the exit status."""
    parser = _parser()
    options = parser.parse_args()
    file = options.results / "results.jsonl"
    among = cells.every_cell() if options.all else cells.default_set()
    if options.seed is not None:
        among = cells.sample(among, options.seed)
    selected = options.shard.of(cells.matching(among, options.cells))
    if not selected:
        parser.error("no cell has such a name; --list --again prints the names, also with --all")
    known = results.read(file)
    if options.failed:
        due = [cell for cell in selected if str(cell) in known and known[str(cell)].causes]
    else:
        due = [cell for cell in selected if options.again or str(cell) not in known]
    if options.list:
        print(*due, sep="\n")
        return 0
    if due and not options.summary:
        options.results.mkdir(parents=True, exist_ok=True)
        _run(due, options, file)
    known, names = results.read(file), [*map(str, selected)]
    print(*results.summary(names, known), f"Results and logs: {options.results}", sep="\n")
    return int(any(known[name].causes for name in names if name in known))


def _run(due: list[Cell], options: argparse.Namespace, file: Path) -> None:
    deadline = time.monotonic() + 60 * options.minutes
    # Both end Pulumi, which runs in a session of its own.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    os.environ.setdefault(lean.VARIABLE, "1")
    os.environ.setdefault("GOGC", "400")
    commit = current_commit()
    name = options.lab or os.environ.get("ETCD_TEST_LAB") or f"pairs{options.shard.number}"
    name, _, subnet = name.partition(":")
    # The lock of the live tests, which may have been given the same lab.
    with cache.locked(Path(f"/run/lock/etcd-lab-live-{name}.lock")):
        lab = Lab.named(name, subnet or None)
        lab.down()
        try:
            lab.up(NODES)
            with (
                elections.long_timeout(),
                tempfile.TemporaryDirectory(prefix="etcd-pairs-") as directory,
            ):
                runner = Runner(lab, Path(directory), options.results)
                while due and time.monotonic() < deadline:
                    result = replace(runner.run(due.pop(0)), commit=commit)
                    results.append(file, result)
                    say(str(result))
        except KeyboardInterrupt:
            say("stopped; the same command goes on")
        finally:
            lab.down()


if __name__ == "__main__":
    sys.exit(main())
