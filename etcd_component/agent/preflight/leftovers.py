"""Existing users, groups and drop-ins that would change how etcd runs."""

from __future__ import annotations

import contextlib
import grp
import re
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Command, Remedy, by_hand
from etcd_component.agent.member.process import relay
from etcd_component.agent.member.units import boot_drop_in, unit_pin, user_namespaces
from etcd_component.agent.system import privileges
from etcd_component.shared.io import files
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.service import SERVICE_USER

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from etcd_component.agent.preflight.subject import Subject
    from etcd_component.shared.machine.paths import Paths

_ROOTS = (
    "/etc/systemd/system.control",
    "/run/systemd/system.control",
    "/etc/systemd/system",
    "/run/systemd/system",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
)
_DECISIVE = re.compile(
    "ExecStart|ExecStartPre|ExecCondition|User|Group|DynamicUser|Type|NotifyAccess|RootDirectory"
    "|RootImage|PrivateNetwork|RemainAfterExit|(Condition|Assert)[A-Za-z]+"
)
"""Settings that change what the unit starts, whether it starts, or as which user."""


def user(_subject: Subject) -> Iterator[MachineFinding]:
    """Check that neither the user etcd nor its group has the ID 0.

    Other problems with that user and group are fixed later, during the installation.
    """
    numbers = {"user": privileges.user(SERVICE_USER).uid}
    with contextlib.suppress(KeyError):
        numbers["group"] = grp.getgrnam(SERVICE_USER).gr_gid
    for what, number in numbers.items():
        if number == 0:
            # Advise editing the account files by hand: usermod refuses while root has processes,
            # and `userdel -r` may delete root's home.
            editor = "vipw" if what == "user" else "vigr"
            yield MachineFinding(
                f"the {what} {SERVICE_USER} has the ID 0, so etcd would run with root's privileges",
                by_hand(
                    Action.OTHER, f"remove or rename that {what} with `{editor}` and `{editor} -s`"
                ),
            )


def drop_ins(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that no foreign drop-in changes how the unit starts."""
    unit = subject.paths.unit
    for path, is_general in _drop_ins_of(unit):
        own = (module.drop_in(subject.paths) for module in (boot_drop_in, relay, user_namespaces))
        if path in {unit_pin.drop_in(subject.paths, unit), *own}:
            continue
        keys = setting_names(files.read_text(path))
        decisive = [key for key in keys if _DECISIVE.fullmatch(key)]
        if decisive and not subject.has_joined:
            yield MachineFinding(
                Coded(
                    "drop-in-changes-start",
                    "{path} would change how {unit} starts ({decisive})",
                    path=path,
                    unit=unit,
                    decisive=", ".join(decisive),
                ),
                _removal_remedy(path, unit, subject.options.name),
            )
        elif decisive or (keys and not is_general):
            yield Message(f"{path} changes {unit} ({', '.join(keys)})")


def foreign_drop_ins(paths: Paths, loaded: Iterable[str]) -> tuple[str, ...]:
    """Return the `loaded` drop-ins, except etcd-node's permanent ones and system defaults."""
    own = {
        *unit_pin.list_drop_ins(paths),
        boot_drop_in.drop_in(paths),
        user_namespaces.drop_in(paths),
    }
    return tuple(file for file in loaded if Path(file) not in own and not is_system_default(file))


def is_system_default(drop_in: str) -> bool:
    """Return whether the system ships this drop-in for all services, and it affects no start.

    Fedora ships such a drop-in, and LXC generates one. A drop-in below /etc never counts, because
    an administrator has written it.
    """
    path = Path(drop_in)
    is_general = path.parent.name == "service.d" and not drop_in.startswith("/etc/")
    return is_general and not any(map(_DECISIVE.fullmatch, setting_names(files.read_text(path))))


def _removal_remedy(drop_in: Path, unit: str, instance: str) -> Remedy:
    """Return how to remove a drop-in from one unit. Other units or a package may need the file."""
    if drop_in.parent.name == f"{unit}.d" and drop_in.parts[1] not in {"usr", "lib"}:
        return Remedy(
            "remove it ({remove})",
            remove=Command(f"rm {quote(str(drop_in))}; systemctl daemon-reload", instance),
        )
    own = f"/etc/systemd/system/{unit}.d"
    return Remedy(
        "switch it off for this unit alone ({mask})",
        mask=Command(
            f"mkdir -p {own}; ln -s /dev/null {own}/{quote(drop_in.name)}; systemctl daemon-reload",
            instance,
        ),
    )


def _drop_ins_of(unit: str) -> Iterable[tuple[Path, bool]]:
    """Return the drop-ins of a unit, and whether each applies to all services.

    Of several files with the same name, only the first counts.
    """
    by_name: dict[str, tuple[Path, bool]] = {}
    for name in [*names_of_directories(unit), "service"]:
        for root in _ROOTS:
            for path in sorted(Path(root, f"{name}.d").glob("*.conf")):
                by_name.setdefault(path.name, (path, name == "service"))
    return by_name.values()


def names_of_directories(unit: str) -> list[str]:
    """Return the unit names whose drop-ins apply to `unit`: for a-b.service, also a-.service."""
    parts = unit[: -len(".service")].split("-")
    begun = ["-".join(parts[:count]) + "-" for count in range(len(parts) - 1, 0, -1)]
    return [unit, *(f"{name}.service" for name in begun)]


def setting_names(text: str) -> list[str]:
    """Return the names of the settings in a drop-in, without duplicates."""
    keys = re.findall(r"^[ \t]*([A-Z][A-Za-z]*)[ \t]*=", text, re.MULTILINE)
    return list(dict.fromkeys(keys))
