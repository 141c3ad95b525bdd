"""SSH access to machines: logins, private keys, host keys and bastions.

The inventory and the stack's settings override OpenSSH's configuration, known_hosts, agent and
default keys.
"""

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
