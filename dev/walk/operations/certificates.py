"""New certificates, and the steps from one CA to the next."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from dev.walk.model import Cluster
from dev.walk.operations.base import Arguments, Operation, Plan


def cas(cluster: Cluster) -> tuple[list[int], int]:
    """The trusted CAs, and the one that signs."""
    trusted = cluster.variables.get("etcd_ca_trusted", [1])
    return trusted, cluster.variables.get("etcd_ca_signing", trusted[0])


class RenewCertificates(Operation):
    """New keys and certificates for all members and clients."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        generation = cluster.variables.get("etcd_cert_generation", 1)
        return Plan(cluster.using(etcd_cert_generation=generation + 1))


class RenewCa(Operation):
    """The stack's own CA gets a new certificate for the same key."""

    weight = 14

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        return Plan(replace(cluster, own_ca=cluster.own_ca + 1)) if cluster.own_ca else None


class RotateCa(Operation):
    """The next of three steps: trust a new CA, let it sign, remove the old one."""

    weight = 4

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if cluster.own_ca:
            return None
        trusted, signing = cas(cluster)
        newest = max(trusted)
        if len(trusted) == 1:
            trusted = [newest, newest + 1]
        elif signing != newest:
            signing = newest
        else:
            trusted = [newest]
        return Plan(cluster.using(etcd_ca_trusted=trusted, etcd_ca_signing=signing))


class SkipCaStep(Operation):
    """Two of these steps in one edit, which would cut off members."""

    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        return {}

    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        if cluster.own_ca:
            return None
        trusted, signing = cas(cluster)
        newest = max(trusted)
        if len(trusted) == 1:
            after = cluster.using(etcd_ca_trusted=[newest, newest + 1], etcd_ca_signing=newest + 1)
        elif signing != newest:
            after = cluster.using(etcd_ca_trusted=[newest], etcd_ca_signing=newest)
        else:
            return None
        return Plan(after, refused="ca")
