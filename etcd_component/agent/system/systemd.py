"""Managing systemd units with systemctl and journalctl."""

from __future__ import annotations

import json
import re
import time
from dataclasses import dataclass
from pathlib import Path

from etcd_component.advice import codes
from etcd_component.agent.system import dependents
from etcd_component.agent.system.process import run
from etcd_component.agent.system.waits import attempts
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine import dependent_units, paths
from etcd_component.shared.machine.service import ALONE
from etcd_component.shared.values.parsing import as_number

_ROUTINE = re.compile(r"^(Starting|Started|Stopping|Stopped|Failed to start) |: Scheduled restart ")
"""Messages that systemd logs at each start and stop."""
_REQUESTED_STOP = re.compile(r"^Stopping .*?^Stopped .*?$", re.MULTILINE | re.DOTALL)
"""The journal lines of a requested stop, during which even a healthy etcd logs errors."""
_QUEUE_SECONDS = 30
_SOURCE = {"ts", "caller", "stacktrace"}
_PROPERTIES = (
    "ActiveState",
    "SubState",
    "NRestarts",
    "Job",
    "MainPID",
    "NeedDaemonReload",
    "DropInPaths",
    "ActiveEnterTimestamp",
    "UnitFileState",
    "FragmentPath",
    "Id",
)


@dataclass(frozen=True)
class UnitState:
    """The state of a unit."""

    active: str
    """active, activating, inactive, failed ...; empty if systemd does not answer."""
    sub: str
    restarts: int
    """The number of automatic restarts."""
    has_job: bool
    """Whether a job for the unit is queued or running."""
    main_pid: int
    needs_reload: bool
    drop_ins: tuple[str, ...]
    since: str
    enabled: bool
    file: str = ""
    """The path of the unit file that systemd has loaded."""
    name: str = ""
    """The unit's main name, which differs from the requested name if that is an alias."""
    enablement: str = ""
    """The unit's `UnitFileState`: enabled, disabled, masked, static, transient ..."""

    @property
    def is_active(self) -> bool:
        """Whether the unit is running and ready."""
        return self.active == "active"

    @property
    def is_starting(self) -> bool:
        """Whether the process is running but not ready yet."""
        return self.active == "activating" and self.sub.startswith("start")


def show(unit: str) -> UnitState:
    """Return the state of a unit; a missing unit is inactive."""
    done = run("systemctl", "show", *(f"-p{name}" for name in _PROPERTIES), unit)
    listed = dict(line.split("=", 1) for line in done.out.splitlines() if "=" in line)
    shown = {name: listed.get(name, "") for name in _PROPERTIES}
    return UnitState(
        shown["ActiveState"],
        shown["SubState"],
        as_number(shown["NRestarts"]),
        shown["Job"] not in {"", "0"},
        as_number(shown["MainPID"]),
        shown["NeedDaemonReload"] == "yes",
        tuple(shown["DropInPaths"].split()),
        shown["ActiveEnterTimestamp"],
        shown["UnitFileState"] == "enabled",
        shown["FragmentPath"],
        shown["Id"],
        shown["UnitFileState"],
    )


def command_of(pid: int) -> list[str]:
    """Return the command line of a process; empty if it has ended."""
    return [word for word in files.read_text(Path(f"/proc/{pid}/cmdline")).split("\0") if word]


def is_foreign(file: Path) -> bool:
    """Return whether a unit file belongs to another tool or person.

    An empty file counts as ours, since a full disk can leave our file empty.
    """
    return file.is_symlink() or (files.has_content(file) and not files.is_ours(file))


def is_active(unit: str) -> bool:
    """Return whether the unit is ready. Raises Refusal if systemd does not answer."""
    return show_or_refuse(unit).is_active


def show_or_refuse(unit: str) -> UnitState:
    """Return the state of a unit. Raises Refusal if systemd does not answer.

    Without an answer the unit may be running, so it must not be taken for stopped.
    """
    state = show(unit)
    if not state.active:
        refuse(
            codes.Coded(
                "unit-state-unknown",
                "systemd does not report whether {unit} runs; check `systemctl status {unit}` and"
                " run this again",
                unit=unit,
            )
        )
    return state


def systemctl(*arguments: str) -> bool:
    """Run systemctl with these arguments, and return whether it succeeded."""
    succeeded = run("systemctl", *arguments).ok
    if arguments[0] in {"enable", "disable"}:
        # systemd does not flush the links that decide what starts at the next boot, so flush them
        # here in case the power fails.
        files.synchronize(*paths.UNITS.glob("*.wants"), paths.UNITS)
    return succeeded


def require(*arguments: str) -> None:
    """Run systemctl with these arguments. Raises Refusal if it fails."""
    if not systemctl(*arguments):
        command = " ".join(("systemctl", *arguments))
        refuse(f"`{command}` failed. Run it to see why, fix that and run this again")


def stop(unit: str) -> None:
    """Stop a unit before its data is changed. Raises Refusal if it keeps running."""
    if not _stop(unit) and show_or_refuse(unit).main_pid:
        refuse(
            f"{unit} could not be stopped; check `systemctl status {unit}` and run this again. Its"
            " data was not changed"
        )


def stop_without_waiting(unit: str) -> bool:
    """Begin to stop a unit. Returns whether systemd has accepted that."""
    return _stop(unit, "--no-block")


