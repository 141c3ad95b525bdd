"""Finding other tools' units that systemd stops or starts with a unit: its dependents.

Each result also says how to remove the dependency. Only units that systemd has loaded are found,
which includes all that run or are enabled.
"""

from __future__ import annotations

import re
import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.system import process
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, warn
from etcd_component.shared.machine.dependent_units import (
    BINDS_TO,
    CONFLICTS,
    REQUISITE,
    STOP_PROPAGATED,
    UPHOLDS,
    Dependent,
    select_running,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

_STOPPED = {
    "BoundBy": BINDS_TO,
    "RequisiteOf": REQUISITE,
    "RequiredBy": "Requires",
    "ConsistsOf": "PartOf",
    "PropagatesStopTo": STOP_PROPAGATED,
}
"""The systemd properties that list the units which stop with a unit.

Each maps to the setting that causes the dependency in those other units.
"""
_SETTINGS = {**_STOPPED, "ConflictedBy": CONFLICTS, "Conflicts": CONFLICTS, "UpheldBy": UPHOLDS}
_PROPERTIES = ("Names", "ActiveState", "FragmentPath", "DropInPaths", *_SETTINGS)
_DIRECTORIES = ("/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system")
_PACKAGED = re.compile(r"^(/usr)?/lib/systemd/")

_Shown = dict[str, list[str]]


def find(unit: str) -> tuple[Dependent, ...]:
    """Return the dependents of a unit, under any of its names. The unit need not exist."""
    own, found = _show(unit), []
    for listing, setting in _SETTINGS.items():
        # Ignore shutdown.target, with which every service conflicts.
        for name in sorted({*own[listing]} - {"shutdown.target"}):
            other = _show(name)
            if any(files.is_ours(Path(file)) for file in other["FragmentPath"]):
                continue
            affected = _stopped_with(name, {*own["Names"]})
            if affected or setting == UPHOLDS:
                edits = [*_edits(other, setting, own), *_edits(own, listing, other)]
                edit = "; ".join(edits) or f"delete that dependency (`systemctl cat {name}`)"
                runs = any(affected.values())
                found.append(Dependent(name, setting, unit, tuple(affected), runs, edit))
    return tuple(found)


def announce(unit: str, setting: str) -> None:
    """Warn of the running units that a stop or start of `unit` is about to stop.

    Only dependencies of the kind `setting`, such as BindsTo, are considered.
    """
    for each in select_running(find(unit), setting):
        units = " ".join(each.affected)
        start = f"; then run `systemctl start {units}`"
        warn(f"this stops {units}, because {each.cause}. Fix: " + each.fix + start, is_urgent=True)


def require_none(unit: str, denial: str, *settings: str) -> None:
    """Raise Refusal if a running unit depends on `unit` through one of these settings."""
    if found := select_running(find(unit), *settings):
        refuse(f"{denial}: {'. '.join(map(str, found))}. Then run this again")


def _stopped_with(unit: str, seen: set[str]) -> dict[str, bool]:
    """Return the unit and all units that stop with it, except targets, and whether each runs."""
    seen.add(unit)
    shown = _show(unit)
    runs = shown["ActiveState"] in (["active"], ["activating"], ["reloading"])
    found = {} if unit.endswith(".target") else {unit: runs}
    for name in sorted(name for listing in _STOPPED for name in shown[listing]):
        if name not in seen:
            found.update(_stopped_with(name, seen))
    return found


def _edits(unit: _Shown, setting: str, other: _Shown) -> Iterator[str]:
    """Yield an edit for each file or link in which `unit` names `other` in this setting."""
    for file in (*unit["FragmentPath"], *unit["DropInPaths"]):
        text = files.read_text(Path(file)).replace("\\\n", " ")
        listed = " ".join(re.findall(rf"(?m)^\s*{setting}\s*=(.*)$", text)).split()
        if names := " and ".join(name for name in other["Names"] if name in listed):
            # Advise editing a copy in /etc, because an upgrade of the package would undo an edit of
            # the package's own file.
            own = _PACKAGED.sub("/etc/systemd/", file)
            copy = f"copy {file} to {own} and " if own != file else ""
            source = ", and in what writes that file" if file.startswith("/run/") else ""
            yield f"{copy}delete {names} from {setting}= in {own}{source}"
    for directory in _DIRECTORIES:
        for name in unit["Names"]:
            links = (Path(directory, f"{name}.{setting.lower()}", each) for each in other["Names"])
            yield from (f"delete the link {link}" for link in links if link.is_symlink())


def _show(unit: str) -> _Shown:
    listed = dict(line.split("=", 1) for line in ask_systemd(unit).splitlines() if "=" in line)
    # systemctl quotes the entries of lists, but not single values. So do not split FragmentPath,
    # which may contain blanks.
    file = listed.pop("FragmentPath", "")
    shown = {name: shlex.split(listed.get(name, "")) for name in _PROPERTIES}
    return {**shown, "FragmentPath": [file] if file else []}


def ask_systemd(unit: str) -> str:
    """Return a unit's properties as systemctl prints them. It omits those that it does not know."""
    return process.run("systemctl", "show", f"-p{','.join(_PROPERTIES)}", "--", unit).out
