"""Shell commands for a database server that work wherever its Patroni keeps its files.

Patroni's configuration is one file on Debian and with Autobase, a link with Pigsty, and a directory
elsewhere. Other files nearby may be unused, so a check starts from the path in Patroni's unit, and
never from a fixed file name.
"""

from __future__ import annotations

import shlex
from typing import NamedTuple

from etcd_component.advice.text import Text

DIRECTORY = "/etc/patroni/etcd"
"""The directory in which the manual puts Patroni's files for etcd, such as its certificate."""

FIND_CONFIGURATION = (
    "export PATRONICTL_CONFIG_FILE="
    r"$(systemctl show -p ExecStart patroni | grep -oP '\S+(?= ; ignore)')"
)
PREPARE = f"On a database server, begin as root with `{FIND_CONFIGURATION}`"
IF_CUT_OFF = (
    "If Patroni is cut off, restart it once it has its new files, on the last primary first"
)
IF_SILENT = (
    "if Patroni runs and stays silent, take the steps in"
    " `etcd-cluster help under-patroni/silent-members`"
)
RESUME_BY_STATUS = Text("{etcd-cluster:status} says when to resume")
"""The advice on a pause in which a leader may have become stale. Only the status can tell."""
WITH_CONFIGURATION = "give patronictl `-c` with the configuration in `systemctl cat patroni`"
"""The replacement for `PREPARE` in a message with a single command."""
EACH_GROUP = "in each scope and Citus group"
"""Words for a patronictl command that must be repeated for each group.

A pause or a change of the dynamic configuration affects only one group, by default that of the
server.
"""

TRY_LOGIN = "timeout 30 runuser -u postgres patronictl list"
"""A command that fails for a wrong password, or for a key file that only root can read.

A reload of Patroni would report neither fault.
"""
BEFORE_RESTART = (
    "With its unit's FILE, `timeout 30 runuser -u postgres -- patronictl -c FILE list` must first"
    " print its table"
)
"""The check before a restart, because Patroni exits if it starts with a wrong file.

`PatroniCommands` has the same check for a known path.
"""
SHOW_ADDRESS = "ip -o address show to VIRTUAL_IP"
AFTER_LEADER = (
    f"only once `patronictl list` shows the Leader; then `{SHOW_ADDRESS}` must print a line on the"
    " primary alone"
)
"""When to restart vip-manager, which misses a leader key that is created while it starts."""
ASK_STATUS = Text("{etcd-cluster:status} must find no problem on the servers of Patroni's client")
"""The advice that replaces all commands which read or try a client's files.

It is for a client with `hosts`, because the status inspects those machines itself.
"""
LOG = (
    "`journalctl -u patroni -n 50`, and any patroni.log in its `log.dir`, such as /pg/log/patroni"
    " or /var/log/patroni"
)
INSTALL = (
    "copy them there on each database server, for the owner postgres, and put their `etcd3` into"
    " Patroni's configuration unless a link does that (other paths of certificates need a restart"
    " of Patroni in a pause)"
)
"""The advice after a command with `--at` has written a client's files.

New certificate paths need a restart, because Patroni keeps the old paths over a reload.
"""

# The start of a command that reads a value from Patroni's configuration. Like Patroni, it reads the
# files of a directory in byte order, and lets the last value of a key win. It cannot parse an
# `etcd3` section in YAML's flow style or with an alias, so it then prints no value instead of a
# wrong one.
_AWK = (
    "find -L ${PATRONICTL_CONFIG_FILE:?} -maxdepth 1 -name '*.y*ml' | LC_ALL=C sort"
    r""" | xargs awk '{gsub(/#.*|[\r"\47]/,""); sub(/ +:/,":")}"""
    ' /^[a-z]/{s=$1} /etcd3: *[{*]/{v=s=""}'
)
SHOW_HOSTS = _AWK + ' $1~/:$/{h=s $1~/^etcd3:hosts?:/; if(h)v=""} h&&s{v=v $0} END{print v}\''


class PatroniCommands(NamedTuple):
    """The commands for one Patroni whose server has been inspected."""

    config: str
    unit: str
    user: str
    variables: tuple[str, ...] = ()
    """The assignments that patronictl needs beside the configuration. They must not be secret."""

    @property
    def trial(self) -> str:
        """The `patronictl list` that succeeds only if Patroni's files work for Patroni's user."""
        return f"timeout 30 runuser -u {shlex.quote(self.user)} -- {self.patronictl} list"

    @property
    def restart_in_pause(self) -> str:
        """The steps that restart Patroni while PostgreSQL keeps running."""
        restart = f"run `systemctl restart {self.unit}` there" if self.unit else "restart it"
        return (
            f"pause it with `{self.patronictl} pause --wait`, {restart}, and once `list` shows"
            f" every member and the Leader, run `{self.patronictl} resume` until it prints Success"
        )

    @property
    def checked_restart(self) -> str:
        """`restart_in_pause` after `trial`, because Patroni exits at a start with a wrong file."""
        return f"only if `{self.trial}` prints its table there, {self.restart_in_pause}"

    @property
    def patronictl(self) -> str:
        """The beginning of each patronictl command."""
        environment = ["env", *self.variables] if self.variables else []
        option = ["-c", self.config] if self.config else []
        return shlex.join([*environment, "patronictl", *option])


def advise_activation(action: str) -> str:
    """Return the step that tries Patroni's files, and only then reloads or restarts it."""
    return (
        f"only when `{TRY_LOGIN}` prints its table on each server, run"
        f" `systemctl {action} patroni` there"
    )


def value_command(key: str) -> str:
    """Return the command that prints a value of `etcd3`, which must be one word."""
    return f'{_AWK} s $1=="etcd3:{key}:"{{v=$2}} END{{print v}}\''


def certificate_command(field: str) -> str:
    """Return the command that prints the `issuer` or `serial` of Patroni's certificate."""
    return f"{value_command('cert')} | xargs openssl x509 -noout -{field} -in"


def trusted_cas_command() -> str:
    """Return the command that prints the CAs that Patroni trusts."""
    return f"{value_command('cacert')} | xargs openssl storeutl -noout -text | grep Subject:"
