"""Variables of Pigsty, kubespray, Autobase and common roles that correspond to our parameters.

They are read and inherited like parameters, but only to warn that they have no effect.
"""

from typing import Final

from etcd_component.inventory.schema.parameters import PARAMETERS

ADDRESSES: Final = (
    *("ip", "bind_address", "access_ip", "ip6", "access_ip6"),
    *(
        f"{network}_{noun}"
        for network in ("private", "internal", "node", "host", "local", "lan", "peer", "advertise")
        for noun in ("ip", "ipv4", "ipv6", "address", "addr", "ip_address", "ipv4_address")
    ),
    *("bind_ip", "bind_addr", "listen_ip", "listen_address", "ip_address", "ipv4", "ipv6"),
)
"""The variables in which other tools keep the address of a member."""

_COMMON: Final = frozenset({
    *("cluster", "version", "port", "data", "arch", "install", "init", "options", "metrics"),
    *("users", "roles", "auth", "log_level", "listen_address"),
})  # fmt: skip
"""Names that other programs use too, so they are not taken for a parameter without `etcd_`."""
WITHOUT_PREFIX: Final = (
    frozenset(name.removeprefix("etcd_") for name in PARAMETERS if name.startswith("etcd_"))
    - _COMMON
)
AMBIGUOUS: Final = frozenset({
    *("root_password", "backup", "restore", "repair", "clients", "quota", "ca_cert", "ca_key"),
    *("archive_url", "archive_file", "archive_sha256", "auth_token", "exporter_port"),
})  # fmt: skip
"""Names that get a warning only if a member or its cluster's group sets them.

In other groups, a name such as `backup` may well be meant for another program.
"""
PLACES: Final = ("region", "site", "location", "datacenter", "data_center", "dc", "room")
"""Variables that are taken for a zone only if their values differ between members.

A value that all members share may mean something else: Pigsty's `region` chooses a mirror.
"""


def _environment_paths(*names: str) -> tuple[str, ...]:
    places = ("", "proxy_env.", "proxy_environment.", "environment.")
    return tuple(
        place + each for place in places for name in names for each in (name, name.upper())
    )


OTHER_NAMES: Final = {
    "etcd_zone": (
        *("availability_zone", "az", "rack", "rack_id", "failure_domain", "fault_domain"),
        *("node_zone", "placement.availability_zone", "node_labels.topology.kubernetes.io/zone"),
        *PLACES,
    ),
    "etcd_proxy": (*_environment_paths("https_proxy", "http_proxy", "all_proxy"), "proxy_url"),
    "etcd_no_proxy": (*_environment_paths("no_proxy"), "additional_no_proxy"),
    "etcd_archive_url": ("files_repo", "github_url"),
    "etcd_arch": ("host_architecture", "image_arch"),
    "etcd_cert_days": ("cert_validity", "certificates_duration", "tls_cert_valid_days"),
    "etcd_ca_cert": ("ca_create", "ca_method", "cert_management", "tls_cert_generate"),
    "etcd_safeguard": ("dcs_safeguard",),
    "etcd_adopt": ("dcs_exists",),
}
PARAMETER_OF: Final = {
    **{name: f"etcd_{name}" for name in sorted(WITHOUT_PREFIX)},
    **{path: parameter for parameter, paths in OTHER_NAMES.items() for path in paths},
}
"""The equivalent parameter, by variable, or by `VARIABLE.KEY` for an entry of a mapping."""

DEFAULTS: Final = {
    "cert_validity": ("7300d",),
    "certificates_duration": ("36500",),
    "tls_cert_valid_days": ("3650",),
    "ca_create": ("true", "yes"),
    "ca_method": ("create", "recreate"),
    "cert_management": ("script",),
    "tls_cert_generate": ("true", "yes", "{{ tls_enable | default(true) }}"),
    "dcs_exists": ("false", "no"),
    "github_url": ("https://github.com",),
}
"""The values that these variables have in the other tools' sample files.

The user has probably not chosen such a value, so it gets no warning.
"""

NAMES: Final = frozenset([*ADDRESSES, *(path.partition(".")[0] for path in PARAMETER_OF)])
