"""What a credential rotation holds is no drift, but a hold without a rotation is."""

import base64
from dataclasses import replace

from dev.authority import Authority
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.pki import certificates
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.collect.access import UsersAndRoles
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import exported, healthy, plain_certificates, with_facts

__all__ = ["plain_certificates"]

HOLD = Hold(("pg",), ("pg",), ("a",))


def messages(recorded, spared):
    crl = Authority().crl(10, 11)
    (wanted,) = desired.read(exported(cluster(1)), "test")
    (member,) = wanted.members
    files = replace(member.files, revoked=base64.b64encode(crl).decode(), hold=recorded)
    seen = healthy(replace(wanted, members=(replace(member, files=files),)))
    users = UsersAndRoles(dict.fromkeys(("pg", "pg+interim-1"), frozenset()), {"pg": frozenset()})
    seen = replace(seen, status=replace(seen.status, access=users))
    in_use = base64.b64encode(certificates.without_serials(crl, spared, b"")).decode()
    findings = analyze(with_facts(seen, 1, hold=HOLD, revoked=in_use)).findings
    return "\n".join(each.message for each in findings)


def test_what_is_held_is_no_drift_before_or_after_its_release():
    assert messages(HOLD, ["a"]) == messages(HOLD, []) == ""


def test_a_hold_excuses_no_other_certificate():
    assert "(revoked.crl) differs" in messages(HOLD, ["a", "b"])


def test_a_hold_without_a_rotation_is_reported():
    found = messages(Hold(), ["a"])
    assert "still keeps user pg and role pg and certificate a valid" in found
    assert "user pg, pg+interim-1 and role pg" in found
