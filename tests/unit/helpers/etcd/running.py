"""Running members as an inspection reports them, for the tests of the rules of adoption."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from dev.authority import Authority
from etcd_component.etcd_api.members import Member
from etcd_component.inventory import load
from etcd_component.model import Cluster
from etcd_component.shared.adoption.found import ACCEPTED, PIGSTY, Access, Found, Port

CA, OTHER_CA = Authority(name="former CA"), Authority(name="another CA")
CLUSTER_ID, VERSION = 0x12E45678, "3.6.16"
ACCESS = Access(True, ACCEPTED, "/etc/etcd/etcd.pass", is_listed=True)
SETTINGS = {
    "quota-backend-bytes": "8589934592",
    "auto-compaction-retention": "24h",
    "metrics": "extensive",
}
"""Those in which our defaults differ from etcd's."""


def url(seq: int, port: int) -> str:
    return f"https://10.0.0.{seq}:{port}"


def member(seq: int, name: str = "") -> Member:
    return Member(0xA0 + seq, name or f"etcd-{seq}", (url(seq, 2380),), (url(seq, 2379),))


def found(seq: int = 1, size: int = 3, client=None, peer=None, **fields: Any) -> Found:
    """A healthy member of Pigsty's. `client` and `peer` have fields of its ports."""
    files = Port(
        cert="/etc/etcd/server.crt",
        key="/etc/etcd/server.key",
        ca="/etc/etcd/ca.crt",
        cert_pem="certificate",
        ca_pem=CA.pem,
        names=("localhost", "127.0.0.1", f"10.0.0.{seq}"),
        issuers=(CA.pem,),
    )
    clients = (url(seq, 2379), "https://127.0.0.1:2379")
    peers = (url(seq, 2380),)
    settings = SETTINGS | fields.pop("settings", {})
    settings.setdefault("listen-client-urls", ",".join(clients))
    settings |= {"advertise-client-urls": clients[0], "listen-peer-urls": peers[0]}
    usual = Found(
        700,
        unit="etcd.service",
        version=VERSION,
        origin=PIGSTY,
        settings=settings,
        name=f"etcd-{seq}",
        data_dir="/data/etcd",
        client=replace(files, **{"urls": clients[:1], "listens": clients, **(client or {})}),
        peer=replace(files, **{"urls": peers, "listens": peers, **(peer or {})}),
        cluster_id=CLUSTER_ID,
        member_id=0xA0 + seq,
        members=tuple(map(member, range(1, size + 1))),
        cluster_version="3.6.0",
        access=ACCESS,
    )
    return replace(usual, **fields)


def loaded(inventory: dict[str, Any]) -> tuple[Cluster, ...]:
    return load({"inventory": inventory}.get, {}, offline=True).clusters


def declared(size: int = 3, **variables: Any) -> Cluster:
    """The cluster that adopts those members; a variable that is None is left out."""
    hosts = {f"10.0.0.{seq}": {"etcd_seq": seq} for seq in range(1, size + 1)}
    usual = {"etcd_adopt": f"{CLUSTER_ID:x}", "etcd_version": VERSION, "etcd_ca_cert": CA.pem}
    given = {name: value for name, value in (usual | variables).items() if value is not None}
    return loaded({"etcd": {"hosts": hosts, "vars": given}})[0]
