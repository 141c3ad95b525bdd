"""Readers of a client's directory, configuration file and systemd unit on the client's machines."""

import re
from typing import Any, Final

from etcd_component.inventory.values import format_value, text
from etcd_component.inventory.values.files import node_path
from etcd_component.model.errors import InvalidValue

_UNFIT: Final = re.compile(
    r"/(bin|boot|dev|lib\w*|proc|run|sbin|sys|tmp|usr(?!/local)|var/(tmp|run|lock)"
    r"|etc/(ssh|systemd|sudoers\.d|pam\.d|profile\.d|cron\.\w+)|.*/\.ssh)(/.*)?"
)
"""System directories and directories that a reboot empties, with all paths below them."""
_SHARED: Final = re.compile(
    r"/[^/]*|/home/[^/]+|/usr/local(/(s?bin|etc|lib|share))?|/pg/(bin|cert|conf|data)"
    r"|/var/(lib(/postgresql|/pgsql)?|log|cache|spool|opt|local|mail|backups)"
    r"|/etc/(default|sysconfig|etcd|etcd-client|patroni|postgresql|(ssl|pki(/tls)?)(/certs|/private)?"
    r"|kubernetes(/manifests|/pki)?)"
)
"""Directories that other programs use, where a client's files could overwrite theirs."""


def directory(value: Any) -> str:
    """Read the directory that gets the files of one client."""
    fix = "use a directory of its own, such as /etc/etcd-client/pg-main"
    path = node_path(value, fix)
    if _UNFIT.fullmatch(path):
        raise InvalidValue(
            f"{format_value(path)} is a system directory, or is emptied at a reboot", fix
        )
    if _SHARED.fullmatch(path):
        raise InvalidValue(f"{format_value(path)} holds the files of other programs", fix)
    return path


def config(value: Any) -> str:
    """Read the path of Patroni's configuration file."""
    fix = "name the file that Patroni is started with, such as /etc/patroni/config.yml"
    path = node_path(value, fix)
    if _UNFIT.fullmatch(path):
        raise InvalidValue(f"{format_value(path)} is a system file, or is deleted at a reboot", fix)
    if text(value).endswith("/") or (_SHARED.fullmatch(path) and "." not in path):
        fix += "; if it is started with a directory, omit this field"
        raise InvalidValue(f"{format_value(path)} is a directory", fix)
    return path


def unit(value: Any) -> str:
    """Read the name of a systemd service, and complete it with `.service`."""
    name = text(value).removesuffix(".service")
    is_other = name.endswith((".target", ".socket", ".timer", ".mount", ".slice", ".scope", "@"))
    if is_other or not re.fullmatch(r"\w[\w:.@\\-]{0,246}", name, re.ASCII):
        fix = "write it as for systemctl, such as patroni or patroni@16-main.service"
        raise InvalidValue(f"{format_value(value)} is not the name of a service", fix)
    return f"{name}.service"
