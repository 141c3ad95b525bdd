"""The person who takes the steps of a Fix. They read no words, and take no alternative."""

import re
import shlex
from dataclasses import replace

from etcd_component.advice.remedy import Action, Command
from tests.unit.status.model import events, patroni

_PREAMBLES = re.compile(r"export .*; |runuser .*? -- |patronictl (-c \S+ )?")


def is_wait(step):
    return not isinstance(step, Command) and step.action is Action.WAIT


def is_decision(step):
    return not isinstance(step, Command) and step.action is Action.DECIDE


def describe(step):
    if isinstance(step, Command):
        return f"{step.server}: {_PREAMBLES.sub('', step.line)}"
    return f"{step.action.value} {step.server or step.words[:70]}"


def take(world, step, *, is_repeated):
    """Take a step. One that fails, such as a command on a machine that is off, changes nothing."""
    server = world.find(step.server)
    if is_repeated and (is_wait(step) or " failover " in getattr(step, "line", "")):
        _read_patronis_logs(world)
    if isinstance(step, Command):
        assert server, f"the model knows no such command: {step}"
        for line in step.line.rpartition("; ")[2].split(" && ") if server.is_on else ():
            _run(world, server, shlex.split(line))
    elif step.action is Action.START_MACHINE:
        server.is_reachable = True
        events.boot(world, server)
    elif step.action in {Action.LOOK, Action.FREE_DISK}:
        if is_repeated:  # A search for the cause takes longer than any election.
            _cure_what_the_logs_show([server] if server else world.servers)
    elif is_decision(step):
        _stop_stale_primaries(world)
    else:
        assert is_wait(step), f"the model knows no such step: {step}"


def _read_patronis_logs(world):
    """Do what follows a wait that has changed nothing, or a failover that Patroni has refused."""
    for server in world.servers:
        if server.patroni:
            server.is_full = server.lacks_watchdog = False


def _cure_what_the_logs_show(servers):
    for server in servers:
        if server.is_on:
            server.is_full = server.lacks_watchdog = server.has_other_scope = False
            server.is_reachable = True


def _stop_stale_primaries(world):
    """Make the only decision that the person knows: to keep the latest timeline."""
    latest = max((each.highest_timeline for each in world.disks), default=0)
    for server in world.primaries:
        server.has_postmaster = server.disk.timeline == latest


def _run(world, server, words):
    match words:
        case ["systemctl", "start", _]:
            patroni.start(world, server)
        case ["runuser", *_, "touch", "/data/standby.signal"]:
            server.disk = replace(server.disk, is_standby=True)
        case ["runuser", *_, "-INT", "-F", "/data/postmaster.pid"]:
            server.has_postmaster = False
        case ["patronictl", "-c", _, *arguments] | ["patronictl", *arguments]:
            _patronictl(world, arguments)
        case _:
            raise AssertionError(f"the model knows no such command: {words}")


def _patronictl(world, words):
    match words:
        case ["restart", "main", name, "--force"]:
            patroni.restart(world, server := world.find(name))
            server.is_full = False  # If it has failed, the person looks for the cause at once.
        case ["failover", "main", "--candidate", name, "--force"]:
            patroni.failover(world, world.find(name))
        case ["edit-config", "main", *_, "pause=true"]:
            _set_pause(world, is_paused=True)
        case [("pause" | "resume") as verb, "main", *_]:
            if any(each.patroni for each in world.servers):
                _set_pause(world, is_paused=verb == "pause")
        case _:
            raise AssertionError(f"the model knows no such command: {words}")


def _set_pause(world, *, is_paused):
    if world.keys.pause is not None:  # patronictl refuses without the key `config`.
        world.keys.pause = is_paused
