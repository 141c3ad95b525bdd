"""Write and read a key with etcd3gw, and add the login that this library lacks.

Run `pip install etcd3gw`, and source the etcdctl.env of a client with the prefix /tool/ first.
Of the other libraries, `aetcd` lacks TLS, and `etcd3` has had no release since 2020.
This uses only the first endpoint. In production, try the next one when that does not answer.
"""

import os
from typing import Any
from urllib.parse import urlsplit

import etcd3gw
import requests

REFUSED = ("user name is empty", "invalid auth token", "revision of auth store is old")


class Login(requests.auth.AuthBase):
    """Log in before the first request, and again when the token is no longer valid."""

    token = ""

    def __init__(self, session: requests.Session, url: str, user: str, password: str) -> None:
        """Take the URL of one member."""
        self.session, self.url = session, f"{url}/v3/auth/authenticate"
        self.login = {"name": user, "password": password}

    def __call__(self, request: requests.PreparedRequest) -> requests.PreparedRequest:
        """Add the token to a request."""
        request.headers["Authorization"] = self.token
        request.register_hook("response", self.retry)
        return request

    def retry(self, response: requests.Response, **options: Any) -> requests.Response:
        """Log in and repeat the request if etcd has refused the token."""
        if response.ok or not any(error in response.text for error in REFUSED):
            return response
        answer = self.session.post(self.url, json=self.login, auth=lambda request: request)
        answer.raise_for_status()
        self.token = answer.json()["token"]
        request = response.request.copy()
        request.headers["Authorization"] = self.token
        return response.connection.send(request, **options)


url = os.environ["ETCDCTL_ENDPOINTS"].split(",")[0]
session = requests.Session()
session.trust_env = False  # otherwise a CA bundle set in the environment overrides the one below
session.verify = os.environ["ETCDCTL_CACERT"]
session.cert = (os.environ["ETCDCTL_CERT"], os.environ["ETCDCTL_KEY"])
session.auth = Login(session, url, os.environ["ETCDCTL_USER"], os.environ["ETCDCTL_PASSWORD"])

address = urlsplit(url)
client = etcd3gw.client(address.hostname, address.port, protocol="https", session=session)
client.put("/tool/greeting", "hello")
print(client.get("/tool/greeting"))
