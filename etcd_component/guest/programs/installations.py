"""Discovery of the Patroni or vip-manager installations on a server, running or stopped.

For a client of any other kind, only the systemd unit that the client names is looked up.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from etcd_component.guest.files import safe_files
from etcd_component.guest.system import accounts, processes, systemd
from etcd_component.guest.system.accounts import UnixAccount
from etcd_component.guest.system.processes import Process
from etcd_component.guest.system.systemd import Unit
from etcd_component.shared.protocol.delivery import DeliveryRequest

PATRONI, VIP_MANAGER = "patroni", "vip-manager"
ETC = Path("/etc")
LINK = "zz-etcd.yml"
"""The name of the link that an update adds to Patroni's configuration directory.

It leads to the file with the etcd settings. Patroni reads the files in the order of their names,
and later ones win, so this name sorts last.
"""


class Installation(NamedTuple):
    """How a program runs, or would be started."""

    kind: str
    account: UnixAccount
    unit: Unit | None = None
    process: Process | None = None
    config: Path | None = None
    """The configuration file or directory that the program is started with."""
    is_user_assumed: bool = False
    """Whether `account` is only the default, because no process or unit names Patroni's user."""

    @property
    def environment(self) -> dict[str, str]:
        """The environment of the process, or else of the unit's next start."""
        start = self.process or self.unit
        return start.environment if start else {}

    @property
    def flags(self) -> dict[str, str]:
        """Its long options by name."""
        start = self.process or self.unit
        return _flags(start.argv) if start else {}

    @property
    def directory(self) -> Path:
        """Its working directory."""
        start = self.process or self.unit
        return Path("/", start.directory if start else "")

    @property
    def unit_name(self) -> str:
        """The name of the unit; empty if systemd does not run the program."""
        return self.unit.name if self.unit else ""

    @property
    def title(self) -> str:
        """Its name in a message."""
        return self.unit_name or ("Patroni" if self.kind == PATRONI else self.kind)


def usual_owner(request: DeliveryRequest) -> str:
    """Return the client's `owner`, or else the default user for its kind."""
    return request.owner or ("postgres" if request.kind == PATRONI else "root")


def _usual_account(request: DeliveryRequest) -> UnixAccount:
    return accounts.find(usual_owner(request)) or accounts.own()


def find(request: DeliveryRequest) -> list[Installation]:
    """Return all installations of the client's kind, whatever their scope. Raises Refusal."""
    named = [request.unit] if request.unit else []
    if request.kind not in {PATRONI, VIP_MANAGER}:
        units = systemd.units(named) if named else []
        return [_installation(request, unit, processes.find(unit.pid)) for unit in units]
    running = processes.find_running(request.kind)
    named += [f"{request.kind}.service", f"*{request.kind}*.service", *_debian_units(request)]
    units = systemd.units([*named, *(process.unit for process in running if process.unit)])
    found = [*_find_running(request, running, units)]
    for stopped in _find_stopped(
        request, [unit for unit in units if not _has_process(unit, running)]
    ):
        if not any(_covers(each, stopped) for each in found):
            found.append(stopped)
    return found + _find_without_unit(request, found) or _find_unconfigured(request, units)


def _find_unconfigured(request: DeliveryRequest, units: Sequence[Unit]) -> list[Installation]:
    """Return a vip-manager that has a unit but no configuration.

    It counts only if no other vip-manager exists, because the unit is otherwise a leftover.
    """
    if request.kind != VIP_MANAGER or processes.find_running(VIP_MANAGER, in_container=True):
        return []
    idle = [unit for unit in units if unit.argv and Path(unit.argv[0]).name == VIP_MANAGER]
    idle.sort(key=lambda unit: (unit.name != request.unit, "@" in unit.name))
    return [_installation(request, unit, None) for unit in idle[:1]]


def _debian_units(request: DeliveryRequest) -> list[str]:
    """Return the names of Debian's template units, such as `patroni@15-main`.

    They are derived from the configuration files, because systemd does not list such a unit while
    it is stopped.
    """
    names = sorted(file.stem for file in (ETC / PATRONI).glob("*.yml"))
    return [
        f"{request.kind}@{name}.service" for name in names if re.fullmatch(r"[\d.]+-[\w.-]+", name)
    ]


