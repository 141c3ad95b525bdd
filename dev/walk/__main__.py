"""The command line: `python -m dev.walk --minutes 10 --seed 7`."""

from __future__ import annotations

import argparse
import os
import secrets
import shutil
import signal
import sys
import time
from pathlib import Path

from dev.lab import Lab
from dev.walk.session import explore, repeat, say, shortest
from dev.walk.steps import Walk

NODES = 5


def main() -> int:
    """Walk; return the exit status."""
    parser = argparse.ArgumentParser(prog="walk", description=sys.modules["dev.walk"].__doc__)
    parser.add_argument("--minutes", type=float, default=10, help="for new steps (default: 10)")
    parser.add_argument("--seed", type=int, default=secrets.randbelow(10**6))
    parser.add_argument("--patroni", action="store_true", help="with Patroni, OpenSSH and sudo")
    parser.add_argument("--replay", type=Path, metavar="FILE", help="a walk.json to repeat")
    parser.add_argument("--shrink", type=float, default=20, metavar="MINUTES", help="(default: 20)")
    parser.add_argument(
        "--lab",
        default=os.environ.get("ETCD_TEST_LAB", "walk"),
        help="NAME or NAME:SUBNET of the lab (default: $ETCD_TEST_LAB, or walk)",
    )
    parser.add_argument("--down", action="store_true", help="remove the lab at the end")
    options = parser.parse_args()
    # Both end what runs: clients, and Pulumi in a session of its own.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    name, _, subnet = options.lab.partition(":")
    lab = Lab.named(name, subnet or None, say)
    try:
        return _walk(lab, options)
    finally:
        if options.down:
            lab.down()


def _walk(lab: Lab, options: argparse.Namespace) -> int:
    lab.up(NODES)
    saved = Walk.read(options.replay) if options.replay else None
    if saved is None or saved.watchable:
        lab.up_with_monitor()
    if saved:
        result = repeat(lab, saved)
    else:
        say(f"seed {options.seed}")
        deadline = time.monotonic() + 60 * options.minutes
        result = explore(
            lab,
            options.seed,
            lambda: time.monotonic() < deadline,
            everything=True,
            patroni=options.patroni,
        )
    if result.violation is None:
        shutil.rmtree(result.directory)
        return 0
    say(f"VIOLATION of {result.violation}")
    result = shortest(lab, result, 60 * options.shrink)
    print((result.directory / "walk.txt").read_text())
    print(f"{result.violation}\n")
    print(f"Logs and histories: {result.directory}")
    print(f"Repeat it with: dev/walk/run --replay {result.directory / 'walk.json'}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
