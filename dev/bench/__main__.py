"""The command line: `python -m dev.bench`, which `make bench` calls."""

import argparse
import fcntl
import json
import os
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from dev import released
from dev.bench import bare, distance, machine, paired, ratios, transports
from dev.bench.adoption import adoption, measure_adoption
from dev.bench.backup import measure_backup
from dev.bench.defrag import defragment, measure_defrag
from dev.bench.fleet import Plan, fleet
from dev.bench.inventories import measure_inventories
from dev.bench.members import SIZE, members
from dev.bench.process import Failed
from dev.bench.report import as_text, facts_as_text
from dev.bench.restart import rolling_restart
from dev.bench.scopes import measure_scopes
from dev.bench.servers import measure_servers, servers
from dev.bench.site import CHANGE, SIZES, Site, bench_lab
from dev.bench.tokens import compare
from dev.bench.upgrade import TO, upgrade
from dev.lab import LabError

LOCK = Path("/run/lock/etcd-bench")

Figures = dict[str, float]


def say(line: str) -> None:
    """Report progress on standard error; standard output is for the results."""
    print(line, file=sys.stderr, flush=True)


def measure_once(site: Site, size: int) -> Figures:
    """Measure the life of one cluster, from new machines to its removal."""
    inventory = site.configure(size)
    site.fresh(size)
    plain_ssh = bare.put_cluster(site, inventory)
    site.fresh(size)

    runs = {"preview": site.pulumi("preview"), "create": site.up()}
    runs["no change"] = site.up_without_change()
    runs["no change again"] = site.up_without_change()
    access = site.access()
    restarted = rolling_restart(site, size, access)
    upgraded = upgrade(site, size, access, CHANGE)
    life = members(site, access, {**CHANGE, "etcd_version": TO}) if size == SIZE else {}
    defragmented = defragment(site, access)
    runs["destroy"] = site.pulumi("destroy", "--yes", "--skip-preview")
    adopted = adoption(site) if size == SIZE else {}
    from_afar = distance.create_from_afar(site) if size == SIZE else {}
    delivered = servers(site) if size == SIZE else {}

    return {
        "bare": plain_ssh,
        **{name: run.seconds for name, run in runs.items()},
        **restarted,
        "memory": max(restarted["memory"], *(run.peak_mib for run in runs.values())),
        **upgraded,
        **life,
        **defragmented,
        **adopted,
        **from_afar,
        **delivered,
    }


def measure(sizes: list[int], runs: int, facts: dict[str, str]) -> Iterator[tuple[int, Figures]]:
    """Measure each size `runs` times, after adding the machine's `facts`.

    The sizes alternate, so that a busy minute shows up as a spread.
    """
    with _site() as site:
        site.configure(1)
        site.pulumi("preview")  # warms up the caches for the first run
        facts.update(machine.facts(site.etcd_version()))
        for run in range(1, runs + 1):
            for size in sizes:
                say(f"run {run} of {runs}, {SIZES[size]}: load {os.getloadavg()[0]:.1f}")
                yield size, ratios.added_to(measure_once(site, size))


def compare_tokens(runs: int) -> str:
    """Compare how simple and signed tokens affect clients."""
    with _site() as site:
        return compare(site, runs)


@contextmanager
def _site() -> Iterator[Site]:
    with bench_lab(say) as lab, tempfile.TemporaryDirectory(prefix="etcd-bench-") as directory:
        yield Site(lab, Path(directory))


def _instead(arguments: argparse.Namespace) -> str:
    """The report of the special measurement that an option asks for; empty without one."""
    if arguments.inventories:
        return measure_inventories()
    if arguments.tokens:
        return compare_tokens(arguments.runs)
    if arguments.backup:
        with _site() as site:
            return measure_backup(site, arguments.backup)
    if arguments.defrag:
        with _site() as site:
            return measure_defrag(site, arguments.defrag)
    single = arguments.adoption or arguments.servers or arguments.scopes or arguments.transports
    if not (single or arguments.fleet or arguments.against):
        return ""
    with _site() as site:
        facts = facts_as_text(machine.facts(site.etcd_version()))
        if arguments.adoption:
            text = measure_adoption(site, arguments.runs)
        elif arguments.servers:
            text = measure_servers(site, arguments.runs)
        elif arguments.scopes:
            text = measure_scopes(site, arguments.runs, say, arguments.against or "")
        elif arguments.transports:
            text = transports.compare(site, arguments.runs, say)
        elif arguments.fleet:
            text = fleet(site, arguments.fleet, arguments.runs, say, arguments.against or "")
        else:
            text = paired.compare(site, arguments.against, arguments.runs, say)
        return f"{facts}\n\n{text}"


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench", description="Measure how long operations take.")
    parser.add_argument("--json", action="store_true", help="print all measurements as JSON")
    parser.add_argument(
        "--nodes", type=int, choices=SIZES, action="append", help="measure only this size"
    )
    parser.add_argument(
        "--against",
        metavar="COMMIT",
        default=os.environ.get("AGAINST") or None,
        help="instead, measure three members, or the fleet, in turn with a release or a commit",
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
        default=os.environ.get("FLEET"),
        help="instead, measure clusters of three in one stack and in many, up to this many nodes;"
        " with a list such as 3,30, only one stack of each of these sizes",
    )
    parser.add_argument(
        "--backup",
        type=int,
        metavar="MIB",
        default=int(os.environ.get("BACKUP") or 0),
        help="instead, back up and restore a cluster with a database of that size",
    )
    parser.add_argument(
        "--defrag",
        type=int,
        metavar="MIB",
        default=int(os.environ.get("DEFRAG") or 0),
        help="instead, defragment a cluster with a database of that size under Patroni",
    )
    parser.add_argument(
        "--inventories",
        action="store_true",
        default=bool(os.environ.get("INVENTORIES")),
        help="instead, measure the load of large inventories; needs no lab",
    )
    parser.add_argument(
        "--scopes",
        action="store_true",
        default=bool(os.environ.get("SCOPES")),
        help="instead, measure the status and a rollout with many scopes of Patroni, or many keys",
    )
    parser.add_argument(
        "--servers",
        action="store_true",
        default=bool(os.environ.get("SERVERS")),
        help="measure only an update without a change, with six database servers and with none",
    )
    parser.add_argument(
        "--transports",
        action="store_true",
        default=bool(os.environ.get("TRANSPORTS")),
        help="measure only a create of three members, with each SSH transport in turn",
    )
    parser.add_argument("--runs", type=int, default=int(os.environ.get("BENCH_RUNS", "3")))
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
    facts: dict[str, str] = {}
    figures: dict[int, dict[str, list[float]]] = {}
    status = 0
    with LOCK.open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if text := _instead(arguments):
                print(text)
                return 0
            for size, measured in measure(arguments.nodes or list(SIZES), arguments.runs, facts):
                of_size = figures.setdefault(size, {})
                for name, value in measured.items():
                    of_size.setdefault(name, []).append(value)
        except BlockingIOError:
            say(
                "Another benchmark is running, which would distort the results. Wait for it to end."
            )
            return 1
        except (Failed, LabError) as problem:
            say(str(problem))
            status = 1
    if arguments.json:
        print(json.dumps({"facts": facts, "figures": figures}))
    elif figures:
        print(as_text(facts, figures))
    return status


sys.exit(main())
