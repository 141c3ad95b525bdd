"""The status names the members that still have connections from before a removal."""

from dataclasses import replace

from etcd_component.state.records.disconnects import UNTRIED
from tests.unit.status.observations import members, plain_certificates, with_facts
from tests.unit.status.reports import finding_of, findings

__all__ = ["plain_certificates"]


def pending(since, started):
    seen = with_facts(members(3), 2, started=started)
    return replace(seen, cluster=replace(seen.cluster, pending_disconnects={"etcd-2": since}))


def test_a_pending_restart_is_a_problem_until_etcd_has_started_again():
    assert findings(pending(7, started=7)) == [("disconnect-pending", "etcd-2", "up")]
    assert not finding_of(pending(7, started=7), "disconnect-pending").note
    assert not findings(pending(7, started=8))


def test_a_member_that_no_update_has_asked_gets_a_note():
    assert finding_of(pending(UNTRIED, started=8), "disconnect-pending").note
