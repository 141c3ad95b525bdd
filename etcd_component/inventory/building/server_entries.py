"""Parses a client's `hosts`, which lists the servers that run the client and receive its files.

An entry is an address, a range or an inventory group, and may have an SSH login of its own.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from etcd_component import ssh
from etcd_component.advice.text import Text, parameter
from etcd_component.inventory import values
from etcd_component.inventory.building import login_variables
from etcd_component.inventory.reading import host_ranges
from etcd_component.inventory.reading.group_graph import WITH_PORT
from etcd_component.inventory.reading.groups import Group
from etcd_component.inventory.reading.other_hosts import OtherHosts
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.schema import parameters
from etcd_component.inventory.schema.entries import read_fields
from etcd_component.inventory.schema.login_fields import LOGIN
from etcd_component.inventory.values import Located, format_value, network
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.text.suggestions import closest, extend_fix, hint

MAX_SERVERS: Final = 1000
"""The limit on the servers of one client."""


@dataclass(frozen=True, slots=True)
class ServerEntry:
    """A server before its login is looked up."""

    location: str
    host: str
    """The host as written. It is not lower-cased, because an SSH alias may have capitals."""
    options: Mapping[str, Any] = field(repr=False)
    """The arguments for `LoginSettings.login`, which looks up the server's SSH login."""
    has_own_login: bool = False
    """Whether the entry in `hosts` has SSH settings of its own, such as `ansible_user`."""

    @property
    def address(self) -> str:
        """The host in canonical form."""
        return self.host.lower()


def read(
    hosts: Located, group: Group, settings: ssh.LoginSettings, diagnostics: Diagnostics
) -> list[ServerEntry]:
    """Return the valid `hosts` entries of a client of the cluster `group`; report the others."""
    others = group.others
    assert others
    listed: list[ServerEntry] = []
    grouped: dict[str, ServerEntry] = {}
    unknown: list[Located] = []
    errors = len(diagnostics.errors)
    # With the members' address for SSH, an unlisted server's files would go to another machine.
    inherited = {name: each for name, each in group.vars.items() if name != "ansible_host"}

    def entry(location: str, key: Any, own: Mapping[str, Any]) -> ServerEntry:
        host = network.server(key)
        vars_ = others.vars_of(str(key)) if others.has_host(str(key)) else inherited
        vars_ = {name: each for name, each in vars_.items() if name not in own}
        vars_ = login_variables.drop_unreadable(vars_, settings, diagnostics)
        return ServerEntry(location, host, _login_options(vars_, own, diagnostics), bool(own))

    for item in _items(hosts):
        with diagnostics.at(item.location):
            key, own = _key_and_login(item, diagnostics)
            if others.is_group(key):
                for host, location in others.hosts_of(key).items():
                    with diagnostics.at(location):
                        grouped[host.lower()] = entry(location, host, own)
            else:
                _refuse_pattern(key, others)
                if isinstance(hosts.value, str):
                    _refuse_unknown_group(key, others)
                elif not (_is_machine(key, others) or "ansible_host" in own):
                    unknown.append(Located(key, item.location))
                _check_count(host_ranges.count(key))
                listed += [entry(item.location, each, own) for each in host_ranges.expand(key)]
        if len(listed) > MAX_SERVERS:
            break
    _warn_of_unknown_groups(unknown, others, diagnostics, is_beside_group=bool(grouped))
    # Add each host of the groups once. A host that is also listed by itself keeps that entry, which
    # may have another login.
    named = {each.address for each in listed}
    listed += [each for each in grouped.values() if each.address not in named]
    with diagnostics.at(hosts.location):
        if not listed and len(diagnostics.errors) == errors:
            raise InvalidValue("its group has no hosts", "add the servers to it, or name another")
        _check_count(len(listed))
        return listed
    return []


def _check_count(count: int) -> None:
    if count > MAX_SERVERS:
        problem = f"it has more than {MAX_SERVERS} servers"
        raise InvalidValue(problem, "list only those that run this client")


