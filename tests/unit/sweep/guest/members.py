"""The members as the guest meets them, without TLS, which would cost most of a sweep's time."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

from dev.authority import Authority
from etcd_component.etcd_api import errors
from etcd_component.render.client_files import ClientBundle

KEYS = {"patroni": "/pg/main/", "vip-manager": "/pg/main/leader"}


def tls_of(*paths):
    """Return what a new connection makes of the CAs, the certificate and the key."""
    return tuple(Path(path).read_text() for path in paths)


class Members:
    """They accept all that was issued, as during a credential rotation, but no mixed pair."""

    def __init__(self):
        self.authority, self.endpoints = Authority(), ("etcd-1.test:2379",)
        self._logins, self._pairs = set(), set()

    def client(self, kind):
        keys, ca = KEYS.get(kind, "/app/"), self.authority.pem
        bundle = ClientBundle("etcd", "app", kind, keys, self.endpoints, "", ca, "", "")
        return self.new_certificate(self.new_password(bundle))

    def new_password(self, bundle, password=""):
        password = password or f"secret-{len(self._logins)}"
        self._logins.add((bundle.user, password))
        return replace(bundle, password=password)

    def new_certificate(self, bundle, authority=None):
        self._pairs.add(pair := (authority or self.authority).issue_client())
        return replace(bundle, cert=pair[0], key=pair[1])

    def new_ca(self, bundle):
        following = Authority(name="next")
        return self.new_certificate(replace(bundle, ca=bundle.ca + following.pem), following)

    def new_endpoints(self, bundle):
        self.endpoints += (f"etcd-{len(self.endpoints) + 1}.test:2379",)
        return replace(bundle, endpoints=self.endpoints)

    def all_replaced(self, bundle):
        self.endpoints = ("etcd-9.test:2379",)
        return replace(bundle, endpoints=self.endpoints)

    def connect(self, url, tls):
        """Stand in for `Connection`."""
        if url.removeprefix("https://") not in self.endpoints:
            raise errors.ConnectionRefused(url)
        if self.authority.pem not in tls[0]:
            raise errors.CertificateUntrusted(url)
        if tls[1:] not in self._pairs:
            raise errors.CertificateRefused(url)
        return SimpleNamespace(
            log_in=self._log_in, call=self._call, get=lambda *_: {}, close=lambda: None
        )

    def _log_in(self, login, *_):
        if (login["name"], login["password"]) not in self._logins:
            raise errors.WrongPassword
        return "token"

    def _call(self, _method, _body, token, *_):
        if not token:
            raise errors.NoLogin
        return {"header": {"cluster_id": "1"}}
