"""Warnings about valid parameters and settings that other values make ineffective.

tests/unit/inventory/test_every_setting_counts.py fails if a new parameter or setting needs such a
warning and has none here.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from etcd_component.advice.text import Text, parameter
from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.inventory.reading.variables import agree
from etcd_component.inventory.schema import parameters
from etcd_component.inventory.schema.declarations import Level
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import NAMESPACE, SECRETS, StackSettings
from etcd_component.inventory.values import Located
from etcd_component.model import EXTERNAL, Settings
from etcd_component.model.errors import Diagnostics, InvalidValue
from etcd_component.render.backup import store_arguments
from etcd_component.shared.pki import certificates

_OVERRIDDEN_BY: Final = {
    **{name: name for name in SECRETS},
    "archiveUrl": "etcd_archive_url",
    "sshUser": "ansible_user",
    "sshPort": "ansible_port",
    "sshSudo": "ansible_become",
    "sshPrivateKey": "ansible_ssh_private_key_file",
    "sshPrivateKeyFile": "ansible_ssh_private_key_file",
}
"""For each setting that is a default of a parameter, the name of that parameter."""
_INHERITED: Final = frozenset(
    name for name, row in PARAMETERS.items() if row.level is Level.EITHER and "etcd_" in name
) - {"etcd_init", "etcd_repair"}
"""The parameters for which `_warn_of_overridden` warns if all members override the group's value.

