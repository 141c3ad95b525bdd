"""Finding other tools' systemd units that have the same names as ours, and preserving them.

Our unit file in /etc "hides" a unit of the same name elsewhere, such as that of a package. It also
replaces a mask, which is a link to /dev/null at the same path.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Command, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.decide.unit_names import LoadedUnit, NameUse, command_that_frees, conflict
from etcd_component.agent.member.units import boot_drop_in, unit_pin
from etcd_component.agent.system import systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import Paths

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from etcd_component.shared.machine.node_services import NodeService

PACKAGES_UNIT = "etcd.service"
"""The name under which distributions and playbooks run etcd."""
_NOWHERE = "/dev/null"
_KEEP = "to keep it, rename it, or "


def observe(name: str) -> LoadedUnit:
    """Return the state of the unit with this name. For an etcd unit, use `observe_etcd`."""
    return _observe(name, runs_etcd=False)


def observe_etcd(name: str) -> LoadedUnit:
    """Return the state of an etcd unit, whose `runs` is true only for another tool's etcd.

    The command line of the unit's process shows whether that etcd is ours.
    """
    return _observe(name, runs_etcd=True)


def _observe(name: str, *, runs_etcd: bool) -> LoadedUnit:
    # systemd shows a template unit only through an instance, so ask for an instance named `any`.
    asked = name.replace("@.", "@any.")
    state, own = systemd.show(asked), paths.UNITS / name
    # systemd does not know of a unit file that was written since its last reload, so look for the
    # file in /etc first.
    file = own if own.exists() else Path(state.file)
    is_foreign = files.has_content(file) and not files.is_ours(file)
    is_alias = state.name not in {"", asked}
    if runs_etcd:
        runs = bool(state.main_pid) and not _is_our_process(state.main_pid)
    else:
        runs = state.is_active and (is_foreign or state.enablement.startswith("masked"))
    return LoadedUnit(
        name,
        file=str(file) if is_foreign else "",
        alias_of=state.name if is_alias else "",
        enablement=state.enablement,
        runs=runs and not is_alias,
    )


def _is_our_process(pid: int) -> bool:
    words = systemd.command_of(pid)
    # Without a command line to judge, assume that the process is ours. It has just ended, or
    # systemd has not executed the program yet.
    if not words or words[0].startswith("(") or words[0].endswith("/systemd-executor"):
        return True
    configurations = (Paths(cluster).configuration for cluster in paths.clusters())
    ours = (f"{paths.SOFTWARE}/clusters/", str(paths.PROGRAM), *map(str, configurations))
    return any(path in word for word in words for path in ours)


def other_etcd() -> LoadedUnit | None:
    """Return the unit `etcd.service` if another tool runs it or has enabled it, or else None."""
    unit = observe_etcd(PACKAGES_UNIT)
    # With our drop-in, the unit starts either our member or nothing at all, so it counts only while
    # another etcd still runs in it.
    is_pinned = any(
        unit_pin.drop_in(Paths(each), PACKAGES_UNIT).exists() for each in paths.clusters()
    )
    return unit if unit.use is NameUse.TAKEN and (unit.runs or not is_pinned) else None


def package_conflict() -> MachineFinding | None:
    """Return a finding if installing the distribution's package would stop another etcd."""
    unit = other_etcd()
    if unit is None:
        return None
    disable = f"systemctl disable --now {PACKAGES_UNIT}"
    return MachineFinding(
        Coded(
            "package-stops-other-etcd",
            "{unit} belongs to another etcd, which installing the package would stop",
            unit=PACKAGES_UNIT,
        ),
        Remedy(
            "set {archive}; or, if it is no longer needed, run {off} here",
            archive=Edit("etcd_install", "archive"),
            off=Command(disable if unit.is_of_a_package else command_that_frees(unit)),
        ),
    )


