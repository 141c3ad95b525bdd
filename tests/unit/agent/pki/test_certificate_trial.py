"""At which members a new certificate is tested, and the messages if one rejects it."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.pki import certificate_trial
from etcd_component.agent.pki.certificate_trial import check_new_certificate
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import NodeOptions
from etcd_component.etcd_api.errors import ApiError, CertificateRefused, ConnectionRefused
from etcd_component.etcd_api.members import Member
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.helpers.codes import refuses

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["machine"]

OWN, OTHER = "https://10.0.0.1:2380", "https://10.0.0.2:2380"
MEMBERS = (
    Member(1, "etcd-1", (OWN,), ("https://10.0.0.1:2379",)),
    Member(2, "", (OTHER,), ()),
)


def ca(name: str) -> str:
    return f"-----BEGIN CERTIFICATE-----\n{name}\n-----END CERTIFICATE-----\n"


@dataclasses.dataclass
class Cluster:
    """The members, and whether they accept the new certificate."""

    machine: Machine
    members: tuple[Member, ...] | None = MEMBERS
    rejecting: frozenset[str] = frozenset()
    """Peer URLs of members that reject the new certificate."""
    tested: list[str] = dataclasses.field(default_factory=list)

    def attempt(self, pki: Path, url: str) -> ApiError | None:
        if pki != self.machine.paths.pki:
            self.tested.append(url)
        is_rejected = pki != self.machine.paths.pki and url in self.rejecting
        return ApiError("bad certificate") if is_rejected else None

    def try_certificate(self, bundle: str = "", repair: int = 0) -> list[str]:
        """Test a new certificate. Returns the peer URLs it was tested at. Raises Refusal."""
        new = self.machine.root / "new"
        self.machine.write(new / "ca.crt", bundle or ca("a"))
        instance = Instance.load(self.machine.paths)
        check_new_certificate(
            instance, node_state.read(instance.paths), new, NodeOptions(repair=repair)
        )
        return list(dict.fromkeys(self.tested))


@pytest.fixture
def cluster(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    machine.configure("membership\n")
    machine.write(machine.paths.pki / "ca.crt", ca("a"))
    machine.unit = dataclasses.replace(machine.unit, active="active")
    fake = Cluster(machine)

    def members(_client: EtcdClient, url: str) -> tuple[Member, ...]:
        assert url == OWN
        if fake.members is None:
            raise ConnectionRefused("connection refused")
        return fake.members

    monkeypatch.setattr(EtcdClient, "members", members)
    monkeypatch.setattr(certificate_trial, "_connect", fake.attempt)
    monkeypatch.setattr(certificate_trial, "_PAUSE", 0)
    return fake


def test_new_certificate_is_tested_at_all_members(cluster: Cluster) -> None:
    assert cluster.try_certificate() == [OWN, OTHER]


def test_member_that_rejects_the_new_certificate_is_named(cluster: Cluster) -> None:
    cluster.rejecting = frozenset([OTHER])
    message = (
        r"etcd-1: member-2 at https://10.0.0.2:2380 accepts the current certificate but not the"
    )
    with pytest.raises(Refusal, match=message):
        cluster.try_certificate()


def test_member_whose_clock_is_a_little_behind_is_waited_for(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    errors = [CertificateRefused("certificate expired")] * 10

    def attempt(pki: Path, _: str) -> ApiError | None:
        return errors.pop() if errors and pki.name == "new" else None

    monkeypatch.setattr(certificate_trial, "_connect", attempt)
    cluster.try_certificate()
    assert errors == []


@pytest.mark.parametrize("bundle", [ca("a"), ca("b")])
def test_member_whose_clock_is_far_behind_is_not_reported_as_a_ca_error(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch, bundle: str
) -> None:
    def attempt(pki: Path, url: str) -> ApiError | None:
        is_early = pki.name == "new" and url == OTHER
        return CertificateRefused("certificate expired") if is_early else None

    monkeypatch.setattr(certificate_trial, "_connect", attempt)
    monkeypatch.setattr(certificate_trial, "CLOCK_SECONDS", 0)
    with pytest.raises(Refusal, match=r"not valid by the clock of member-2 .* chrony"):
        cluster.try_certificate(bundle)


def test_refusal_names_a_ca_missing_from_the_new_bundle(cluster: Cluster) -> None:
    cluster.rejecting = frozenset([OTHER])
    with pytest.raises(Refusal, match="the new bundle lacks a CA that members trust now"):
        cluster.try_certificate(ca("b"))


def test_repair_skips_the_certificate_test_at_the_repaired_member(cluster: Cluster) -> None:
    cluster.rejecting = frozenset([OWN])
    with pytest.raises(Refusal):
        cluster.try_certificate()
    cluster.tested.clear()
    assert cluster.try_certificate(ca("b"), repair=1) == [OTHER]
    # The other members never trusted a CA that was installed by hand.
    cluster.rejecting = frozenset([OTHER])
    with refuses("new-certificate-rejected"):
        cluster.try_certificate(ca("b"), repair=1)


@pytest.mark.parametrize("active", ["active", "inactive"])
def test_without_a_member_list_the_known_peers_are_tested(cluster: Cluster, active: str) -> None:
    cluster.members = None
    cluster.machine.unit = dataclasses.replace(cluster.machine.unit, active=active)
    cluster.machine.write(cluster.machine.paths.known_peers, f"etcd-2={OTHER}\n")
    assert cluster.try_certificate() == ([OWN, OTHER] if active == "active" else [OTHER])


def test_new_certificate_needs_a_member_list_while_the_member_runs(cluster: Cluster) -> None:
    cluster.members = ()
    with pytest.raises(
        Refusal, match="the member list cannot be read, so the new certificate was not"
    ):
        cluster.try_certificate()
    cluster.machine.unit = dataclasses.replace(cluster.machine.unit, active="inactive")
    assert cluster.try_certificate() == []