`etcd_init` and `etcd_repair` have their own warnings. The `ansible_*` variables are left out,
because hosts outside the cluster may inherit them.
"""
_HOURS: Final = 24


def check(clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics) -> None:
    """Warn of each parameter that has no effect in any of the clusters that have it."""
    idle, used = {}, set()
    for cluster in clusters:
        reasons = dict(_find_unused(cluster))
        for vars_ in (cluster.group.vars, *(each.vars for each in cluster.instances)):
            for path in (*vars_, *_KEEP, *_RESTORE_KEYS):
                name, dot, field = path.partition(".")
                if name not in vars_ or (field and not _has(vars_[name].value, field)):
                    continue
                location = vars_[name].location + dot + field
                if path in reasons:
                    idle[location] = reasons[path]
                else:
                    used.add(location)
    for location in idle.keys() - used:
        _warn(location, idle[location], diagnostics)
    _warn_of_overridden(clusters, diagnostics)
    for cluster in clusters:
        _warn_of_skipped_repairs(cluster, diagnostics)


def _warn_of_overridden(clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics) -> None:
    """Warn of each group value that every member overrides, unless it equals the default."""
    overriding: dict[str, str] = {}
    used = set()
    for cluster in clusters:
        for name in cluster.group.vars.keys() & _INHERITED:
            shared = cluster.group.vars[name]
            for own in (each.vars.get(name, shared) for each in cluster.instances):
                overriding.setdefault(shared.location, own.location)
                if any(agree(name, shared.value, v) for v in (own.value, PARAMETERS[name].default)):
                    used.add(shared.location)
    for location in overriding.keys() - used:
        reason = Text(
            "every member has another value, such as {own}. Change those, or delete it",
            own=overriding[location],
        )
        _warn(location, reason, diagnostics)


def _warn_of_skipped_repairs(cluster: ClusterBuilder, diagnostics: Diagnostics) -> None:
    """Warn if a host's own, lower `etcd_repair` overrides the group's.

    That happens when a host keeps the number of its last repair, and a later repair is set for all
    hosts.
    """
    if not (shared := cluster.group.vars.get("etcd_repair")):
        return
    try:
        number = parameters.read(PARAMETERS["etcd_repair"], shared.value)
    except InvalidValue:
        # The group's value is invalid but caused no error, so every host overrides it. There is no
        # number to compare with.
        return
    for each in cluster.instances:
        if each.instance.repair < number and not each.instance.lost:
            diagnostics.warn(
                Text(
                    "{location} does not repair {name}: {own} overrides it with a lower number."
                    " Raise or delete that one",
                    location=shared.location,
                    name=each.instance.name,
                    own=each.vars["etcd_repair"].location,
                )
            )


def _has(value: object, field: str) -> bool:
    return isinstance(value, dict) and field in value


def _warn(location: str, reason: str, diagnostics: Diagnostics) -> None:
    diagnostics.warn(Text("{location} has no effect: {reason}", location=location, reason=reason))


_KEEP: Final = tuple(f"etcd_backup.keep_{each}" for each in ("last", "hourly", "daily", "weekly"))
_RESTORE_KEYS: Final = ("etcd_restore.passphrase", "etcd_restore.identity")


def _find_unused(cluster: ClusterBuilder) -> Iterator[tuple[str, str]]:
    """Yield each parameter or field that would have no effect in a cluster, with the reason."""
    settings = cluster.settings
    yield from _unused_install_parameters(settings)
    yield from _unused_proxy_parameters(settings)
    yield from _unused_certificate_parameters(cluster)
    if settings.auth_token != "jwt" and settings.auth_token_generation > 1:  # noqa: S105
        yield (
            "etcd_auth_token_generation",
            Text("only {etcd_auth_token:jwt} has keys to replace. Delete it"),
        )
    if settings.final_snapshot and not settings.rm_data:
        yield (
            "etcd_final_snapshot",
            Text("with {etcd_rm_data:false} the data stays, and no snapshot is taken. Delete it"),
        )
    if settings.backup and not any(
        target.options.get("prune", True) for target in settings.backup.targets
    ):
        for path in _KEEP:
            yield path, "prune is off in every target. Delete it, or turn prune on"
    if settings.restore and (settings.restore.survivor or settings.restore.kept):
        for path in _RESTORE_KEYS:
            yield path, "the data of a member is not encrypted. Delete it"


def _unused_install_parameters(settings: Settings) -> Iterator[tuple[str, str]]:
    for name, methods in (
        ("etcd_archive_url", ("archive",)),
        ("etcd_archive_file", ("upload",)),
        ("etcd_arch", ("upload",)),
        ("etcd_archive_sha256", ("archive", "upload")),
    ):
        if settings.install not in methods:
            reason = Text(
                "it is not used with {etcd_install:{install}}. Delete it, or set"
                " {etcd_install:{method}}",
                install=settings.install,
                method=methods[0],
            )
            yield name, reason


def _unused_proxy_parameters(settings: Settings) -> Iterator[tuple[str, str]]:
    targets = store_arguments(settings.backup, settings).values() if settings.backup else ()
    if not settings.proxy:
        reason = Text("{etcd_proxy} is not set. Set that, or delete this")
        if settings.proxy_login:
            yield "etcd_proxy_login", reason
        if settings.no_proxy:
            yield "etcd_no_proxy", reason
    # A download always counts as a use: a mirror in `etcd_no_proxy` may redirect to a host that
    # needs the proxy.
    elif settings.install != "archive" and not any("proxy" in each for each in targets):
        yield "etcd_proxy", "nodes download no archive, and no S3 target uses it. Delete it"


def _unused_certificate_parameters(cluster: ClusterBuilder) -> Iterator[tuple[str, str]]:
    settings = cluster.settings
    if EXTERNAL not in settings.authorities:
        reason = Text("{etcd_ca_trusted} lacks {ca}. Add it there, or delete this", ca=EXTERNAL)
        yield from ((name, reason) for name in ("etcd_ca_cert", "etcd_ca_key"))
    numbers = [each for each in settings.authorities if isinstance(each, int)]
    days = {cluster.previous.pki.ca(number).hours // _HOURS for number in numbers}
    # Validation refuses an etcd_ca_days below etcd_cert_days. With long-lived certificates the user
    # therefore has to set etcd_ca_days even if no new CA is generated, so do not advise deleting it
    # then.
    is_needed = settings.cert_days > PARAMETERS["etcd_ca_days"].default
    if days.isdisjoint({0, settings.ca_days}) and not is_needed:
        yield "etcd_ca_days", "only a CA that is yet to be generated gets it. Delete it until then"
    elif days and 0 not in days and max(days) < settings.cert_days:
        why = f"the CA keeps its {max(days)} days, and its certificates end with it. Rotate the CA"
        yield "etcd_ca_days", why
    if settings.keeps_certificates:
        reason = Text(
            "the members keep their certificates and keys without {etcd_ca_key}. Set that, or"
            " rotate the CA"
        )
        if settings.cert_generation > 1:
            yield "etcd_cert_generation", reason
        if _lacks_a_name(cluster):
            yield "etcd_cert_names", reason


def _lacks_a_name(cluster: ClusterBuilder) -> bool:
    """Return whether a certificate kept from an adopted cluster lacks a name in `cert_names`."""
    kept = cluster.previous.pki.kept_certificates
    return any(
        not {*each.instance.cert_names} <= {name.lower() for name in certificate.names}
        for each in cluster.instances
        if (certificate := certificates.first(kept.get(each.instance.name, "")))
    )


def check_settings(
    settings: StackSettings, clusters: Sequence[ClusterBuilder], diagnostics: Diagnostics
) -> None:
    """Warn of the stack's own settings that nothing uses.

    Settings from the file that several stacks share (`ETCD_SITE`) get no warning, because they are
    only defaults.
    """
    own = settings.own
    for key in own.keys() & _OVERRIDDEN_BY.keys():
        if reason := _why_unused(key, settings, clusters):
            _warn(parameter(f"{NAMESPACE}:{key}"), reason, diagnostics)
    if "sshKnownHostsFile" in own and not settings.context.login_settings.check_host_keys:
        reason = Text("{etcd:sshHostKeyChecking} is false. Delete one of them")
        _warn(Text("{etcd:sshKnownHostsFile}"), reason, diagnostics)
    uses_archive = any(each.settings.install in {"archive", "upload"} for each in clusters)
    if "checksumsFile" in own and not uses_archive:
        reason = "no cluster is installed from an archive. Delete it"
        _warn(Text("{etcd:checksumsFile}"), reason, diagnostics)


def _why_unused(key: str, settings: StackSettings, clusters: Sequence[ClusterBuilder]) -> str:
    """Return why no cluster or machine uses a setting's value; empty if the value is used."""
    name, is_login = _OVERRIDDEN_BY[key], key.startswith("ssh")
    # The monitor and a bastion may use the SSH settings too, so count the setting as used.
    if is_login and (settings.monitor or settings.context.login_settings.bastion):
        return ""
    reasons = []
    for cluster in clusters:
        users = [each.vars for each in cluster.instances] if is_login else [cluster.group.vars]
        for located in (vars_.get(name) for vars_ in users):
            if located and _overrides(key, located, settings):
                reasons.append(f"{located.location} overrides it. Keep only one of them")
            elif reason := dict(_find_unused(cluster)).get(name):
                reasons.append(reason)
            else:
                return ""
    return reasons[0]


def _overrides(key: str, located: Located, settings: StackSettings) -> bool:
    try:
        value = parameters.read(PARAMETERS[_OVERRIDDEN_BY[key]], located.value)
    except InvalidValue:
        return False  # Only Ansible can evaluate the value, so the setting applies.
    if key.endswith("File"):
        value = settings.context.resolve(value)
    return bool(value != settings.own[key])
