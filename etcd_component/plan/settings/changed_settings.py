"""The settings of a cluster that an update changes."""

from etcd_component.model import Cluster, Settings
from etcd_component.plan.pki import tls_options
from etcd_component.plan.settings import services
from etcd_component.plan.settings.types import ProxyPlan, SettingsPlan, Switch
from etcd_component.shared.protocol.result import digest
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import Binary


def build_plan(previous: ClusterRecord, cluster: Cluster) -> SettingsPlan:
    """Compare the declared settings with what the last update has applied to each node."""
    settings, installed = cluster.settings, previous.installed
    applied = [previous.instance(each.name) for each in cluster.present]
    # `protect=True` on the component acts like `etcd_safeguard`. The inventory does not show that
    # option, so take it from the state.
    stays_protected = settings.safeguard or previous.has_protect_option
    has_default_safeguard = previous.blocks_destroy and not previous.protected
    removals = [each.claim.uninstall_removes for each in installed if each.claim]
    snapshots = {each.final_snapshot for each in installed if each.has_guard and each.removes_data}
    configs = [each.etcd_config for each in applied if each.etcd_config]
    signs_tokens = settings.auth_token == "jwt"  # noqa: S105 - the name of a kind
    had_pigsty_paths = any(each.has_pigsty_paths for each in applied)
    return SettingsPlan(
        blocks_destroy=_blocks_destroy(previous, settings),
        lifts_safeguard=previous.protected and not stays_protected,
        lifts_default_safeguard=has_default_safeguard and settings.safeguard is False,
        changes_rm_data=any(each.removes_data != settings.rm_data for each in installed),
        changes_rm_pkg=any(("software" in each) != settings.rm_pkg for each in removals),
        changes_final_snapshot=settings.rm_data and bool(snapshots - {settings.final_snapshot}),
        changes_checksum=any(_has_other_checksum(each.binary, settings) for each in applied),
        changes_token_kind=any(("\nauth-token:" in each) != signs_tokens for each in configs),
        narrows_tls=tls_options.are_narrowed(previous, cluster),
        pigsty_paths=Switch.between(had_pigsty_paths, settings.pigsty_paths),
        proxy=_plan_proxy(previous, settings),
        services={
            each.name: services.build_plan(previous.instance(each.name), cluster, each)
            for each in cluster.present
        },
        with_other_source=frozenset(
            each.name for each in applied if _has_other_source(each.binary, settings)
        ),
    )


def _blocks_destroy(previous: ClusterRecord, settings: Settings) -> bool:
    """Return `etcd_safeguard`, or else whether the cluster is in use after the update."""
    if settings.safeguard is not None:
        return settings.safeguard
    # Pigsty's playbook creates the users of its clusters, so the inventory shows none of them.
    has_users = settings.clients or settings.users or settings.pigsty_paths
    return bool(has_users or settings.adopt or previous.adoption.found)


def _has_other_checksum(binary: Binary | None, settings: Settings) -> bool:
    if binary is None or (binary.method, binary.version) != (settings.install, settings.version):
        return False
    # An adopted member may have been installed without any checksum, which counts as no change.
    return bool(binary.checksums) and binary.checksums != settings.archive_sha256


def _has_other_source(binary: Binary | None, settings: Settings) -> bool:
    if binary is None or binary.version != settings.version:
        return False
    url = digest(settings.archive_url) if settings.install == "archive" else ""
    return (binary.method, binary.url_digest) != (settings.install, url)


def _plan_proxy(previous: ClusterRecord, settings: Settings) -> ProxyPlan:
    url = Switch.between(previous.proxy.get("url"), settings.proxy)
    if url or not settings.proxy:
        return ProxyPlan(url)
    return ProxyPlan(
        url=None,
        changes_exemptions=tuple(previous.proxy["exempt"]) != settings.no_proxy,
        changes_login=previous.proxy_login not in {None, settings.proxy_login or ""},
    )
