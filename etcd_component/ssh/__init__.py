"""SSH access to machines: logins, private keys, host keys and bastions.

The inventory and the stack's settings override OpenSSH's configuration, known_hosts, agent and
default keys.
"""

import importlib
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from etcd_component.model.login import Login
    from etcd_component.ssh.credentials.identities import agent_answers
    from etcd_component.ssh.errors import LoginError
    from etcd_component.ssh.settings.config import DEFAULT_PORT, DEFAULT_USER, Bastion
    from etcd_component.ssh.settings.login_settings import LoginSettings

__all__ = [
    "DEFAULT_PORT",
    "DEFAULT_USER",
    "Bastion",
    "Login",
    "LoginError",
    "LoginSettings",
    "agent_answers",
]

_MODULES: Final = {
    **dict.fromkeys(("DEFAULT_PORT", "DEFAULT_USER", "Bastion"), "ssh.settings.config"),
    "Login": "model.login",
    "LoginError": "ssh.errors",
    "LoginSettings": "ssh.settings.login_settings",
    "agent_answers": "ssh.credentials.identities",
}

if not TYPE_CHECKING:  # mypy would otherwise accept any name.

    def __getattr__(name: str) -> Any:
        """Import a name on first use, so that reading the state does not load the SSH client."""
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(importlib.import_module(f"etcd_component.{_MODULES[name]}"), name)
