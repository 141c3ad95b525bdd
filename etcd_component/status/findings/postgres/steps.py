"""The steps that advice takes on a database server. Nothing here decides whether one is safe."""

import shlex
from collections.abc import Iterable

from etcd_component.advice.database_servers import FIND_CONFIGURATION, LOG, PatroniCommands
from etcd_component.advice.remedy import Action, Command, Manual, Remedy, Step
from etcd_component.advice.text import join
from etcd_component.shared.protocol.delivery import ClientProgram
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres.servers import ScopeServers

LIST_TIMELINES = (
    "on each server whose timeline is unknown, run `ls DATA_DIR/pg_wal/*.history`: the highest"
    " number is its timeline, and without such a file it is 1"
)


def take(steps: Iterable[Step | None]) -> Remedy:
    """Return a remedy of the steps that exist."""
    words = (
        Remedy("on {at}, run {step}", at=each.server, step=each)
        if isinstance(each, Command)
        else Remedy("{step}", step=each)
        for each in steps
        if each
    )
    return Remedy("{steps}", steps=join("; ", words))


def wait(seconds: int) -> Manual:
    """Return the step for a situation that should end by itself."""
    return Manual(Action.WAIT, f"ask again after {seconds} s; if nothing has changed, read {LOG}")


def find_out_why(server: DatabaseServer) -> Manual:
    """Return the step for a PostgreSQL that its Patroni cannot start or query."""
    fails = "answer Patroni" if server.live_key and server.live_key.is_running else "start"
    words = f"find out why PostgreSQL does not {fails} on {server.label}; read {LOG}"
    return Manual(Action.LOOK, words, server=server.address)


def if_start_fails(starts: Iterable[Command | None]) -> list[Manual]:
    """Return what follows starts in a pause, where Patroni reports a failed one as `stopped`."""
    return [
        Manual(Action.LOOK, f"if the start on {each.server} fails, read {LOG}", server=each.server)
        for each in starts
        if each
    ]


def boot(server: DatabaseServer) -> Manual | None:
    """Return the step that starts a listed machine; None unless it is silent."""
    if server.answers is not False:
        return None
    words = f"start the database server {server.address}"
    return Manual(Action.START_MACHINE, words, server=server.address)


def make_inspectable(server: DatabaseServer) -> Manual | None:
    """Return the step for a listed machine that answers, and shows no Patroni of the scope."""
    if not server.answers or server.program:
        return None
    words = (
        f"let the status inspect this scope's Patroni on {server.address}, or remove that machine"
        " from `hosts` if it never had the scope's data"
    )
    return Manual(Action.LOOK, words, server=server.address)


def start_patroni(server: DatabaseServer) -> Command | None:
    """Return the command that starts Patroni; None unless its unit is stopped."""
    if not (server.program and server.is_stopped and server.program.unit):
        return None
    return Command(shlex.join(["systemctl", "start", server.program.unit]), server=server.address)


def bring_back(absent: Iterable[DatabaseServer]) -> list[Step]:
    """Return the steps that make absent servers take part, as far as there are definite ones."""
    return [step for each in absent if (step := boot(each) or start_patroni(each))]


def pause(servers: ScopeServers, server: DatabaseServer) -> Command | None:
    """Return the command that pauses a scope. `patronictl pause` would need a running member."""
    if servers.scope.is_paused is None:
        return None  # There is no configuration to edit.
    return _patronictl(servers, server, "edit-config", "--force", "--quiet", "-s", "pause=true")


def resume(servers: ScopeServers, server: DatabaseServer) -> Command | None:
    """Return the command that ends a pause; None if only the members' keys show the pause."""
    return _patronictl(servers, server, "resume", "--wait") if servers.scope.is_paused else None


def restart(servers: ScopeServers, server: DatabaseServer) -> Command | None:
    """Return the command that starts PostgreSQL in a pause, in the role that it had last."""
    return _patronictl(servers, server, "restart", server.name, "--force")


def start_as_standby(servers: ScopeServers, server: DatabaseServer) -> Command | None:
    """Return a command that starts PostgreSQL in a pause, and cannot make it a primary.

    A former primary gets `standby.signal` first, as Patroni itself gives it outside a pause.
    """
    command = restart(servers, server)
    if server.is_standby:
        return command
    if not (command and server.program and server.program.obeys_standby_signal):
        return None
    mark = _run_as_owner(server.program, "touch", "standby.signal")
    return Command(f"{mark} && {command.line}", server=server.address)


def stop_postgresql(server: DatabaseServer) -> Command | None:
    """Return the command for a fast shutdown of a PostgreSQL, which needs no Patroni."""
    if not (server.program and server.program.data_directory):
        return None
    line = _run_as_owner(server.program, "pkill -INT -F", "postmaster.pid")
    return Command(line, server=server.address)


def failover(servers: ScopeServers, server: DatabaseServer) -> Command | None:
    """Return the command that promotes a running standby; None if Patroni would refuse it."""
    if not (server.place and server.live_key) or server.live_key.is_barred:
        return None
    return _patronictl(servers, server, "failover", "--candidate", server.name, "--force")


def _run_as_owner(program: ClientProgram, command: str, file: str) -> str:
    """Return a line that runs a command on a file of the data directory, as its owner."""
    directory = shlex.quote(program.data_directory)
    return f'runuser -u "$(stat -Lc %U {directory})" -- {command} {directory}/{file}'


def _patronictl(
    servers: ScopeServers, server: DatabaseServer, verb: str, *arguments: str
) -> Command | None:
    """Return a patronictl command for a server; None if its address is unknown."""
    prefix, program = servers.scope.prefix, server.program or ClientProgram()
    parent = servers.view.needed_prefix(servers.scope)
    last = prefix.split("/")[-2]
    # The keys show a Citus group only beside those of group 0, which a restore may lack.
    is_group = last.isdigit() and prefix.endswith(f"/{program.scope}/{last}/")
    group = ["--group", last] if is_group or parent != prefix else []
    scope = program.scope or parent.split("/")[-2]
    # patronictl would take such a name for an option, and restart all members.
    is_option = server.name.startswith("-") or scope.startswith("-")
    if not server.address or is_option or not scope.isprintable():
        return None
    commands = PatroniCommands(program.config, program.unit, "root", program.variables)
    line = f"{commands.patronictl} {shlex.join([verb, scope, *arguments, *group])}"
    line = line if program.config else f"{FIND_CONFIGURATION}; {line}"
    return Command(line, server=server.address)
