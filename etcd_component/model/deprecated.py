"""Compatibility with programs and inventories of earlier releases: maps old names to current ones.

docs/reference/upgrading.md has the list, and tests/integration/test_deprecated.py compares it with
0.1.
"""

import functools
import hashlib
import shlex
import warnings
from collections.abc import Callable, Mapping
from typing import Any, Final, TypeVar, cast

from etcd_component.advice.text import Text

RELEASE: Final = "0.1"
SHAPE: Final = "outputs_of"
"""The name of a cluster component's output that marks a stack upgraded from release 0.1.

While it is set, the stack's outputs keep the shape of that release.
"""
PARAMETERS: Final = {
    "etcd_reseat": "etcd_rejoin",
    "etcd_undeclared_access": "etcd_unmanaged_access",
}
NAMES: Final = {
    "GIVEN": "etcd_component.model.EXTERNAL",
    "Mistake": "etcd_component.model.ConfigurationError",
    "workstation": "etcd_component.toolchain.workstation",
}
"""The current paths of what programs of earlier releases import from `etcd_component.model`."""
KINDS: Final = {"plain": "generic"}
_AUTHORITIES: Final = {"given": "external"}
_VALUES: Final = {"ca_trusted": _AUTHORITIES, "ca_signing": _AUTHORITIES, "kind": KINDS}
"""The renamed values, by the name of their field."""
_STATUS_KEYS: Final = {
    "serving": "has_quorum",
    "voters_well": "healthy_voters",
    "may_be_lost": "fault_tolerance",
    "looked_at": "inspected",
    "well": "healthy",
    "certificate_ends": "certificate_expires",
    "what": "message",
    "lines": "diff",
}
_STATUS_VALUES: Final = {
    "rejoin": "reseat",
    "manual": "person",
    "healthy": "well",
    "unmanaged": "undeclared",
    "certificate-expiring": "certificate-ends",
    "via-node": "detour",
    "not-joined": "seat",
    "not-inspected": "not-looked-at",
}
"""The values of `remedy`, `health` and `key` in release 0.1, by their current values."""

_Class = TypeVar("_Class", bound=type)
_Function = TypeVar("_Function", bound=Callable[..., None])
_Warn = Callable[[str], None]


def message(former: str, current: str) -> str:
    """Return the warning that `former` is deprecated in favour of `current`."""
    return f"{former} is deprecated; use {current}"


def warn(former: str, current: str, frames: int = 1) -> None:
    """Issue a DeprecationWarning for the program's line, which is `frames` above the caller."""
    warnings.warn(message(former, current), DeprecationWarning, stacklevel=frames + 2)


# ---- inventories


def translate_variable(name: str, value: Any, report: _Warn) -> tuple[str, Any]:
    """Return the current name and value of an inventory variable."""
    if name in PARAMETERS:
        report(message(name, PARAMETERS[name]))
        return PARAMETERS[name], value

    def renamed(former: str, current: str) -> None:
        report(message(f"`{former}` in {name}", f"`{current}`"))

    if name == "etcd_clients" and isinstance(value, Mapping):
        return name, {
            client: {key: _translate_value(key, each, renamed) for key, each in body.items()}
            if isinstance(body, Mapping)
            else body
            for client, body in value.items()
        }
    is_ours = name.startswith("etcd_ca_")
    return name, _translate_value(name.removeprefix("etcd_"), value, renamed) if is_ours else value


def _translate_value(field: str, value: Any, report: Callable[[str, str], None]) -> Any:
    if field in _VALUES and isinstance(value, list | tuple):
        return type(value)(_translate_value(field, each, report) for each in value)
    if isinstance(value, str) and (current := _VALUES.get(field, {}).get(value)):
        report(value, current)
        return current
    return value


# ---- classes


def attribute(former: str, current: str) -> Any:
    """Return a property that warns of the name `former`, and reads the attribute `current`."""

    def read(self: object) -> Any:
        warn(f"{type(self).__name__}.{former}", current)
        return getattr(self, current)

    return property(read)


def fields(**renamed: str) -> Callable[[_Class], _Class]:
    """Return a decorator that lets a dataclass accept deprecated field names and values.

    `renamed` maps each deprecated field to the current one.
    """

    def decorate(cls: Any) -> Any:
        initialize, with_values = cls.__init__, _VALUES.keys() & cls.__dataclass_fields__.keys()

        @functools.wraps(initialize)
        def accepting(self: object, *arguments: Any, **named: Any) -> None:
            for former in renamed.keys() & named.keys():
                warn(f"{cls.__name__}.{former}", renamed[former])
                named[renamed[former]] = named.pop(former)
            initialize(self, *arguments, **named)
            for field in with_values:
                value = _translate_value(
                    field, getattr(self, field), functools.partial(warn, frames=2)
                )
                object.__setattr__(self, field, value)

        cls.__init__ = accepting
        for former, current in renamed.items():
            setattr(cls, former, attribute(former, current))
        return cls

    return decorate


def order(fields_: str, *, bool_at: int, or_none: bool = False) -> Callable[[_Class], _Class]:
    """Return a decorator that lets a dataclass take positional arguments in an older order.

    The older order differs from the current one from the index `bool_at` on. `fields_` are the
    older names from that index on, separated by spaces. A call uses the older order if it has a
    bool at that index (with `or_none`, also None), because the current field there has another
    type.
    """

    def decorate(cls: Any) -> Any:
        initialize = cls.__init__

        @functools.wraps(initialize)
        def accepting(self: object, *arguments: Any, **named: Any) -> None:
            rest = arguments[bool_at:]
            if rest and (isinstance(rest[0], bool) or (or_none and rest[0] is None)):
                by_name = dict(zip(fields_.split()[: len(rest)], rest, strict=True))
                initialize(self, *arguments[:bool_at], **by_name, **named)
            else:
                initialize(self, *arguments, **named)

        cls.__init__ = accepting
        return cls

    return decorate


