"""An instance of the model, converted for the comparison with a running member."""

from etcd_component.model import EXTERNAL, Cluster, Instance, Permission, Settings, User
from etcd_component.render.backup import retention_counts
from etcd_component.shared.access import permissions
from etcd_component.shared.adoption.found import Wanted, WantedServices, certificates_in


def from_instance(cluster: Cluster, instance: Instance) -> Wanted:
    """Return the expected member, which an adoption compares with the running one."""
    settings = cluster.settings
    metrics = str(settings.options.get("listen-metrics-urls", ""))
    return Wanted(
        int(settings.adopt or "0", 16),
        instance.peer_url,
        instance.client_url,
        instance.data_dir,
        version=settings.version,
        cluster=cluster.name,
        name=instance.name,
        peer_urls=tuple(each.peer_url for each in cluster.present),
        is_learner=instance.learner,
        quota=settings.quota_bytes,
        listens=(
            f"https://{instance.listen_host}:{instance.peer_port}",
            *(f"https://{host}:{instance.client_port}" for host in instance.client_listen_hosts),
            *filter(None, metrics.split(",")),
        ),
        names=(*instance.dns_names, *instance.ip_addresses),
        keeps_certificate=settings.keeps_certificates,
        ca_pem=(settings.ca_cert or "") if EXTERNAL in settings.authorities else "",
        signer_pem=_signer(settings),
        revoked=settings.revoked,
        auth=settings.auth,
        users={
            user.name: user.password is not None for user in _users(cluster) if user.has_password
        },
        removes_unmanaged=settings.unmanaged_access == "remove",
        user_roles={user.name: user.roles for user in _users(cluster)},
        roles={
            role.name: tuple(map(_to_range_permission, role.permissions))
            for role in cluster.all_roles
        },
        cert_logins=settings.allows_cert_logins,
        services=_services(settings, instance),
    )


def passwords(cluster: Cluster) -> dict[str, str]:
    """Return the configured passwords of the cluster's users, for `inspection.inspect`."""
    return {user.name: user.password for user in _users(cluster) if user.password is not None}


def _services(settings: Settings, instance: Instance) -> WantedServices:
    backup = settings.backup
    targets = backup.targets if backup else ()
    return WantedServices(
        instance.exporter_port,
        targets=tuple(target.name for target in targets),
        keep=retention_counts(backup) if backup else {},
        encrypts=bool(backup and backup.encrypted_for),
        pigsty_paths=bool(settings.pigsty_paths),
        unpruned=tuple(each.name for each in targets if not each.options.get("prune", True)),
        defragments=bool(settings.defrag),
    )


def _signer(settings: Settings) -> str | None:
    if settings.keeps_certificates:
        return None
    own = settings.ca_cert if settings.signer == EXTERNAL else None
    return "".join(certificates_in(own or "")[:1])


def _to_range_permission(permission: Permission) -> permissions.RangePermission:
    return permissions.RangePermission.from_bytes(permission.access, *permission.span)


def _users(cluster: Cluster) -> tuple[User, ...]:
    """Return the declared users and those of the clients.

    The users of the backup and defragmentation timers are left out, because all nodes get their new
    passwords.
    """
    return (*cluster.settings.users, *(client.user for client in cluster.settings.clients))
