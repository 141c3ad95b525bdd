"""The route from here to a login's machine. For OpenSSH, the user's configuration decides it."""

from dataclasses import replace

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.login import OWN_PORT, OWN_USER, Login
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.settings import config
from etcd_component.ssh.settings.config import DEFAULT_PORT, DEFAULT_USER, HostConfig


def is_proxied(login: Login) -> bool:
    """Return whether a login goes through a bastion or a proxy.

    The machine's address may then be unreachable from here, or belong to another machine.
    """
    return bool(first_proxy(login))


def first_proxy(login: Login) -> str:
    """Return the name of the first bastion, or else the ProxyCommand; empty if there is neither."""
    if login.bastion:
        return login.bastion.host
    if not login.uses_openssh:
        return ""
    own = host_config(login)
    return own.jumps[0].host if own.jumps else own.proxy_command or ""


def hops(login: Login) -> list[Login]:
    """Return the stack's bastion, or else the hops of the local user's ProxyJump."""
    if login.bastion:
        return [login.bastion]
    return [
        Login(jump.host, jump.port or OWN_PORT, jump.user or OWN_USER, transport=login.transport)
        for jump in host_config(login).jumps
    ]


def effective_login(login: Login) -> Login:
    """Return the login with the user and port that `ssh` will use. Only for messages."""
    if not login.uses_openssh or (login.user and login.port):
        return login
    own = host_config(login)
    return replace(login, user=own.user or DEFAULT_USER, port=own.port)


def host_config(login: Login) -> HostConfig:
    """Return the local SSH configuration for a login; its declared values if that is invalid."""
    try:
        return config.own_config(login)
    # Do not report the invalid configuration here: `ssh` does when a command connects.
    except LoginError:
        log_ignored()
        return HostConfig(login.host, login.host, login.port or DEFAULT_PORT, login.user)