def cluster_call(report: _Warn) -> Callable[[_Function], _Function]:
    """Return a decorator that lets a constructor be called as `EtcdCluster(model, opts)`."""

    def arguments(self: Any, model: Any, opts: Any = None) -> tuple[Any, ...]:
        report(message("EtcdCluster(model)", "EtcdCluster(model.name, model)"))
        self._is_former_call = True
        return model.name, model, opts

    return _also_called_with_model(arguments)


def monitor_call(report: _Warn, args: Callable[..., Any]) -> Callable[[_Function], _Function]:
    """Return a decorator that allows the call `Monitor(model, [(model, cluster), ...], opts)`."""

    def arguments(_self: Any, model: Any, clusters: Any, opts: Any = None) -> tuple[Any, ...]:
        current = 'Monitor("monitor", MonitorArgs(settings, clusters))'
        report(message("Monitor(settings, clusters)", current))
        return "monitor", args(model, [cluster for _, cluster in clusters]), opts

    return _also_called_with_model(arguments)


def _also_called_with_model(translate: Callable[..., Any]) -> Callable[[_Function], _Function]:
    def decorate(initialize: _Function) -> _Function:
        @functools.wraps(initialize)
        def accepting(self: object, *arguments: Any, **named: Any) -> None:
            first = arguments[0] if arguments else named.get("model")
            if hasattr(first, "__dataclass_fields__"):
                initialize(self, *translate(self, *arguments, **named))
            else:
                initialize(self, *arguments, **named)

        return cast("_Function", accepting)

    return decorate


# ---- outputs


def outputs(current: Mapping[str, Any], rules: Mapping[str, str]) -> dict[str, Any]:
    """Return a cluster's outputs with the keys and values of release 0.1 added.

    `rules` has the text of each file of monitoring rules.
    """

    def monitoring(values: Mapping[str, Any]) -> dict[str, Any]:
        texts = {f"{name}_rules": text for name, text in rules.items()}
        return {**values, "cluster": values["name"], **texts}

    def clients(bundles: Mapping[str, Any]) -> dict[str, Any]:
        former = {now: then for then, now in KINDS.items()}
        kinds = {name: former.get(each["kind"], each["kind"]) for name, each in bundles.items()}
        return {name: {**each, "kind": kinds[name]} for name, each in bundles.items()}

    return {
        **current,
        "monitoring": current["monitoring"].apply(monitoring),
        "clients": current["clients"].apply(clients),
        "etcdctl_env": etcdctl_env(current),
    }


def etcdctl_env(current: Mapping[str, Any], *, warns: bool = False) -> Any:
    """Return a secret Output of shell text that writes etcdctl's files and sets its variables."""
    if warns:
        warn("EtcdCluster.etcdctl_env", "`etcd-cluster etcdctl`", frames=2)
    names = ("root_password", "client_urls", "ca_cert", "client_cert", "client_key")
    # The model must not import Pulumi, so take the class `Output` from a value.
    output = type(current["root_password"])
    known = output.all(*(current[name] for name in names))
    return output.secret(known.apply(lambda values: _shell(*values)))


def _shell(password: str, client_urls: str, ca: str, certificate: str, key: str) -> str:
    directory = f"etcdctl-{hashlib.sha256(ca.encode()).hexdigest()[:8]}"
    files = {"CACERT": "ca.crt", "CERT": "client.crt", "KEY": "client.key"}
    lines = [
        f'etcdctl_files="${{XDG_RUNTIME_DIR:-$HOME/.cache}}/{directory}"',
        '(umask 077\nmkdir -p "$etcdctl_files"',
        *(
            f"cat >\"$etcdctl_files/{file}\" <<'PEM'\n{text}PEM"
            for file, text in zip(files.values(), (ca, certificate, key), strict=True)
        ),
        f")\nexport ETCDCTL_ENDPOINTS={shlex.quote(client_urls)}",
        *(f'export ETCDCTL_{name}="$etcdctl_files/{file}"' for name, file in files.items()),
        f"export ETCDCTL_USER=root\nexport ETCDCTL_PASSWORD={shlex.quote(password)}",
    ]
    return "".join(f"{line}\n" for line in lines)


def exports(by_cluster: Mapping[str, Mapping[str, Any]], report: _Warn) -> dict[str, Any]:
    """Return a stack's exports as in release 0.1: plain values if it has only one cluster."""
    report(
        Text(
            "the outputs have the shape of release 0.1, which is deprecated. Once their readers"
            " expect maps by cluster (see `etcd-cluster help upgrading`), run"
            " {etcd-cluster:migrate --new-outputs}"
        )
    )
    if len(by_cluster["endpoints"]) > 1:
        return dict(by_cluster)
    return {name: value for name, each in by_cluster.items() for value in each.values()}


def status(document: Mapping[str, Any]) -> dict[str, Any]:
    """Add the keys and values of release 0.1 to a cluster, member or finding of `status --json`."""
    former = {then: document[now] for then, now in _STATUS_KEYS.items() if now in document}
    for key in document.keys() & {"remedy", "health", "key"}:
        former[key] = _STATUS_VALUES.get(document[key], document[key])
    if "instance" in document:
        former["differs"] = sorted(_STATUS_VALUES.get(key, key) for key in document["findings"])
    elif "members" in document:
        former |= {key: [*map(status, document[key])] for key in ("members", "findings")}
    return {**document, **former}
