"""Reads `etcd_monitor`, which declares the machine that collects a stack's metrics."""

import ipaddress
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from etcd_component import ssh
from etcd_component.inventory import values
from etcd_component.inventory.building import recorded_choices
from etcd_component.inventory.checks import pasted_values
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Declaration, readers, with_defaults
from etcd_component.inventory.schema.login_fields import LOGIN
from etcd_component.inventory.schema.parameters import ANSIBLE_ALIASES, IGNORED
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import Located, Reader, format_value, network, quantities
from etcd_component.model import Cluster, Instance, Monitor, Node
from etcd_component.model.errors import Diagnostics, InvalidValue, redact_key
from etcd_component.model.monitor import LISTEN_ADDRESS, PORT
from etcd_component.shared.machine.paths import overlap
from etcd_component.text.suggestions import hint

ALERTS_PORT: Final = Monitor.alerts_port
_MAX_DAYS: Final = 99_999
_NOT_IN_URL: Final = re.compile(r"[\s,]|%(?![0-9a-fA-F]{2})")
"""The characters that vmalert would misread in a URL.

vmalert splits a flag at commas, and replaces `%{NAME}` with an environment variable.
"""


def _retention(value: Any) -> str:
    text = str(value).strip()
    if isinstance(value, str) and re.fullmatch(r"[1-9]\d{0,4}[dwy]", text):
        return text
    days, rest = divmod(quantities.nanoseconds(text) or 0, quantities.DAY)
    if 0 < days <= _MAX_DAYS and not rest:
        return f"{days}d"
    raise InvalidValue(
        f"{format_value(value)} is not a retention period",
        'write days, weeks or years, such as "90d", "26w" or "2y"',
    )


def _listen(value: Any) -> tuple[str, int]:
    fix = 'write an IP address of that machine and a port, such as "127.0.0.1:8428"'
    text = re.sub(r"^localhost:", "127.0.0.1:", values.text(value))
    match = re.fullmatch(r"(\[[0-9a-fA-F:]+\]|[0-9.]+):(\d+)", text)
    if not match:
        raise InvalidValue(f"{format_value(value)} is not an IP address with a port", fix)
    try:
        address = ipaddress.ip_address(match[1].strip("[]"))
    except ValueError:
        raise InvalidValue(f"{format_value(match[1])} is not an IP address", fix) from None
    return str(address), values.integer(1, network.MAX_PORT)(match[2])


def _alertmanagers(value: Any) -> tuple[str, ...]:
    fix = "write a list, such as [http://10.10.10.30:9093]"
    if network.may_hold_login(value):
        raise InvalidValue(
            "a URL has an @; a login in a URL would be visible to every user of the monitor",
            "use an Alertmanager that needs no password from there, or a proxy in front of it",
        )
    return values.require_fit_on_command_line(
        "-notifier.url", map(_url, values.items(value, fix)), "use fewer"
    )


def _url(value: Any) -> str:
    url = values.text(value)
    parts = network.url_parts(url)
    if parts.scheme not in {"http", "https"} or not parts.hostname or _NOT_IN_URL.search(url):
        raise InvalidValue(
            f"{format_value(url)} is not the URL of an Alertmanager", "write http://HOST:9093"
        )
    # Accept the URL of the Alertmanager's web page or of its API. Strip the page's fragment and the
    # API's path, because vmalert appends that path itself.
    return re.sub(r"(/api/v[12]/alerts)?/?(#/.*)?$", "", url).rstrip("/")


DECLARATIONS: Final = with_defaults(
    Monitor,
    Declaration(
        "host",
        types.ADDRESS,
        "The monitor's machine. Required.",
        example="10.10.10.20",
        in_model="address",
    ),
    Declaration(
        "listen",
        types.string(_listen, "an IP address of that machine, and a port"),
        "Address of the dashboards. On a loopback address there is neither TLS nor a"
        " password: anyone who can log in to the machine can read them. Any other address has both;"
        " the CA and the password are outputs.",
        default=f"{LISTEN_ADDRESS}:{PORT}",
        example="10.10.10.20:8428",
    ),
    Declaration(
        "retention",
        types.string(_retention, "days, weeks or years: `90d`, `26w`, `2y`"),
        "How long metrics are kept. A shorter time deletes older ones.",
        example="26w",
    ),
    Declaration(
        "data",
        types.DATA_DIRECTORY,
        "Data directory, used by the monitor alone. To change it, remove the monitor first.",
        example="/srv/etcd-monitor",
        in_model="data_dir",
    ),
    Declaration(
        "alertmanager",
        types.list_of(_alertmanagers, "a list of URLs"),
        "Alertmanagers that receive the alerts. Without one, only the dashboards show them.",
        example=["http://10.10.10.30:9093"],
        in_model="alertmanagers",
    ),
    Declaration(
        "rm_data", types.BOOLEAN, "Delete the metrics when the monitor is removed.", example=True
    ),
    Declaration(
        "lost",
        types.BOOLEAN,
        "The machine will never come back. Nothing connects to it again. After an update, delete"
        " `etcd_monitor` or set another host.",
        example=True,
    ),
    *LOGIN,
)
"""Every field of `etcd_monitor`. After a change run `make docs`."""

