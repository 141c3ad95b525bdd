"""Prints what Patroni makes of each configuration on the standard input. It connects nowhere."""
# ruff: noqa: E402

import json
import logging
import os
import sys
from functools import partial
from unittest.mock import MagicMock, patch

# The driver is compiled for the Python of the lab's nodes, and reads no configuration.
sys.modules["patroni.psycopg"] = MagicMock()

from patroni import dcs
from patroni.config import Config
from patroni.dcs import etcd, etcd3
from patroni.utils import uri
from patroni.version import __version__


class Client(etcd.EtcdClient):
    """Both APIs share the code that chooses endpoints, files and login."""

    machines = True

    def _load_machines_cache(self):
        self.urls = self._get_machines_cache_from_config()

    def _get_machines_cache_from_dns(self, host, port):
        return [uri(self.protocol, (host, port))]

    def _get_machines_cache_from_srv(self, name, _):
        return ["from DNS"] if name else []


def reading(path):
    config = Config(path)
    assert config["name"]
    assert config["postgresql"]["scope"]
    # `get_dcs` would skip each DCS whose library is not installed here.
    names = (module.rpartition(".")[2] for module in dcs.dcs_modules())
    kind = next(name for name in names if name in config)
    store = object.__new__(etcd3.Etcd3)
    initialize = partial(dcs.AbstractDCS.__init__, store)
    with patch.object(dcs, "iter_dcs_classes", return_value=[(kind, initialize)]):
        dcs.get_dcs(config)
    assert store.member_path
    found = {"dcs": kind, "name": config["name"], "keys": store.client_path("")}
    if kind != "etcd3":
        return found
    client = store.get_etcd_client({**config[kind], "retry_timeout": 1}, Client)
    assert client.urls
    assert all(url == "from DNS" or url.startswith("http") for url in client.urls)
    # A login must work at the start and after a reload, and etcd's gateway takes only strings.
    login = [client._config.get("username"), client._config.get("password")]
    client.reload_config(config[kind])
    is_kept = login == [client.username, client.password]
    tls = client.http.connection_pool_kw
    return found | {
        "urls": [url for url in client.urls if url != "from DNS"],
        "paths": [tls.get(key) or "" for key in ("ca_certs", "cert_file", "key_file")],
        "release": __version__,
        "login": [each if is_kept and isinstance(each, str) else "" for each in login],
        "uses_proxies": bool(client._use_proxies),
    }


logging.disable()
for path, environment in json.load(sys.stdin):
    with patch.dict(os.environ, environment, clear=True), patch.object(etcd, "DnsCachingResolver"):
        try:
            print(json.dumps(reading(path)))
        except Exception as error:  # noqa: BLE001 - Patroni would not start
            print(json.dumps({"error": repr(error)}))
