"""How vip-manager reads its file, variables and flags, and how an update edits that file.

vip-manager ignores the case of keys. Releases before 5.0 also read deprecated names, and exit at
startup if a deprecated name and its new name disagree.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from etcd_component.guest.files import yaml_edit, yaml_load
from etcd_component.guest.programs.installations import Installation
from etcd_component.shared.io.output import Refusal

TYPE, TRIGGER, ENDPOINTS = "dcs-type", "trigger-key", "dcs-endpoints"
IN_PATRONI = {
    ENDPOINTS: "hosts",
    "etcd-user": "username",
    "etcd-password": "password",
    "etcd-ca-file": "cacert",
    "etcd-cert-file": "cert",
    "etcd-key-file": "key",
}
"""Patroni's names for the same settings."""
DELIVERED = (TYPE, TRIGGER, *IN_PATRONI)
_FORMER = {
    "key": TRIGGER,
    "type": TYPE,
    "endpoint_type": TYPE,
    "endpoint": ENDPOINTS,
    "endpoints": ENDPOINTS,
    "etcd_user": "etcd-user",
    "etcd_password": "etcd-password",
    "mask": "netmask",
    "iface": "interface",
}
ADDRESS = ("ip", "netmask", "interface")
"""The settings of the virtual IP, which vip-manager needs besides the delivered settings."""


class _Setting(NamedTuple):
    source: str
    """The file, variable or flag."""
    name: str
    """The name as it is written in the source."""
    key: str
    value: Any
    is_former: bool = False


def key_of(name: object) -> str:
    """Return the current name of a key, which may be given by a deprecated name."""
    return _FORMER.get(str(name).lower(), str(name).lower())


def find_spelling(text: str, key: str) -> str:
    """Return the name under which a valid configuration text has `key`.

    That may be a deprecated name. If the text has the key never or several times, `key` is
    returned.
    """
    names = [str(each.name) for each in _parse_file(text, "") if each.key == key]
    return names[0] if len(names) == 1 else key


def layers(installation: Installation, texts: Mapping[Path, str]) -> dict[str, dict[str, Any]]:
    """Return the settings of each source, under their present names. Raises Refusal."""
    settings = [*_settings(installation, texts)]
    ignored = [
        # If a deprecated name and its new name conflict, ignore one of them. Normally ignore the
        # deprecated one, because a running process uses the new name. For the DCS, key and
        # endpoints of a stopped vip-manager, ignore the new name instead: release 0.7 of this
        # project added it without checking the deprecated one, so only the deprecated one shows the
        # program's cluster.
        former if installation.process or new.key not in {TYPE, TRIGGER, ENDPOINTS} else new
        for former, new in _conflicts(settings)
    ]
    found: dict[str, dict[str, Any]] = {}
    for each in settings:
        if each not in ignored:
            found.setdefault(each.source, {})[each.key] = each.value
    return found


def conflict(installation: Installation, texts: Mapping[Path, str]) -> str:
    """Describe the names that vip-manager rejects together, with the fix; empty if none."""
    pairs = _conflicts([*_settings(installation, texts)])
    names = ", ".join(f"`{former.name}` beside `{new.name}`" for former, new in pairs)
    return names and (
        f"vip-manager before 5.0 does not start with {names}. Fix: keep the right value only under"
        f" the second name, in {installation.config or 'its unit'}"
    )


def _conflicts(settings: list[_Setting]) -> list[tuple[_Setting, _Setting]]:
    """Return the pairs of a deprecated and a new setting that keep vip-manager from starting.

    vip-manager does not compare a variable that has the new name, and crashes on two lists even if
    they are equal.
    """
    return [
        (former, new)
        for former in settings
        if former.is_former
        for new in settings
        if new.key == former.key and not (new.is_former or new.source.startswith("VIP_"))
        if new.value != former.value or isinstance(new.value, list)
    ]


def _settings(installation: Installation, texts: Mapping[Path, str]) -> Iterator[_Setting]:
    """Yield all settings, lowest precedence first.

    A flag with an empty value is included, but a variable with an empty value is not.
    """
    for path, text in texts.items():
        if path.suffix not in {".yml", ".yaml", ".json"}:
            raise Refusal(
                f"vip-manager does not read {path} as YAML, because of its suffix. Fix: pass a YAML"
                " file whose name ends with .yml to `--config`"
            )
        yield from _parse_file(text, path)
    for variable, value in installation.environment.items():
        name = variable.removeprefix("VIP_").lower()
        key = key_of(name).replace("_", "-")
        if value and variable == f"VIP_{name.upper()}":
            yield _Setting(variable, variable, key, value, key != name.replace("_", "-"))
    for key, value in installation.flags.items():
        yield _Setting(f"--{key}", f"--{key}", key, value)


def _parse_file(text: str, path: object) -> list[_Setting]:
    values, seen = yaml_load.load(text, path, may_be_empty=True), set()
    for name, first, _ in yaml_edit.entries(text):
        if name in seen:
            raise Refusal(
                f"{path} repeats a key in line {first}, so vip-manager does not start with it."
                " Fix: delete one of the two"
            )
        seen.add(name)
    return [
        _Setting(str(path), name, key_of(name), value, str(name).lower() in _FORMER)
        # If a key has two spellings, vip-manager uses the one with capitals, so sort that one last.
        for name, value in sorted(values.items(), key=lambda item: not str(item[0]).islower())
        if value is not None
    ]


def set_values(text: str, wanted: Mapping[str, Any], path: object) -> str:
    """Return the text with the delivered settings, each under one name. Raises Refusal."""
    present = [each for each in _parse_file(text, path) if each.key in DELIVERED]
    is_right = all(each.value == wanted.get(each.key) for each in present)
    is_whole = {each.key for each in present if not each.is_former} == {*wanted}
    if is_right and is_whole and not _conflicts(present):
        return text
    names = [each for each in yaml_load.load(text, path, may_be_empty=True) if each not in wanted]
    others = (name for name in names if key_of(name) in DELIVERED)
    return yaml_edit.set_values(text, (), {**wanted, **dict.fromkeys(others)}, path)
