"""Members on the fake machine before and after an adoption switches their unit."""

from types import SimpleNamespace

import pytest

from etcd_component.agent.lifecycle import switch
from etcd_component.agent.member.installation import software
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import JoinOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.adoption.adoption_record import SWITCHED, SWITCHING, NodeAdoption
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_cluster import VERSION
from tests.unit.agent.fake_system import OUR_UNIT, THEIR_UNIT
from tests.unit.agent.wal_files import metadata
from tests.unit.helpers.etcd import running

FORMER, HAND_BACK = "former.service", "hand-back --name etcd-1 --yes"


@pytest.fixture
def adopted(joined):
    """A member that our unit runs, while its adoption has not finished."""
    joined.install_etcd("usr/bin", VERSION)
    joined.write(paths.UNITS / FORMER, THEIR_UNIT)
    joined.write(joined.paths.staged_unit, OUR_UNIT)
    pki, bundle = joined.root / "former", running.CA.pem
    for directory in (pki, joined.paths.pki):
        for name in ("server.crt", "server.key"):
            joined.write(directory / name, f"{name} in {directory.name}")
        joined.write(directory / "ca.crt", bundle)
    record = NodeAdoption(
        "ab",
        SWITCHED,
        unit=FORMER,
        user="etcd",
        program=f"{joined.root}/usr/bin/etcd",
        version=VERSION,
        peer_ca_file=f"{pki}/ca.crt",
        peer_cert_file=f"{pki}/server.crt",
        peer_key_file=f"{pki}/server.key",
    )
    markers.note_adoption(joined.paths, record)
    return joined


@pytest.fixture
def switched(machine, monkeypatch):
    """A member of cluster `ab` awaits its switch; the list gets an entry when that begins."""
    machine.configure()
    machine.write(machine.paths.staged_unit, "[Service]\n")
    markers.note_adoption(machine.paths, NodeAdoption("ab", SWITCHING, version="3.6.16"))
    begun = []
    monkeypatch.setattr(software, "link_version", lambda *_: None)
    monkeypatch.setattr(switch, "_switch", lambda *given: begun.append(given))
    return begun


def join(machine, cluster_id, adopt):
    if cluster_id:
        machine.have_data()
        (machine.root / "data/member/wal/0.wal").write_bytes(metadata(cluster=cluster_id))
    run = SimpleNamespace(options=JoinOptions(adopt=adopt), waits=Waits())
    switch.switch_if_adopted(
        run, Instance.load(machine.paths), node_state.read(machine.paths), None
    )