FIELDS: Final[Mapping[str, Reader]] = readers(DECLARATIONS)
"""All fields of `etcd_monitor`, with the reader of each value."""


@dataclass(frozen=True, slots=True)
class MonitorBuilder:
    """A monitor that is being built, with its location in the configuration."""

    location: str
    monitor: Monitor

    def check(self, clusters: Iterable[Cluster], diagnostics: Diagnostics) -> None:
        """Check ports and directory against those of the members on the same machine."""
        if self.monitor.port == ALERTS_PORT:
            diagnostics.error(
                f"{self.location}.listen",
                f"vmalert uses port {ALERTS_PORT}",
                "choose another port, such as 8428",
            )
        for cluster in clusters:
            for instance in cluster.instances:
                if not instance.lost and instance.node.shares_machine_with(self.monitor.node):
                    self._check_neighbour(instance, diagnostics)

    def _check_neighbour(self, instance: Instance, diagnostics: Diagnostics) -> None:
        port = self.monitor.port
        for conflict in sorted({port, ALERTS_PORT} & {*instance.ports.values()}):
            diagnostics.error(
                f"{self.location}.listen" if conflict == port else self.location,
                f"{instance.name} uses port {conflict} on the same machine",
                "choose another port" if conflict == port else "use another machine",
            )
        own, other = self.monitor.data_dir, instance.data_dir
        if overlap(own, other):
            diagnostics.error(
                f"{self.location}.data",
                f"{own} overlaps with {other}, the data directory of {instance.name} on the same"
                " machine",
                "choose a directory outside of it",
            )
        diagnostics.warn(
            f"the monitor shares a machine with {instance.name}: it slows down etcd's disk, and"
            " reports nothing when that machine fails"
        )


def build_monitor(
    located: Located,
    context: BuildContext,
    diagnostics: Diagnostics,
    log_in: Callable[..., ssh.Login] | None = None,
) -> MonitorBuilder | None:
    """Build the monitor with its SSH login. Return None if there is an error.

    `log_in`, if given, replaces the usual lookup of the login.
    """
    errors_before = len(diagnostics.errors)
    fields = _read_fields(located, diagnostics)
    if "host" not in located.value:
        diagnostics.error(
            located.location,
            "host is missing",
            "set it to the machine's address, such as host: 10.10.10.20",
        )
    if len(diagnostics.errors) > errors_before or not context.is_valid:
        return None
    address = fields.pop("address")
    log_in = log_in or partial(context.login, address, None)
    try:
        login = log_in(**context.pop_login_options(network.ssh_host(located.value["host"]), fields))
    except ssh.LoginError as error:
        for finding in error.findings:
            diagnostics.error(located.location, *finding)
        return None
    if "listen" in fields:
        fields["listen_address"], fields["port"] = fields.pop("listen")
    monitor = Monitor(Node(address, login), runbook_url=context.runbook_url, **fields)
    monitor = recorded_choices.keep_of_monitor(context.previous.monitor, monitor, located.value)
    pasted_values.check_monitor(located.location, monitor, context, diagnostics)
    return MonitorBuilder(located.location, monitor)


def _read_fields(located: Located, diagnostics: Diagnostics) -> dict[str, Any]:
    """Return the valid fields of `etcd_monitor` by the model's names, and report the others."""
    fields: dict[str, Any] = {}
    seen: dict[str, Located] = {}
    for key, value in located.value.items():
        name = ANSIBLE_ALIASES.get(str(key), str(key))
        location = f"{located.location}.{redact_key(key, value, FIELDS)}"
        if name in IGNORED:
            diagnostics.warn(f"{location} is ignored: {IGNORED[name]}")
        elif name not in FIELDS:
            fix = hint(name, FIELDS, f"the fields are {', '.join(FIELDS)}")
            diagnostics.error(location, "unknown field", fix)
        elif seen.setdefault(name, Located(value, location)).value != value:
            # The variable is set under both of its Ansible names, to different values, so report
            # the conflict.
            problem = f"{seen[name].location} has another value"
            diagnostics.error(location, problem, "keep only one of them")
        else:
            with diagnostics.at(location):
                fields[name] = FIELDS[name](values.require_plain(value))
    return {row.field: fields[row.name] for row in DECLARATIONS if row.name in fields}
