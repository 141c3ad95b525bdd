"""etcd's configuration file, rendered from the model."""

from typing import Any

from etcd_component.etcd_api import hidden_urls, minors
from etcd_component.model import Cluster, Instance, Settings
from etcd_component.model.etcd_keys import entries, key_of
from etcd_component.render import yaml_text
from etcd_component.shared.machine.paths import Paths

TOKEN_LIFE = "1h"  # noqa: S105 - a duration
"""How long a signed token is valid. A change of any user or role also revokes it."""


def etcd_config(cluster: Cluster, instance: Instance) -> str:
    """Return the text of etcd's configuration file. The agent adds the keys for joining.

    etcd silently ignores unknown keys, so the file holds only keys of the declared version.
    Source: `server/embed/config.go` of each etcd release.
    """
    options, url_form = cluster.settings.options, cluster.url_form_of(instance)
    return yaml_text.dump(
        {
            "name": instance.name,
            **entries(instance, "data_dir"),
            "listen-peer-urls": f"https://{instance.listen_host}:{instance.peer_port}",
            "listen-client-urls": ",".join(
                f"https://{host}:{instance.client_port}" for host in instance.client_listen_hosts
            ),
            "initial-advertise-peer-urls": instance.peer_url,
            "advertise-client-urls": hidden_urls.convert(instance.client_url, url_form),
            **_settings(cluster.settings),
            **_transport(cluster),
            **_token(cluster),
            **{key: value for key, value in options.items() if key != "feature-gates"},
        },
        allow_unicode=True,
    )


def _settings(settings: Settings) -> dict[str, Any]:
    """Return the keys for the settings. Keep their order: any change restarts the members."""
    return {
        **entries(settings, "heartbeat_interval", "election_timeout", "quota_bytes"),
        # Turn on compaction, which is off by default. Without it the database would grow until it
        # reaches the quota.
        "auto-compaction-mode": "periodic",
        **entries(settings, "compaction_retention", "snapshot_count", "metrics"),
        "logger": "zap",
        **entries(settings, "log_level"),
        "log-outputs": ["stderr"],
        # Enable the gRPC gateway, because Patroni talks to etcd through it.
        "enable-grpc-gateway": True,
        "tls-min-version": "TLS1.2",
        **_corruption_checks(settings),
    }


def _corruption_checks(settings: Settings) -> dict[str, Any]:
    """Return the configured feature gates, with the corruption checks on by default."""
    if not minors.record_or_newest(settings.minor).feature_gates:
        return {
            "experimental-initial-corrupt-check": True,
            "experimental-compact-hash-check-enabled": True,
        }
    configured = settings.options.get("feature-gates", "")
    checks = ("CompactHashCheck", "InitialCorruptCheck")
    defaults = [f"{gate}=true" for gate in checks if f"{gate}=" not in configured]
    return {"feature-gates": ",".join(filter(None, [*defaults, configured]))}


def _transport(cluster: Cluster) -> dict[str, Any]:
    pki = Paths(cluster.name).pki
    files = {
        "cert-file": f"{pki}/server.crt",
        "key-file": f"{pki}/server.key",
        "trusted-ca-file": f"{pki}/ca.crt",
    }
    return {
        # A trusted CA already makes etcd require client certificates, so `client-cert-auth` is set
        # only for logins by certificate. With that flag a common name logs in without a password,
        # and the gateway rejects certificates that have one.
        "client-transport-security": {
            **files,
            "client-cert-auth": cluster.settings.allows_cert_logins,
        },
        # Clients' certificates are from the same CA as the members'. To keep clients off the peer
        # port, require the cluster's name, which only the members' certificates hold.
        "peer-transport-security": {
            **files,
            "client-cert-auth": True,
            **({"allowed-hostname": [cluster.name]} if cluster.settings.named_peers else {}),
        },
        # etcd documents the CRL only as a flag, but ignores flags if there is a configuration file.
        # So set the CRL by the names of etcd's Go structs, which the file accepts too.
        "ClientTLSInfo": {"CRLFile": f"{pki}/revoked.crl"},
        "PeerTLSInfo": {"CRLFile": f"{pki}/revoked.crl"},
    }


def _token(cluster: Cluster) -> dict[str, Any]:
    if cluster.settings.auth_token == "simple":  # noqa: S105 - the name of a kind
        return {}
    pki = Paths(cluster.name).pki
    keys = f"pub-key={pki}/token.pub,priv-key={pki}/token.key"
    return {key_of(Settings, "auth_token"): f"jwt,{keys},sign-method=ES256,ttl={TOKEN_LIFE}"}
