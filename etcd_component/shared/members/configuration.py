"""The limits and the client URL in the text of etcd's configuration file.

A learner may *hide* its client URL: it advertises the URL in a form to which Patroni cannot
connect. See `etcd_api.hidden_urls`.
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


def url_form_in(configuration: str) -> hidden_urls.UrlForm:
    """Return the form in which the member advertises its client URL."""
    return hidden_urls.form_of(value_in(configuration, _CLIENT_URL))


def with_url_form(configuration: str, form: hidden_urls.UrlForm) -> str:
    """Return the configuration with its client URL in this form."""
    line = re.compile(rf"""^({_CLIENT_URL}:\s*["']?)(\S+)""", re.MULTILINE)
    return line.sub(lambda found: found[1] + hidden_urls.convert(found[2], form), configuration)
