"""Three nodes with a cluster of Pigsty, and a program that adopts it."""

from dataclasses import replace

import pulumi
import pytest

from dev.authority import Authority, unlocked
from etcd_component import InvalidInventory
from etcd_component.etcd_api.members import Member
from etcd_component.inventory import Configuration
from etcd_component.observe.existing_etcd import adoption as inspecting
from etcd_component.resources.engine import run
from etcd_component.resources.review import observation, phases
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.shared.adoption.found import ACCEPTED, Access, Found, Port
from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.status.discovery import patroni_scopes
from etcd_component.status.discovery.inspection import Inspection
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import recorded, run_after
from tests.unit.helpers.state.exported import export

ID, VERSION, PASSWORD = "cdf818194e3a8c32", "3.6.14", "the password in a file"
CA = Authority()
NEW = LastUpdate()
LAST_STEPS = ("etcd-1-adopted", "etcd-2-adopted", "etcd-3-adopted", "etcd-adoption-finished")
AFTER_FIRST_MEMBER = ("2-member", "3-member", "rollout", "certified", "access", *LAST_STEPS)


def address(seq):
    return f"10.10.10.{seq}"


def running(seq, **fields):
    """A healthy member as Pigsty leaves it."""

    def port(number):
        url, names = f"https://{address(seq)}:{number}", (address(seq), f"etcd-{seq}")
        return Port((url,), (url,), cert_pem="cert", ca_pem=CA.pem, names=names)

    members = tuple(
        Member(
            n, f"etcd-{n}", (f"https://{address(n)}:2380",), (f"https://{address(n)}:2379",), False
        )
        for n in (1, 2, 3)
    )
    found = Found(
        100,
        unit="etcd.service",
        version=VERSION,
        origin="pigsty",
        settings={"election-timeout": "5000"},
        name=f"etcd-{seq}",
        data_dir="/data/etcd",
        client=port(2379),
        peer=port(2380),
        cluster_id=int(ID, 16),
        member_id=seq,
        members=members,
        access=Access(enabled=True, login=ACCEPTED, root_password=PASSWORD),
    )
    return replace(found, **fields)


class Site:
    """Three nodes, and a program that reviews an inventory of them."""

    def __init__(self, read, context):
        self._read, self._context = read, context
        self.previous, self.is_preview, self.printed, self.requests = NEW, True, [], []
        self.run_on_all()

    def run_on_all(self, **fields):
        self.nodes = {address(seq): (running(seq, **fields),) for seq in (1, 2, 3)}

    def inspect(self, nodes, request):
        self.requests.append(request)
        return [Inspection(node, self.nodes.get(node.address, ())) for node in nodes]

    def review(self, hosts=(1, 2, 3), **variables):
        """The reviewed cluster. None deletes a variable."""
        own = {"etcd_adopt": ID, "etcd_ca_cert": CA.pem, "etcd_ca_key": unlocked(CA.key)}
        group = {
            "hosts": hosts
            if isinstance(hosts, dict)
            else {address(n): {"etcd_seq": n} for n in hosts},
            "vars": {name: value for name, value in (own | variables).items() if value is not None},
        }
        context = replace(self._context, previous=stack_record(self.previous))
        clusters, _ = self._read({"etcd": group}, context=context)
        self.printed.clear()
        review = UpdateReview(Configuration(clusters, (), drift=False)).perform()
        return review.configuration.clusters[0]

    def refusal(self, *arguments, **variables):
        with pytest.raises(InvalidInventory) as raised:
            self.review(*arguments, **variables)
        return str(raised.value)

    def up(self, *arguments, without=(), **variables):
        """Run an update that creates all resources but those whose names end like `without`."""
        self.cluster = self.review(*arguments, **variables)
        recording = recorded(self.cluster, before=self.previous)
        self.exported = export(
            recording, revealed=True, without=lambda each: each.name.endswith(without)
        )
        self.previous = parse(self.exported)
        return recording


@pytest.fixture
def site(read, context, monkeypatch):
    site = Site(read, context)
    as_in_a_real_run(monkeypatch, phases)
    monkeypatch.setattr(observation, "silent_ports", lambda _: [])
    monkeypatch.setattr(observation.uploads, "observe", lambda _: {})
    monkeypatch.setattr(inspecting, "inspect", site.inspect)
    monkeypatch.setattr(
        patroni_scopes, "read", lambda nodes, _: [*map(patroni_scopes.MachineAnswer, nodes)]
    )
    monkeypatch.setattr(run, "current", lambda: run_after(site.previous))
    for level in ("info", "warn"):
        monkeypatch.setattr(pulumi, level, site.printed.append)
    review = site.review

    def in_a_run(*arguments, **variables):
        with monkeypatch.context() as patch:
            patch.setattr(pulumi.runtime, "is_dry_run", lambda: site.is_preview)
            return review(*arguments, **variables)

    site.review = in_a_run
    return site