def _items(hosts: Located) -> Iterator[Located]:
    if not isinstance(hosts.value, Mapping):
        for number, item in enumerate(values.as_list(hosts.value), 1):
            index = f"[{number}]" if values.is_list(hosts.value) else ""
            yield Located(item, hosts.location + index)
    elif "address" in hosts.value:
        yield hosts
    else:
        for key, body in hosts.value.items():
            yield Located({key: body}, f"{hosts.location}.{key}")


def _key_and_login(item: Located, diagnostics: Diagnostics) -> tuple[str, dict[str, Any]]:
    """Return an item's host or group, and the item's SSH settings keyed by parameter name."""
    key, body = values.require_plain(item.value), dict[Any, Any]()
    if isinstance(key, Mapping):
        key, body = _split(key)
    key, written = values.text(key), dict[Any, Any]()
    for name, value in body.items():
        if name in parameters.IGNORED:
            _warn_if_ignored(name, value, diagnostics)
        elif written.setdefault(parameters.ANSIBLE_ALIASES.get(name, name), value) != value:
            raise InvalidValue(f"{name} is also set by its other name", "keep only one of them")
    if match := WITH_PORT.fullmatch(key):
        key = match[1]
        written.setdefault("ansible_port", match[2])
    return key, read_fields(Located(written, item.location), LOGIN, diagnostics)


def _split(item: Mapping[Any, Any]) -> tuple[Any, dict[Any, Any]]:
    if "address" in item:
        body = dict(item)
        return values.require_plain(body.pop("address")), body
    if len(item) == 1:
        ((key, login),) = item.items()
        # Pulumi passes a missing value as an empty string, so treat that like None.
        if login in (None, "") or isinstance(login, Mapping):
            return key, dict(login or {})
    raise InvalidValue(
        "it is neither an address nor a host with a login",
        "write 10.10.20.10, or `10.10.20.10: {ansible_user: admin}`",
    )


def _refuse_unknown_group(name: str, others: OtherHosts) -> None:
    """Refuse a misspelt group, which would otherwise look like a server that is down."""
    if not _is_machine(name, others):
        fix = f"name a group; for a machine of this name, write a list: [{name}]"
        raise InvalidValue(
            f"there is no group {format_value(name)}", hint(name, others.groups, fix)
        )


def _refuse_pattern(name: str, others: OtherHosts) -> None:
    """Refuse an Ansible pattern such as `master:replica`.

    It would otherwise be reported as an invalid IPv6 address.
    """
    first, *rest = name.split(":")
    if rest and all(others.is_group(each.lstrip("!&")) for each in (first, *rest)):
        fix = "write a list of groups and machines, such as [master, replica]"
        raise InvalidValue(f"{format_value(name)} is a pattern, which only Ansible reads", fix)


def _warn_of_unknown_groups(
    names: list[Located], others: OtherHosts, diagnostics: Diagnostics, *, is_beside_group: bool
) -> None:
    """Warn of list items that may be misspelt groups.

    They are not errors, because a short name may be an alias in `~/.ssh/config`.
    """
    for name in names:
        group = closest(name.value, others.groups)
        if group or is_beside_group:
            fix = f"did you mean the group {group}?" if group else "correct the group's name"
            fix = extend_fix(fix, ". If it is a machine, list it in any group")
            diagnostics.warn(
                f"{name.location}: there is no group {format_value(name.value)}, so it is taken"
                " for a machine; " + fix
            )


def _is_machine(name: str, others: OtherHosts) -> bool:
    return others.has_host(name) or bool({*".:["} & {*name})


def _login_options(vars_: Vars, own: Mapping[str, Any], diagnostics: Diagnostics) -> dict[str, Any]:
    for name, located in vars_.items():
        _warn_if_ignored(name, located.value, diagnostics)
    options = {}
    for row in LOGIN:
        if row.name in own:
            options[row.field] = own[row.name]
        elif row.name in vars_:
            with diagnostics.at(vars_[row.name].location):
                options[row.field] = parameters.read(row, vars_[row.name].value)
    return options


def _warn_if_ignored(name: str, value: Any, diagnostics: Diagnostics) -> None:
    if reason := parameters.why_ignored(name, value):
        diagnostics.warn(Text("{name} is ignored: {reason}", name=parameter(name), reason=reason))