def cancel_start(unit: str) -> None:
    """Cancel the start of a unit, also from its own `ExecStartPre`, which systemd then ends.

    Wait until the unit has left that phase. If `ExecStartPre` exited while the stop was only
    queued, a busy systemd would start the main process first.
    """
    stop_without_waiting(unit)
    for _ in attempts(_QUEUE_SECONDS):
        if show(unit).sub != "start-pre":
            return


def _stop(unit: str, *flags: str) -> bool:
    dependents.announce(unit, dependent_units.BINDS_TO)
    return systemctl("stop", *flags, ALONE, unit)


def kill(unit: str) -> None:
    """Stop a unit at once. Raises Refusal if it keeps running."""
    # Queue a stop job first. Otherwise systemd takes the kill for a crash, and its automatic
    # restart also restarts the dependents.
    stop_without_waiting(unit)
    systemctl("kill", "-s", "KILL", unit)
    stop(unit)


def turn_off(unit: str, *flags: str) -> None:
    """Disable a unit with these flags, and stop it. Raises Refusal."""
    require("disable", "-q", *flags, unit)
    stop(unit)


def load_new(file: Path) -> None:
    """Have systemd use a unit file that did not exist before. Raises Refusal.

    systemd loads an unknown unit at the first request, which usually saves the slow reload of all
    units.
    """
    state = show(file.name)
    if state.file != str(file) or state.needs_reload or state.active != "inactive":
        require("daemon-reload")


def remove_unit(file: Path) -> bool:
    """Stop a unit and delete its file, unless the file is foreign. Raises Refusal.

    Return whether the file was deleted. The caller must then reload systemd.
    """
    if not file.exists() or is_foreign(file):
        return False
    # A template unit runs as instances with names of their own, so stop them by a pattern.
    if file.name.endswith("@.service"):
        require("stop", f"{file.name[: -len('.service')]}*.service")
    else:
        require("disable", "-q", "--now", "--no-reload", file.name)
    files.remove(file)
    systemctl("reset-failed", file.name)
    return True


def enable(unit: str) -> None:
    """Enable a unit. Skipped if it is enabled, since systemd would reload all units.

    Raises Refusal.
    """
    if not show(unit).enabled:
        require("enable", "-q", unit)


def disable(unit: str) -> None:
    """Disable a unit, which may be missing. Raises Refusal if it stays enabled."""
    if show(unit).enabled:
        require("disable", "-q", unit)
    else:
        # Disable it anyway: a deleted or masked unit may still have a link that would start it once
        # it is back.
        systemctl("disable", "-q", unit)


def restart_without_waiting(unit: str) -> None:
    """Restart a unit without waiting until it is ready. Raises Refusal.

    `readiness.await_member` waits for a restarted member.
    """
    if show(unit).active in {"inactive", "failed"}:
        dependents.announce(unit, dependent_units.CONFLICTS)
    else:
        require("restart", "--no-block", ALONE, unit)
    # Always queue a start too, because it starts what the unit requires, such as its data's mount.
    # systemd merges it with a queued restart.
    require("start", "--no-block", unit)


def journal(unit: str, lines: int, *, this_boot: bool = False) -> str:
    """Return the last lines of a unit's journal, messages only."""
    boot = ["-b"] if this_boot else []
    return run("journalctl", "-u", unit, *boot, f"-n{lines}", "-o", "cat", "-a", "--no-pager").out


def recent_journal(unit: str, seconds: float, lines: int) -> list[tuple[float, str]]:
    """Return a unit's messages of the last seconds with their age, the newest first."""
    options = (f"--since=@{time.time() - seconds:.3f}", "-r", f"-n{lines}", "-o", "short-unix")
    text = run("journalctl", "-u", unit, *options, "-a", "--no-pager", seconds=5).out
    now, found = time.time(), re.findall(r"(?m)^(\d+\.\d+) .*?: (.*)$", text)
    # Skip entries dated in the future, which were written before the clock was set back. They would
    # otherwise keep counting as recent.
    return [(now - float(when), message) for when, message in found if float(when) <= now]


def events(unit: str) -> list[tuple[float, str]]:
    """Return systemd's own last messages about a unit in this boot, with monotonic times."""
    options = ("-b", "-n40", "-o", "short-monotonic", "--no-pager")
    text = run("journalctl", *options, "_PID=1", f"UNIT={unit}").out
    found = re.findall(r"(?m)^\[ *(\d+\.\d+)\] .*?\[1\]: (.*)$", text)
    return [(float(when), message) for when, message in found]


def journal_tail(unit: str) -> str:
    """Return the end of a unit's journal for errors: at most 8 lines of 300 characters.

    Everything before the last requested stop is omitted. Repeated messages appear only once, at
    their last position.
    """
    text = _REQUESTED_STOP.split(journal(unit, 100))[-1]
    lines = [_message(line) for line in text.splitlines()]
    messages = dict.fromkeys(line for line in reversed(lines) if line and not _ROUTINE.search(line))
    last = [f"  {message[:300]}" for message in list(messages)[:8]]
    return "\n".join([f"the end of `journalctl -u {unit}`:", *reversed(last)])


def _message(line: str) -> str:
    """Return a line of etcd's log without time and source; other lines are unchanged."""
    try:
        record = json.loads(line)
        level, message = record.pop("level"), record.pop("msg")
    except (ValueError, TypeError, AttributeError, KeyError):
        return line
    values = (f" {name}={value}" for name, value in record.items() if name not in _SOURCE)
    return " ".join(f"{level}: {message}{''.join(values)}".split())
