"""Clusters that a walk adopts: one of Pigsty at its start, and its own after it lost the state."""

from __future__ import annotations

import base64
import secrets
from collections.abc import Iterator
from dataclasses import replace

from cryptography import x509

from dev.nodes import foreign
from dev.walk.model import MONITOR, WRITER, Cluster
from dev.walk.operations.access import edited
from dev.walk.site import Site

_PKI = "/etc/etcd/etcd/pki"


def begin_with_pigsty(site: Site, cluster: Cluster) -> str:
    """Build the cluster as Pigsty does, and start its clients. Returns its ID."""
    version = cluster.variables["etcd_version"]
    former = foreign.pigsty(site.lab, len(cluster.hosts), version=version)
    password = secrets.token_hex()
    former.add_user(WRITER, password, "/walk/")
    certificate, key = former.client_pair
    endpoints = [f"{former.address(seq)}:2379" for seq in former.seqs]
    access = {"endpoints": endpoints, "ca": former.ca_cert, "cert": certificate, "key": key}
    site.log_in_as(access | {"user": "root", "password": former.password})
    site.serve_as(access | {"user": WRITER, "password": password, "keys": "/walk/"})
    site.former_ca, site.passwords = former.ca_cert, {f"etcd_clients.{WRITER}": password}
    return former.cluster_id


def lose_state(site: Site, cluster: Cluster) -> Cluster:
    """Go on with a new stack, which knows what clients and nodes know. Returns its inventory."""
    node = next(iter(cluster.voters.values())).node
    passwords = site.stack.output("user_passwords")
    site.passwords = {
        f"{variable}.{name}": passwords[name]
        for variable in ("etcd_clients", "etcd_users")
        for name in cluster.variables.get(variable, {})
    }
    if not cluster.own_ca:
        site.former_ca = site.shell(node, f"cat {_PKI}/ca.crt")
    if cluster.watched:
        site.shell(MONITOR, "etcd-monitor uninstall --yes")
    revoked = x509.load_der_x509_crl(
        base64.b64decode(site.shell(node, f"base64 {_PKI}/revoked.crl"))
    )
    if site.shell(node, "find /etc/etcd -maxdepth 1 -name server.key"):
        cluster = cluster.using(etcd_pigsty_paths=True)
    if cluster.is_guarded_by_default:  # Otherwise its destroy would not reach the nodes.
        site.stack.pulumi("state", "unprotect", "--all", "--yes")
    site.replace_stack()
    return cluster.using(etcd_revoked=[f"{each.serial_number:x}" for each in revoked] or None)


def edits(site: Site, cluster: Cluster, cluster_id: str) -> Iterator[Cluster]:
    """The inventories from the adoption to an ordinary `cluster`, with its own CA and passwords."""
    cluster = replace(cluster, before=None)
    adopting = cluster
    for user in site.passwords:
        # A password is either given or generated.
        variable, _, name = user.partition(".")
        entry = dict(cluster.variables[variable][name])
        entry.pop("password_generation", None)
        adopting = edited(adopting, variable, name, entry)
    yield adopting.using(etcd_adopt=cluster_id)
    if site.former_ca:
        yield adopting.using(etcd_ca_trusted=["external", 1], etcd_ca_signing=1)
    site.former_ca, site.passwords = "", {}
    yield cluster
