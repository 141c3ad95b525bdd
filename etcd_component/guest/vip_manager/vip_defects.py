"""Settings with which vip-manager cannot start, or watches the wrong key."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterator
from pathlib import Path

from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.vip_manager.vip_settings import ADDRESS, TRIGGER
from etcd_component.shared.values import pasted_text


def describe(found: ProgramConfiguration, trigger_key: str) -> str:
    """Describe all defects with their fixes; empty if there are none.

    `trigger_key` is the client's key.
    """
    if found.is_patroni:
        return ""
    defects = [*_find_missing(found), *_find_invalid(found), *_find_other_key(found, trigger_key)]
    return found.with_slips("; ".join(defects))


def _find_missing(found: ProgramConfiguration) -> Iterator[str]:
    installation = found.installation
    if missing := ", ".join(f"`{key}`" for key in ADDRESS if key not in found.values):
        yield (
            f"{installation.title} cannot start without the settings of its virtual IP."
            f" Fix: add {missing} to {installation.config or 'its command'}"
        )


def _find_invalid(found: ProgramConfiguration) -> Iterator[str]:
    rules = {
        "ip": (_is_address, "the virtual IP, without a netmask"),
        "netmask": (_is_prefix_length, "a number of bits, such as 24"),
        "interface": (_is_interface, "the name of a network interface, such as eth0"),
    }
    for key, (is_valid, expected) in rules.items():
        if slip := pasted_text.find_in_value(str(found.values.get(key))):
            yield f"{found.locate(key)} has {slip.what}. Fix: {slip.correction}"
        elif key in found.values and not is_valid(str(found.values[key])):
            state = "an empty" if found.values[key] == "" else "an invalid"
            yield (
                f"{found.installation.title} cannot start with {state} `{key}`."
                f" Fix: set {found.locate(key)} to {expected}"
            )


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def _is_prefix_length(text: str) -> bool:
    """Return whether the text is an integer or empty.

    The range is not checked, because vip-manager replaces a length that is out of range with a
    default.
    """
    return bool(re.fullmatch(r"([+-]?\d+(\.0)?)?", text))


def _is_interface(text: str) -> bool:
    """Return whether the text has the form of an interface name.

    The interface need not exist, because it may be created later, or in another namespace.
    """
    return bool(re.fullmatch(r"[^\s/{}\[\]]+", text))


def _find_other_key(found: ProgramConfiguration, trigger_key: str) -> Iterator[str]:
    """Report a variable or flag that overrides the key which an update writes into the file."""
    source = found.source_of(TRIGGER)
    if source and Path(source) not in found.texts and found.keys != trigger_key:
        yield (
            f"{found.installation.title} watches {found.keys or 'an empty key'} instead of"
            f" {trigger_key}. Fix: set {found.locate(TRIGGER)} to {trigger_key}"
        )
