"""The login variables of a host as Ansible applies them.

Most have two names. Ansible inherits each name separately, and then prefers `ansible_ssh_*`,
wherever that is set. This program inherits both as one variable. To notice where the results
differ, the preferred name is inherited a second time, as a "shadow" variable.
"""

from collections.abc import Mapping
from typing import Any, Final

from etcd_component.debug_log.errors import expecting
from etcd_component.inventory.schema.parameters import ANSIBLE_ALIASES
from etcd_component.inventory.values import Located, require_plain
from etcd_component.model.errors import InvalidValue

SHADOWS: Final = {f"{name} (preferred)": name for name in ANSIBLE_ALIASES.values()}
"""The parameter of each shadow variable."""
_MACHINE: Final = ("ansible_host", "ansible_port")


class LatePort(Located):
    """The port of `HOST:PORT` on a line that is not the host's first. Ansible ignores it."""

    __slots__ = ()


def shadow_of(key: str) -> str | None:
    """Return the shadow variable that a key sets, if it is the name that Ansible prefers."""
    shadow = f"{ANSIBLE_ALIASES.get(key, key)} (preferred)"
    return shadow if key.startswith("ansible_ssh_") and shadow in SHADOWS else None


def without_shadows(vars_: Mapping[str, Located]) -> dict[str, Located]:
    """Return the variables that the inventory really has."""
    return {name: located for name, located in vars_.items() if name not in SHADOWS}


def needs_ansible(value: Any) -> bool:
    """Return whether this program cannot evaluate a value, such as Jinja or `!vault`."""
    with expecting(InvalidValue):
        require_plain(value)
        return False
    return value is not None


def may_differ(name: str, preferred: Any, other: Any) -> bool:
    """Return whether the two names of a variable may have different values, without an error.

    A preferred value that needs Ansible is checked later, against the stack's settings. If only the
    other value needs Ansible, it may refer to the preferred one. That is not assumed of a host or a
    port, because a member could then be reached on another machine than before.
    """
    return needs_ansible(preferred) or (needs_ansible(other) and name not in _MACHINE)
