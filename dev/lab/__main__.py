"""The command line: `python3 -m dev.lab up 3`."""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import check, releases
from dev.lab.errors import LabError
from dev.lab.firewall import ANYWHERE
from dev.lab.laboratory import Lab
from dev.lab.shell import environment

if TYPE_CHECKING:
    from dev.lab.laboratory import Node


def _say(line: str) -> None:
    print(line, flush=True)


def _arguments() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="lab", description="Real nodes on this machine.")
    parser.add_argument("--lab", metavar="NAME", help="which lab (default: $ETCD_LAB, then demo)")
    parser.add_argument("--subnet", help="first three octets of its /24 (demo: 10.10.10)")
    actions = parser.add_subparsers(dest="action", required=True)
    up = actions.add_parser("up", help="start N nodes")
    up.add_argument("count", metavar="N", type=int)
    up.add_argument("--monitor", action="store_true", help="also start node 20 for a monitor")
    up.add_argument(
        "--etcd",
        action="append",
        choices=releases.ASCENDING,
        help="build and serve this release; may be repeated (default: all of them)",
    )
    up.add_argument("--stack-file", type=Path, help="build the releases that this stack needs")
    actions.add_parser("down", help="remove the lab without a trace")
    for name, what in (
        ("kill", "kill a node, as a power failure does"),
        ("start", "boot a node that is down"),
        ("reboot", "shut a node down and boot it again"),
        ("wipe", "empty the disk of a node that is down"),
        ("heal", "undo all cuts of a node, and its delay"),
    ):
        actions.add_parser(name, help=what).add_argument("node", metavar="NODE")
    cut = actions.add_parser("cut", help="cut a node off from the network")
    cut.add_argument("node", metavar="NODE")
    ends = cut.add_mutually_exclusive_group()
    ends.add_argument("--from", dest="other", metavar="NODE2", help="only from this node")
    ends.add_argument(
        "--from-peers", action="store_true", help="from all other nodes, but not from this machine"
    )
    ends.add_argument("--from-host", action="store_true", help="only from this machine")
    delay = actions.add_parser("delay", help="lengthen a node's round trip to the other nodes")
    delay.add_argument("node", metavar="NODE")
    delay.add_argument("milliseconds", metavar="MS", type=int)
    command = actions.add_parser("exec", help="run a command in a node as root")
    command.add_argument("node", metavar="NODE")
    command.add_argument("command", nargs=argparse.REMAINDER, metavar="-- COMMAND")
    status = actions.add_parser("status", help="list the nodes")
    status.add_argument("--json", action="store_true")
    actions.add_parser("check", help="check whether a lab can run on this machine")
    return parser


def _check() -> int:
    problems = check.problems()
    _say("\n".join([*problems, check.CONTAINER]) if problems else "A lab can run here.")
    return 1 if problems else 0


def _status(lab: Lab, *, as_json: bool) -> None:
    nodes = lab.nodes()
    if as_json:
        _say(
            json.dumps(
                {
                    "lab": lab.naming.name,
                    "subnet": lab.naming.subnet,
                    "siteFile": str(lab.site_file),
                    "nodes": [dataclasses.asdict(node) for node in nodes],
                },
                indent=2,
            )
        )
        return
    if not nodes:
        _say(f"lab {lab.naming.name}: no nodes")
        return
    for node in nodes:
        _say(_line(node))


def _line(node: Node) -> str:
    state = "up" if node.running else "down"
    ends = ", ".join("everybody" if end == ANYWHERE else end for end in node.cut_from)
    cut = f"cut off from {ends}" if ends else ""
    delay = f"delayed by {node.delay_ms} ms" if node.delay_ms else ""
    faults = "; ".join(filter(None, (cut, delay)))
    return f"{node.name:8} {node.address:15} {state:5} {faults}".rstrip()


def _versions(arguments: argparse.Namespace) -> tuple[str, ...]:
    named = [*(arguments.etcd or ())]
    if arguments.stack_file:
        named += releases.of_stack(arguments.stack_file.read_text(encoding="utf-8"))
    return tuple(dict.fromkeys(named)) or releases.VERSIONS


def _act(lab: Lab, arguments: argparse.Namespace) -> None:
    match arguments.action:
        case "up":
            lab.up(arguments.count, versions=_versions(arguments))
            if arguments.monitor:
                lab.up_with_monitor()
            _status(lab, as_json=False)
        case "down":
            lab.down()
        case "status":
            _status(lab, as_json=arguments.json)
        case "cut":
            lab.cut(
                arguments.node,
                arguments.other,
                peers=arguments.from_peers,
                host=arguments.from_host,
            )
        case "delay":
            lab.delay(arguments.node, arguments.milliseconds)
        case "exec":
            command = (
                arguments.command[1:] if arguments.command[:1] == ["--"] else arguments.command
            )
            line = lab.exec_command(arguments.node, command or ["bash", "--login"])
            # Replaces this process, so that terminal, signals and exit status are the command's.
            os.execvpe(line[0], line, environment())  # noqa: S606
        case action:
            getattr(lab, action)(arguments.node)


def main() -> int:
    """Do what the command line says; return the exit status."""
    arguments = _arguments().parse_args()
    if arguments.action == "check":
        return _check()
    if os.geteuid() != 0:
        print(check.NOT_ROOT, check.CONTAINER, sep="\n", file=sys.stderr)
        return 1
    try:
        _act(Lab.named(arguments.lab, arguments.subnet, say=_say), arguments)
    except LabError as error:
        print(error, file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("interrupted: `up` continues, `down` removes the lab", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
