"""What a client's program reads at its start. None of the guest's readers takes part."""

import functools
import re
import shlex
from typing import NamedTuple

import yaml

_parsed = functools.cache(yaml.safe_load)


class Settings(NamedTuple):
    urls: list[str]
    paths: list[str]
    login: tuple[str, str]
    rest: dict
    """All that is not about etcd."""


def patroni(config):
    values, etcd = {}, {}
    for path in sorted(config.glob("*.y*ml")) if config.is_dir() else [config]:
        if path.is_file():
            values |= _parsed(path.read_text())  # An empty file is an error for Patroni too.
            etcd |= values.pop("etcd3", {})
    urls = [f"{etcd['protocol']}://{host}" for host in etcd.get("hosts", ())]
    paths = [etcd.get(key) for key in ("cacert", "cert", "key")]
    return Settings(urls, paths, (etcd.get("username"), etcd.get("password")), values)


def vip_manager(config):
    values = {key.replace("_", "-"): value for key, value in _parsed(config.read_text()).items()}
    paths = [values.pop(f"etcd-{key}-file", None) for key in ("ca", "cert", "key")]
    login = values.pop("etcd-user", None), values.pop("etcd-password", None)
    return Settings(values.pop("dcs-endpoints", []), paths, login, values)


def generic(config):
    text = config.read_text() if config.exists() else ""
    values = {key: shlex.split(word)[0] for key, word in re.findall(r"ETCDCTL_(\w+)=(.+)", text)}
    urls = values["ENDPOINTS"].split(",") if values else []
    paths = [values.get(key) for key in ("CACERT", "CERT", "KEY")]
    return Settings(urls, paths, (values.get("USER"), values.get("PASSWORD")), {})


READERS = {"patroni": patroni, "vip-manager": vip_manager, "generic": generic}
