"""Configuration files for clients, rendered from their credentials."""

import dataclasses
import re
import shlex
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Self
from urllib.parse import urlsplit

import yaml

from etcd_component.etcd_api.auth import declared_name
from etcd_component.model import Client, Cluster, Kind

CA, CERTIFICATE, KEY = "ca.crt", "client.crt", "client.key"


@dataclass(frozen=True, slots=True)
class ClientBundle:
    """Everything that a client needs to connect to its cluster."""

    cluster: str
    user: str
    kind: Kind
    keys: str
    """The key prefix that the client may access, or empty; for vip-manager, a single key."""
    endpoints: tuple[str, ...]
    """The voters as `host:port`."""
    password: str = field(repr=False)
    """Empty if it logs in by its certificate."""
    ca: str
    """PEM of all trusted CAs."""
    cert: str
    """PEM."""
    key: str = field(repr=False)
    """PEM."""

    @classmethod
    def for_client(
        cls, client: Client, cluster: Cluster, password: str, ca: str, cert: str, key: str
    ) -> Self:
        """Build the bundle of a declared client."""
        return cls(
            cluster=cluster.name,
            user=client.user.name,
            kind=client.kind,
            keys=client.permission.key,
            endpoints=cluster.endpoints,
            password=password,
            ca=ca,
            cert=cert,
            key=key,
        )

    @property
    def name(self) -> str:
        """The name under which the client is declared."""
        return declared_name(self.user)

    @property
    def output(self) -> dict[str, Any]:
        """The stack output: all fields, and the files' texts for the default directory."""
        texts = {re.sub("[.-]", "_", name): text for name, text in config_files(self)}
        return dataclasses.asdict(self) | {"endpoints": list(self.endpoints)} | texts


def config_files(bundle: ClientBundle, directory: str | None = None) -> list[tuple[str, str]]:
    """Return the name and the text of each configuration file for a client.

    `directory` is where its certificates will be on its machine.
    """
    directory = directory or f"/etc/etcd-client/{bundle.name}"
    by_kind = {
        "patroni": {"patroni.yml": _patroni},
        "vip-manager": {"vip-manager.yml": _vip_manager},
        "kubernetes": {
            "kubeadm.yaml": _kubeadm,
            "k3s.yaml": _k3s,
            "kube-apiserver.args": _api_server,
        },
    }
    own = [(name, text(bundle, directory)) for name, text in by_kind.get(bundle.kind, {}).items()]
    variables = etcdctl_variables(",".join(_urls(bundle)), directory, bundle.user, bundle.password)
    return [*own, ("etcdctl.env", shell_lines(variables))]


def _patroni(bundle: ClientBundle, directory: str) -> str:
    namespace, _, scope = bundle.keys.strip("/").rpartition("/")
    lines = [f"# Patroni uses keys /NAMESPACE/SCOPE/...; {bundle.user} may access {bundle.keys}"]
    if namespace:
        lines += [f"scope: {_yaml(scope)}", f"namespace: {_yaml(f'/{namespace}')}"]
    else:
        lines += [f"namespace: {_yaml(f'/{scope}')}  # with any scope"]
    lines += ["etcd3:", "  hosts:", *(f"    - {_yaml(endpoint)}" for endpoint in bundle.endpoints)]
    settings = {
        "cacert": f"{directory}/{CA}",
        "cert": f"{directory}/{CERTIFICATE}",
        "key": f"{directory}/{KEY}",
        "username": bundle.user,
        "password": bundle.password,
    }
    lines += ["  protocol: https", *(f"  {key}: {_yaml(text)}" for key, text in settings.items())]
    return _join_lines(lines)


