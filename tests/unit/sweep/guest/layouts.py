"""How programs are installed. Each function returns the client whose files the server has."""

import os
import shutil

from etcd_component.shared.protocol.delivery import WRITE
from tests.unit.guest.database_server import OTHER_USER, OWN

_PATRONI = f"{OWN}namespace: /pg\nscope: main\n"
_DIRECTORY = "etcd-client/app"


def _delivered(host, bundle):
    host.bundle = bundle
    host.visit(WRITE)
    host.add_neighbours(_DIRECTORY)
    # The copy of the user's original.
    host.foreign |= {str(path.relative_to(host.root)) for path in host.root.rglob("*.before-etcd")}
    return bundle


def new_directory(host):
    host.add_foreign("etc/patroni/patroni.yml", text=_PATRONI)
    host.install("patroni", "patroni")
    return host.members.client("patroni")


def directory(host):
    return _delivered(host, new_directory(host))


def _with_file(host, text):
    host.install("patroni", file := host.server.write("patroni/config.yml", text), config=file)
    host.add_foreign("etc/patroni/config.yml.new", "etc/patroni/config.yml.bak")


def new_file(host):
    _with_file(host, _PATRONI)
    return host.members.client("patroni")


def one_file(host):
    return _delivered(host, new_file(host))


def mounted_file(host):
    host.is_mounted = True
    return one_file(host)


def with_use_proxies(host):
    """Patroni is to keep its list, but that names the members themselves."""
    bundle = one_file(host)
    host.config.write_text(host.config.read_text() + "  use_proxies: true\n")
    return bundle


def copied_by_hand(host):
    _with_file(host, OWN + host.server.copy(bundle := host.members.client("patroni")))
    host.add_neighbours("patroni/etcd")
    return bundle


def copied_from_a_server(host):
    """`scp -r` has made a copy of each link."""
    bundle, path = one_file(host), host.server.etc / _DIRECTORY
    copy = shutil.copytree(path, host.root / "copy")
    shutil.rmtree(path)
    copy.rename(path)
    return bundle


def behind_a_users_link(host):
    """Root must create the directory in that user's, through that user's link."""
    host.add_foreign("home/notes.txt")
    (link := host.root / "link").symlink_to("home")
    for path in (host.root / "home", link):
        os.lchown(path, OTHER_USER, -1)
    host.install("generic", link / "etcd/etcdctl.env", unit="generic.service")
    host.fields |= {"directory": link / "etcd", "owner": str(OTHER_USER)}
    return host.members.client("generic")


def new_vip_manager(host):
    address = "ip: 192.0.2.1\nnetmask: 24\ninterface: eth0\n"
    host.server.write("vip.yml", address + "dcs-type: etcd\ntrigger-key: /pg/main/leader\n")
    host.install("vip-manager", "vip.yml", restart=True)
    host.add_neighbours(_DIRECTORY)
    return host.members.client("vip-manager")


def vip_manager(host):
    return _delivered(host, new_vip_manager(host))


def vip_manager_with_former_names(host):
    bundle = new_vip_manager(host)
    host.config.write_text(host.server.copy(bundle, _DIRECTORY).replace("etcd-user", "etcd_user"))
    return bundle


def generic(host):
    host.install("generic", f"{_DIRECTORY}/etcdctl.env", unit="generic.service", restart=True)
    return _delivered(host, host.members.client("generic"))
