"""An adopted member is switched to our unit only with the data that was claimed."""

from types import SimpleNamespace

import pytest

from etcd_component.agent.decide.adoption_record import SWITCHING, Adoption
from etcd_component.agent.lifecycle import switch
from etcd_component.agent.member import software
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import JoinOptions
from etcd_component.agent.system.output import Refusal
from etcd_component.agent.system.waits import Waits
from tests.unit.agent.etcd.test_wal import metadata
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]


@pytest.fixture
def switched(machine, monkeypatch):
    """A member of cluster `ab` awaits its switch; the list gets an entry when that begins."""
    machine.configure()
    machine.write(machine.paths.staged_unit, "[Service]\n")
    markers.note_adoption(machine.paths, Adoption("ab", SWITCHING, version="3.6.16"))
    begun = []
    monkeypatch.setattr(software, "link_version", lambda *_: None)
    monkeypatch.setattr(switch, "_switch", lambda *given: begun.append(given))
    return begun


def join(machine, cluster_id, adopt):
    if cluster_id:
        machine.have_data()
        (machine.root / "data/member/wal/0.wal").write_bytes(metadata(cluster=cluster_id))
    run = SimpleNamespace(options=JoinOptions(adopt=adopt), waits=Waits())
    switch.switch_if_adopted(run, Instance.load(machine.paths), None)


@pytest.mark.parametrize("adopt", ["", "ab", "00AB"])
def test_the_claimed_member_is_switched(machine, switched, adopt):
    join(machine, 0xAB, adopt)
    assert switched


@pytest.mark.parametrize(
    ("cluster_id", "adopt", "message"),
    [
        (0xCD, "", "holds a member of cluster cd, but cluster ab is to be adopted"),
        (0xCD, "cd", "holds a member of cluster cd, but cluster ab is to be adopted"),
        (0xAB, "cd", "holds a member of cluster ab, but cluster cd is to be adopted"),
        (0, "ab", "holds no member, but cluster ab is to be adopted"),
    ],
)
def test_other_data_is_not_switched(machine, switched, cluster_id, adopt, message):
    with pytest.raises(Refusal, match=message):
        join(machine, cluster_id, adopt)
    assert not switched
