"""The limits and the client URL in the text of etcd's configuration file.

A learner may *hide* its client URL: it advertises the URL with a scheme that Patroni skips. See
`etcd_api.hidden_urls`.
"""

from __future__ import annotations

import re

from etcd_component.etcd_api import hidden_urls
from etcd_component.shared.values.parsing import as_number, value_in

_CLIENT_URL = "advertise-client-urls"


def max_learners(configuration: str) -> int:
    """Return how many learners etcd allows at a time, given the text of its configuration."""
    return as_number(value_in(configuration, "max-learners")) or 1


def quota_in(configuration: str) -> int:
    """Return the quota in etcd's configuration in bytes, or 0 if it has none."""
    return as_number(value_in(configuration, "quota-backend-bytes"))


def client_url_in(configuration: str) -> str:
    """Return the URL at which the member serves clients, even if it hides that URL."""
    return hidden_urls.reveal(value_in(configuration, _CLIENT_URL))


def hides_client_url(configuration: str) -> bool:
    """Return whether the member advertises a client URL that Patroni cannot use."""
    return hidden_urls.is_hidden(value_in(configuration, _CLIENT_URL))


def with_client_url(configuration: str, *, hidden: bool) -> str:
    """Return the configuration with the hidden or the real form of its client URL."""
    convert = hidden_urls.hide if hidden else hidden_urls.reveal
    line = rf"""^({_CLIENT_URL}:\s*["']?)(\S+)"""
    return re.sub(line, lambda m: m[1] + convert(m[2]), configuration, flags=re.MULTILINE)