def _has_process(unit: Unit, running: Sequence[Process]) -> bool:
    return any(process.unit == unit.name for process in running)


def _find_running(
    request: DeliveryRequest, running: Sequence[Process], units: Sequence[Unit]
) -> Iterator[Installation]:
    owner = accounts.find(usual_owner(request))
    users = {owner.uid if owner else None, 0 if request.kind == VIP_MANAGER else None}
    for process in running:
        unit = next((each for each in units if each.name == process.unit), None)
        if unit and not (unit.pid == process.pid or _is_of_kind(request, unit)):
            unit = None  # The unit belongs to a parent, such as cron or supervisord.
        # Require a unit or the expected user. Any user can give a process this name, even a setuid
        # one, and would then receive the client's files.
        if unit or process.account.uid in users:
            yield _installation(request, unit, process)


def _is_of_kind(request: DeliveryRequest, unit: Unit) -> bool:
    return unit.name == request.unit or request.kind in unit.name


def _find_stopped(request: DeliveryRequest, units: Sequence[Unit]) -> Iterator[Installation]:
    variable = re.compile(r"PATRONI_(SCOPE|CONFIGURATION)|VIP_(TRIGGER_)?KEY")
    for unit in units:
        found = _installation(request, unit, None)
        awaits_ours = found.config == ETC / VIP_MANAGER / f"{VIP_MANAGER}.yml"
        has_files = awaits_ours or (found.config is not None and found.config.exists())
        has_key = found.flags.get("trigger-key") or any(map(variable.fullmatch, unit.environment))
        # Skip an active unit. It has no process of this program, so it runs something else, or a
        # container.
        if not unit.pid and (has_files or has_key):
            yield found


def _find_without_unit(
    request: DeliveryRequest, found: Sequence[Installation]
) -> list[Installation]:
    """Return a stopped Patroni that has no unit, and is known only from its files."""
    is_linked = any((ETC / PATRONI / name).is_symlink() for name in (LINK, "etcd.yml"))
    if request.config and Path(request.config).exists():
        config = Path(request.config)
    elif request.kind == PATRONI and is_linked and not found:
        config = ETC / PATRONI
    else:
        return []
    stopped = Installation(PATRONI, _usual_account(request), config=config, is_user_assumed=True)
    if any(_covers(each, stopped) for each in found):
        return []
    # A Patroni in a container may be reading these files under other paths, so they do not prove
    # that there is a stopped Patroni.
    return [] if processes.find_running(PATRONI, in_container=True) else [stopped]


def _covers(one: Installation, other: Installation) -> bool:
    if not (one.config and other.config):
        return False
    return safe_files.is_same(one.config, other.config.parent) or any(
        safe_files.is_same(path, other.config) for path in (one.config, *one.config.glob("*.y*ml"))
    )


def _installation(
    request: DeliveryRequest, unit: Unit | None, process: Process | None
) -> Installation:
    start = process or unit
    assert start
    account = start.account if isinstance(start, Process) else accounts.find(start.user)
    words = processes.arguments(request.kind, start.argv)
    if request.kind == PATRONI:
        path = next((word for word in words if not word.startswith("-")), "")
    else:
        path = _flags(words).get("config") or start.environment.get("VIP_CONFIG", "")
    config = Path("/", start.directory, path) if path else None
    if request.kind == PATRONI and not process and account and not account.uid:
        # The unit starts as root, but PostgreSQL cannot run as root, so the unit's command must
        # change the user, as `su` does. Assume the client's `owner`, or else postgres.
        account = _usual_account(request)
        return Installation(PATRONI, account, unit, config=config, is_user_assumed=True)
    return Installation(request.kind, account or accounts.own(), unit, process, config)


def _flags(argv: Sequence[str]) -> dict[str, str]:
    return dict(re.findall(r"\0--([\w-]+)(?:=|\0(?!--))([^\0]*)", "\0" + "\0".join(argv)))