def _vip_manager(bundle: ClientBundle, directory: str) -> str:
    lines = [
        "# For vip-manager 2 or newer. Add the virtual IP: ip, netmask and interface.",
        "# The host that has the leader's name holds it; for another name set trigger-value.",
        "dcs-type: etcd",
        "dcs-endpoints:",
        *(f"  - {_yaml(url)}" for url in _urls(bundle)),
    ]
    settings = {
        "trigger-key": bundle.keys,
        **({"etcd-user": bundle.user, "etcd-password": bundle.password} if bundle.password else {}),
        "etcd-ca-file": f"{directory}/{CA}",
        "etcd-cert-file": f"{directory}/{CERTIFICATE}",
        "etcd-key-file": f"{directory}/{KEY}",
    }
    return _join_lines([*lines, *(f"{key}: {_yaml(text)}" for key, text in settings.items())])


def _kubeadm(bundle: ClientBundle, directory: str) -> str:
    files = {"caFile": CA, "certFile": CERTIFICATE, "keyFile": KEY}
    lines = [
        "# For kubeadm 1.31 or newer. Add your own settings, or copy `etcd` into your own file.",
        "apiVersion: kubeadm.k8s.io/v1beta4",
        "kind: ClusterConfiguration",
        "etcd:",
        "  external:",
        "    endpoints:",
        *(f"      - {_yaml(url)}" for url in _urls(bundle)),
        *(f"    {key}: {_yaml(f'{directory}/{file}')}" for key, file in files.items()),
    ]
    return _join_lines(lines)


def _k3s(bundle: ClientBundle, directory: str) -> str:
    settings = {"endpoint": ",".join(_urls(bundle)), **_kubernetes_paths(directory)}
    lines = (f"datastore-{key}: {_yaml(text)}" for key, text in settings.items())
    return _join_lines(["# For /etc/rancher/k3s/config.yaml.d on each server.", *lines])


def _api_server(bundle: ClientBundle, directory: str) -> str:
    """Return the API server's arguments, one on each line and without quotes."""
    settings = {"servers": ",".join(_urls(bundle)), **_kubernetes_paths(directory)}
    return _join_lines(f"--etcd-{key}={text}" for key, text in settings.items())


def _kubernetes_paths(directory: str) -> dict[str, str]:
    files = {"cafile": CA, "certfile": CERTIFICATE, "keyfile": KEY}
    return {key: f"{directory}/{file}" for key, file in files.items()}


def etcdctl_variables(urls: str, directory: str, user: str, password: str) -> dict[str, str]:
    """Return etcdctl's variables for a login whose certificates are in `directory`."""
    return {
        "ETCDCTL_ENDPOINTS": urls,
        "ETCDCTL_CACERT": f"{directory}/{CA}",
        "ETCDCTL_CERT": f"{directory}/{CERTIFICATE}",
        "ETCDCTL_KEY": f"{directory}/{KEY}",
        **({"ETCDCTL_USER": user, "ETCDCTL_PASSWORD": password} if password else {}),
    }


def shell_lines(variables: Mapping[str, str]) -> str:
    """Return the lines for a POSIX shell that export etcdctl's variables.

    They also exempt the endpoints from $HTTPS_PROXY, which etcdctl would use.
    """
    urls = variables["ETCDCTL_ENDPOINTS"].split(",")
    hosts = ",".join(urlsplit(url).hostname or "" for url in urls)
    exports = [f"export {name}={shlex.quote(value)}" for name, value in variables.items()]
    if "ETCDCTL_USER" not in variables:
        # Unset any user that the shell still has, because etcd would prefer it to the certificate.
        exports.append("unset ETCDCTL_USER ETCDCTL_PASSWORD")
    return _join_lines([*exports, f'export NO_PROXY="${{NO_PROXY:-${{no_proxy:-}}}},{hosts}"'])


def _urls(bundle: ClientBundle) -> list[str]:
    return [f"https://{endpoint}" for endpoint in bundle.endpoints]


def _yaml(text: str) -> str:
    """Return a YAML string in double quotes. YAML versions parse unquoted ones differently."""
    return yaml.safe_dump(text, default_style='"', allow_unicode=True, width=2**30).rstrip("\n")


def _join_lines(lines: Iterable[str]) -> str:
    return "".join(f"{line}\n" for line in lines)