def member_conflict(own: Paths, *, may_hide_dormant: bool) -> MachineFinding | None:
    """Return a finding if the unit of a new member would replace another unit, or else None."""
    unit = observe_etcd(own.unit)
    if (
        unit_pin.is_pinned(own)
        or unit.use is NameUse.NONE
        or (unit.use is NameUse.DORMANT and may_hide_dormant)
    ):
        return None
    rename = Text(
        "to keep it, give a new cluster another name ({etcd_cluster}) and other ports, or use"
        " another machine"
    )
    return conflict(unit, rename)


def service_conflicts(own: Paths, service: NodeService) -> Iterator[MachineFinding]:
    """Yield a finding for each unit name of an optional service that is already in use."""
    return conflicts(service.unit_names(own), _KEEP + service.without)


def fence_conflicts(own: Paths) -> Iterator[MachineFinding]:
    """Yield a finding if the name of the fence's unit is already in use."""
    return conflicts([own.fence_unit_file.name], _KEEP + Text("use another machine"))


def conflicts(names: Iterable[str], otherwise: str) -> Iterator[MachineFinding]:
    """Yield a finding for each of these unit names that is already in use.

    `otherwise` tells the user how to do without the name.
    """
    for unit in map(observe, names):
        if unit.use is not NameUse.NONE:
            yield conflict(unit, otherwise)


def require_none(findings: Iterable[MachineFinding | None]) -> None:
    """Raise Refusal for the first finding. A unit may have appeared since the preflight."""
    for found in filter(None, findings):
        refuse(found.problem + "; no changes were made. Fix: " + found.fix)


# ---- a member's unit in the place of another


def keep_mask(own: Paths) -> None:
    """Remember the mask that the member's unit is about to replace. Raises OSError."""
    if files.link_target(own.unit_file) == _NOWHERE:
        files.replace_link(_kept_mask(own), _NOWHERE)


def restore_mask(own: Paths) -> None:
    """Put back the mask that `keep_mask` saved, once the member's unit is deleted.

    Raises Refusal, OSError.
    """
    if not _kept_mask(own).is_symlink():
        return
    if not own.unit_file.exists():
        files.replace_link(own.unit_file, _NOWHERE)
        systemd.require("daemon-reload")
    files.remove(_kept_mask(own))


def _kept_mask(own: Paths) -> Path:
    return own.etc / "mask"


def hides_running_etcd(own: Paths) -> bool:
    """Return whether our unit file hides the unit of another etcd that is still running.

    Releases up to 0.3 could install the member's unit like that.
    """
    return (
        files.is_ours(own.unit_file) and not unit_pin.is_pinned(own) and observe_etcd(own.unit).runs
    )


def hides_enabled_unit(own: Paths) -> bool:
    """Return whether the unit that ours hides is enabled, according to its boot links.

    Return False for the former unit of an adopted member. That unit must not stay enabled, because
    without its data it would form a new cluster.
    """
    if unit_pin.is_pinned(own):
        return False
    targets = (link.resolve() for link in _boot_links(own))
    return any(target.is_file() and target != own.unit_file.resolve() for target in targets)


def hides_etcd_in_use(own: Paths) -> bool:
    """Return whether our unit file hides another etcd that runs, or is enabled and not masked."""
    was_masked = _kept_mask(own).is_symlink()
    is_stopped = files.is_ours(own.unit_file) and hides_enabled_unit(own) and not was_masked
    return is_stopped or hides_running_etcd(own)


def uncover_hidden_unit(own: Paths) -> None:
    """Delete the member's unit, but stop nothing and leave the hidden one enabled.

    `systemctl disable` would delete the links of both. Raises Refusal, OSError.
    """
    ours = own.unit_file.resolve()
    files.remove(*(link for link in _boot_links(own) if link.resolve() == ours))
    files.remove(own.unit_file)
    boot_drop_in.remove(own)
    systemd.require("daemon-reload")


def _boot_links(own: Paths) -> list[Path]:
    return [*paths.UNITS.glob(f"*.wants/{own.unit}")]
