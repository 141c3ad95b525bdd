"""The parts of an OpenSSH login that can be left to each user's SSH configuration."""

from dataclasses import replace
from pathlib import Path

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.login import OWN_PORT, OWN_USER, Login
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.settings import config, route
from etcd_component.ssh.workstation import paths


def omit_configured(login: Login) -> Login:
    """Return the login without the user, port and bastion that `ssh` would choose anyway.

    If the user root is omitted, the login gets sudo, because a colleague's configuration may name
    another user. A key file in the project or in the home directory gets a portable path.
    """
    try:
        own = config.own_config(replace(login, user=OWN_USER, port=OWN_PORT))
        bastion = login.bastion and replace(omit_configured(login.bastion), sudo=False)
        if login.bastion and _is_only_jump(login.bastion, own):
            bastion = None
    except LoginError:
        log_ignored()
        return login
    is_own_user = login.user == (own.user or config.DEFAULT_USER)
    key = Path(login.key_file)
    return replace(
        login,
        key_file=paths.to_stack_setting(key) if key.is_absolute() else login.key_file,
        user=OWN_USER if is_own_user else login.user,
        sudo=login.sudo or (is_own_user and login.user == config.DEFAULT_USER),
        port=OWN_PORT if login.port == own.port else login.port,
        bastion=bastion,
    )


def resolve(login: Login) -> tuple[str, int, str]:
    """Return the host, port and user after the local SSH configuration is applied.

    If that configuration is invalid, the login's own values are used.
    """
    own = route.host_config(login)
    return own.host, own.port, own.user or config.DEFAULT_USER


def _is_only_jump(bastion: Login, own: config.HostConfig) -> bool:
    jumps = [Login(each.host, each.port or OWN_PORT, each.user or OWN_USER) for each in own.jumps]
    return [*map(resolve, jumps)] == [resolve(bastion)]
