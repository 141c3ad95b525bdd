"""Hiding a learner from Patroni, by advertising a client URL to which Patroni cannot connect.

Patroni takes every client URL in etcd's member list, also that of a learner. A learner of etcd 3.6
or later refuses Patroni's login with an error after which Patroni does not try another member, so
Patroni loses its leader key. A hidden learner still listens with HTTPS, but advertises its host and
port with the scheme `unixs`. Patroni tries that URL too, logs that the request has failed, and
goes on to the next member.
"""

from __future__ import annotations

from enum import Enum

from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import minor_of


class UrlForm(Enum):
    """The forms of an advertised client URL. Each value is what comes before `HOST:PORT`."""

    REAL = "https://"
    HIDDEN_AS_PATH = "unixs:///"
    """Every urllib3 rejects a URL without a host with an error that Patroni handles."""
    HIDDEN_AS_HOST = "unixs://"
    """Before 1.26, urllib3 raises KeyError for an unknown scheme, which Patroni does not handle."""


def must_hide(version: str) -> bool:
    """Return whether a learner of this release of etcd must hide from Patroni."""
    return minors.record_or_newest(minor_of(version)).learner_traps_patroni


def hidden_form(version: str) -> UrlForm:
    """Return the safest hidden form with which this release of etcd starts."""
    if minors.record_or_newest(minor_of(version)).advertises_urls_without_host:
        return UrlForm.HIDDEN_AS_PATH
    return UrlForm.HIDDEN_AS_HOST


def form_of(url: str) -> UrlForm:
    """Return the form of an advertised client URL. A URL with any other scheme counts as real."""
    return next((form for form in UrlForm if url.startswith(form.value)), UrlForm.REAL)


def convert(url: str, form: UrlForm) -> str:
    """Return a real or hidden URL in this form. A URL with any other scheme is not changed."""
    prefix = form_of(url).value
    return form.value + url.removeprefix(prefix) if url.startswith(prefix) else url


def reveal(url: str) -> str:
    """Return the URL at which a member serves, whether or not the advertised `url` is hidden."""
    return convert(url, UrlForm.REAL)


def is_hidden(url: str) -> bool:
    """Return whether an advertised client URL is hidden."""
    return form_of(url) is not UrlForm.REAL
