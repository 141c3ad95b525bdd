"""The command line: `python -m dev.bench`, which `make bench` calls."""

import argparse
import fcntl
import json
import sys
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

from dev import released
from dev.bench import life, machine
from dev.bench.adoption import measure_adoption
from dev.bench.backup import measure_backup
from dev.bench.bucket import measure_bucket
from dev.bench.commands import measure_commands
from dev.bench.defrag import measure_defrag
from dev.bench.fleet import Plan, measure_fleet
from dev.bench.inventories import measure_inventories
from dev.bench.preinstalled import measure_preinstalled
from dev.bench.process import Failed
from dev.bench.scopes import measure_scopes
from dev.bench.servers import measure_servers
from dev.bench.site import SIZE, SIZES, Site, bench_lab
from dev.bench.tokens import measure_tokens
from dev.bench.transports import measure_transports
from dev.bench.turns import say
from dev.bench.users import measure_users
from dev.lab import LabError

LOCK = Path("/run/lock/etcd-bench")


def _report(arguments: argparse.Namespace) -> str:
    """Run the benchmark that the options choose; by default the life of a cluster."""
    if arguments.inventories:
        return measure_inventories()
    facts = machine.facts()
    with bench_lab(say) as lab, tempfile.TemporaryDirectory(prefix="etcd-bench-") as directory:
        site = Site(lab, Path(directory))
        programs = site.beside(arguments.against or "")
        if not arguments.transports:
            facts["transport"] = site.transport.value
        if not (text := _instead(arguments, site, programs)):
            sizes = arguments.nodes or ([SIZE] if arguments.against else [*SIZES])
            columns = life.measure_life(programs, sizes, arguments.runs)
            if arguments.json:
                return json.dumps({"facts": facts, "figures": columns})
            text = life.as_text(columns)
    return "".join(f"{name:9} {value}\n" for name, value in facts.items()) + f"\n{text}"


def _instead(arguments: argparse.Namespace, site: Site, programs: Mapping[str, Site]) -> str:
    """The table of the special measurement that an option asks for; empty without one."""
    runs = arguments.runs
    by_option: dict[str, Callable[[], str]] = {
        "tokens": lambda: measure_tokens(site, runs),
        "backup": lambda: measure_backup(site, arguments.backup),
        "defrag": lambda: measure_defrag(site, arguments.defrag),
        "adoption": lambda: measure_adoption(site, runs),
        "servers": lambda: measure_servers(programs, runs),
        "commands": lambda: measure_commands(programs, runs),
        "scopes": lambda: measure_scopes(programs, runs),
        "transports": lambda: measure_transports(programs, runs),
        "preinstalled": lambda: measure_preinstalled(programs, runs),
        "bucket": lambda: measure_bucket(programs, runs),
        "users": lambda: measure_users(programs, arguments.users, runs),
        "fleet": lambda: measure_fleet(programs, arguments.fleet, runs),
    }
    return next((run() for option, run in by_option.items() if getattr(arguments, option)), "")


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench", description="Measure how long operations take.")
    parser.add_argument("--json", action="store_true", help="print all measurements as JSON")
    parser.add_argument(
        "--nodes", type=int, choices=SIZES, action="append", help="measure only this size"
    )
    parser.add_argument(
        "--against",
        metavar="COMMIT",
        help="also measure a release or a commit:"
        " the life, bucket, commands, fleet, preinstalled, scopes, servers or transports",
    )
    parser.add_argument(
        "--tokens",
        action="store_true",
        help="instead, compare how the kinds of tokens affect clients",
    )
    parser.add_argument(
        "--adoption",
        action="store_true",
        help="measure only an adoption of three members, and their rolling restart",
    )
    parser.add_argument(
        "--fleet",
        metavar="NODES",
        help="instead, measure clusters of three in one stack and in many, up to this many nodes;"
        " with a list such as 3,30, only one stack of each of these sizes",
    )
    parser.add_argument(
        "--backup",
        type=int,
        metavar="MIB",
        default=0,
        help="instead, back up and restore a cluster with a database of that size",
    )
    parser.add_argument(
        "--defrag",
        type=int,
        metavar="MIB",
        default=0,
        help="instead, defragment a cluster with a database of that size under Patroni",
    )
    parser.add_argument(
        "--inventories",
        action="store_true",
        help="instead, measure the load of large inventories; needs no lab",
    )
    parser.add_argument(
        "--commands",
        action="store_true",
        help="instead, measure each everyday command, and previews and updates without a change",
    )
    parser.add_argument(
        "--scopes",
        action="store_true",
        help="instead, measure the status and a rollout with many scopes of Patroni, or many keys",
    )
    parser.add_argument(
        "--servers",
        action="store_true",
        help="instead, measure an update without a change: alone, under Patroni, and with `hosts`",
    )
    parser.add_argument(
        "--transports",
        action="store_true",
        help="instead, measure a create and a rolling change with each SSH transport",
    )
    parser.add_argument(
        "--preinstalled",
        action="store_true",
        help="instead, measure a create of three members with etcd preinstalled and no backups",
    )
    parser.add_argument(
        "--bucket",
        action="store_true",
        help="instead, measure a create whose state is in a distant bucket, plain and compressed",
    )
    parser.add_argument(
        "--users",
        type=int,
        default=0,
        help="instead, measure a cluster with that many users, and with a tenth of them",
    )
    parser.add_argument("--runs", type=int, default=3, help="how often to measure (default: 3)")
    arguments = parser.parse_args()
    try:
        if arguments.against:
            released.commit_of(arguments.against)
        if arguments.fleet:
            arguments.fleet = Plan.parse(arguments.fleet)
    except (LookupError, ValueError) as error:
        parser.error(str(error))
    return arguments


def main() -> int:
    """Measure and print."""
    arguments = _arguments()
    with LOCK.open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            print(_report(arguments))
        except BlockingIOError:
            say(
                "Another benchmark is running, which would distort the results. Wait for it to end."
            )
            return 1
        except (Failed, LabError) as problem:
            say(str(problem))
            return 1
    return 0


sys.exit(main())
