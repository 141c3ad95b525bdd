"""The search for all faults of one configuration file."""

from etcd_component.inventory.option_faults import features, limits, logs, tls, urls
from etcd_component.inventory.option_faults.fault import Config, OptionFault


def find_faults(config: Config, minor: str, *, has_ecdsa_keys: bool) -> list[OptionFault]:
    """Return the faults of a member's configuration for a minor version of etcd.

    `has_ecdsa_keys` is false if the members may have certificates with other keys.
    """
    return [
        *tls.find(config, has_ecdsa_keys=has_ecdsa_keys),
        *logs.find(config),
        *urls.find(config),
        *limits.find(config, minor),
        *features.find(config),
    ]
