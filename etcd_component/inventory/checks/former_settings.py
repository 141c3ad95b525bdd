"""Warns of variables of other deployment tools that a member has, but that have no effect here.

Examples are Pigsty's and kubespray's variables for a proxy. Other playbooks may still need them, so
the user need not delete one: setting the equivalent parameter also silences the warning. No warning
repeats a value, because the URL of a proxy may have a password.
"""

from collections.abc import Iterator, Mapping, Sequence

from etcd_component.advice.text import Text, parameter
from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.inventory.reading.variables import Vars, agree
from etcd_component.inventory.schema import former_variables as former
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values import Located
from etcd_component.model import releases
from etcd_component.model.errors import Diagnostics


def check(clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics) -> None:
    """Warn of each variable of another tool whose equivalent parameter is unset.

    There is no warning in these cases:
    - The parameter would have no effect either.
    - The variable is in `former.PLACES`, and has the same value for all members.
    - The variable is in `former.AMBIGUOUS`, and the cluster only inherits it.
    """
    for cluster in clusters:
        members = [
            (each.vars, dict(_non_default_settings(each.vars))) for each in cluster.instances
        ]
        own = {each.location for host in cluster.group.hosts for each in host.vars.values()}
        own |= cluster.group.own
        uniform = {
            path
            for path in former.PLACES
            if len({str(found[path].value) if path in found else "" for _, found in members}) == 1
        }
        for vars_, found in members:
            for path, located in found.items():
                name = former.PARAMETER_OF[path]
                is_set = name in vars_ or name in cluster.group.vars
                is_foreign = path in former.AMBIGUOUS and located.location not in own
                if not (is_set or is_foreign or path in uniform) and _would_apply(name, cluster):
                    diagnostics.warn(_warning(located, name))


def _non_default_settings(vars_: Vars) -> Iterator[tuple[str, Located]]:
    """Yield the path and value of each variable of another tool that is not at its default."""
    for name in vars_.keys() & former.NAMES:
        located = vars_[name]
        entries = located.value.items() if isinstance(located.value, Mapping) else ()
        for suffix, value in (("", located.value), *((f".{k}", v) for k, v in entries)):
            path = name + suffix
            if not (meant := former.PARAMETER_OF.get(path)) or value in (None, "", [], {}):
                continue
            is_sample = str(value).lower() in former.DEFAULTS.get(path, ())
            if not is_sample and not agree(meant, value, PARAMETERS[meant].default):
                yield path, Located(value, located.location + suffix)


def _would_apply(name: str, cluster: ClusterBuilder) -> bool:
    settings = cluster.settings
    downloads = settings.install == "archive"
    targets = settings.backup.targets if settings.backup else ()
    return {
        "etcd_proxy": downloads or any(target.kind == "s3" for target in targets),
        "etcd_no_proxy": bool(settings.proxy),
        "etcd_archive_url": downloads and settings.archive_url == releases.OFFICIAL_ARCHIVE,
        "etcd_arch": settings.install == "upload",
        "etcd_ca_cert": not settings.ca_cert and not cluster.previous.release,
        "etcd_adopt": not cluster.previous.release,
    }.get(name, True)


def _warning(located: Located, name: str) -> str:
    fix = Text("did you mean {name}?", name=parameter(name))
    if name == "etcd_proxy":
        fix = Text("nodes reach the archive and S3 directly unless {etcd_proxy} is set")
        if "@" in str(located.value):
            fix = Text("{fix}; the login goes into the secret {etcd_proxy_login}", fix=fix)
    elif name == "etcd_ca_cert":
        fix = Text("a new CA is generated unless {etcd_ca_cert} and {etcd_ca_key} are set")
    return Text("{location} is ignored: {fix}", location=located.location, fix=fix)
