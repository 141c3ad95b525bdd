"""Hiding a learner from Patroni, by advertising a client URL that Patroni ignores.

Patroni takes every client URL in etcd's member list, also that of a learner. A learner of etcd 3.6
or later refuses Patroni's login with an error after which Patroni does not try another member, so
Patroni loses its leader key. A hidden learner advertises its own host and port with the scheme
`unixs://`. etcd accepts that scheme, and Patroni skips it. The learner still listens with HTTPS.
"""

_REAL = "https://"
_HIDDEN = "unixs://"


def hide(url: str) -> str:
    """Return the form of an HTTPS URL that Patroni cannot use."""
    return _HIDDEN + url.removeprefix(_REAL) if url.startswith(_REAL) else url


def reveal(url: str) -> str:
    """Return the URL at which a member serves, whether or not the advertised `url` is hidden."""
    return _REAL + url.removeprefix(_HIDDEN) if is_hidden(url) else url


def is_hidden(url: str) -> bool:
    """Return whether an advertised client URL is hidden."""
    return url.startswith(_HIDDEN)
