"""What a rotation holds and who succeeds it, if only a part of the state records the client."""

from dataclasses import replace

import pytest

from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import Permission
from etcd_component.plan.delivery import rotations
from etcd_component.plan.delivery.types import CredentialRotation, CredentialRotations, DeliveryPlan
from etcd_component.shared.access.hold import Hold
from tests.unit.helpers.plan.demotions import used
from tests.unit.plan.delivery.client_reports import APP, HOSTED, VIP
from tests.unit.plan.delivery.reviews import review

NEXT = replace(HOSTED, name="next")
HELD = CredentialRotation("pg", "patroni", "/pg/main/", Hold(("pg",)), ("pg",))


def planned(*clients, before=(HOSTED,), declared=None, **access):
    """Return the rotations of an edit, after replacing these parts of the record."""
    (plan,) = review(used(clients=clients), clients=before).clusters
    previous = replace(plan.previous, access=replace(plan.previous.access, **access))
    if declared is not None:
        previous = replace(previous, declared={**previous.declared, **declared})
    return rotations.build_plan(previous, plan.cluster, plan.pki.revocations).rotations


def with_prefix(name, prefix):
    return replace(HOSTED, name=name, permission=Permission("readwrite", "prefix", prefix))


@pytest.mark.parametrize("source", ["declared", "applied_passwords", "managed"])
def test_a_user_is_held_if_any_part_of_the_state_has_it(source):
    missing = {"declared": {"users": {}}, "applied_passwords": {}, "managed": {}}
    del missing[source]
    assert planned(NEXT, **missing).hold.users == ("pg",)


def test_the_user_of_a_certificate_is_held_if_only_the_certificate_is_recorded():
    before = replace(APP, login="certificate")
    found = planned(APP, before=(before,), declared={"users": {}}, managed={})
    assert found.hold.users == ("app" + CERT_SUFFIX,)


def test_a_held_user_keeps_its_other_removed_roles():
    declared = {"users": {"pg": ["extra"]}, "roles": {"extra": []}}
    assert planned(NEXT, declared=declared).hold.roles == ("extra",)


def test_both_names_of_an_unfinished_rename_are_held_when_the_client_is_deleted():
    rename = replace(HELD, client="old", hold=Hold(("old",)))
    assert planned(rotations=CredentialRotations((rename,))).hold.users == ("old", "pg")


def test_a_new_client_for_all_the_keys_is_the_only_successor():
    other = replace(HOSTED, name="other")
    assert planned(NEXT, other, before=(HOSTED, other)).for_client("pg").successors == ("next",)


def test_the_password_of_another_client_begins_no_rotation():
    assert not planned(replace(APP, password="another one"), HOSTED).unfinished


def test_no_password_is_held_while_authentication_is_off():
    (plan,) = review(used(clients=(replace(HOSTED, password_generation=2),))).clusters
    previous = replace(plan.previous, adoption=replace(plan.previous.adoption, is_auth_off=True))
    assert not rotations.build_plan(previous, plan.cluster, plan.pki.revocations).hold


@pytest.mark.parametrize(
    ("clients", "successors"),
    [
        ([with_prefix("wider", "/pg/")], ("wider",)),
        ([with_prefix("group", "/pg/main/0/")], ("group",)),
        ([APP, NEXT], ("next",)),
        ([APP, with_prefix("other", "/pg/other/")], ("app",)),
        ([replace(VIP, name="vip")], None),
    ],
)
def test_a_half_created_client_is_succeeded_by_one_with_the_same_access(clients, successors):
    found = planned(*clients, declared={"clients": {}}).for_client("pg")
    assert (found and found.successors) == successors


def test_an_established_client_does_not_decide_the_kind_of_a_half_created_one():
    declared = {"clients": {"pg": "patroni"}}
    found = planned(HOSTED, replace(APP, name="tool"), before=(HOSTED, APP), declared=declared)
    assert found.for_client("app").successors == ("tool",)


def test_neither_a_plain_role_nor_an_encrypted_one_is_taken_for_a_client():
    roles = {"plain": [["readwrite", "prefix", "/pg/"]], "pg": None}
    managed = {"role": roles, "user": {"plain": ["plain"]}}
    assert not planned(NEXT, declared={"clients": {}}, managed=managed).unfinished


def test_a_held_password_is_no_rename_and_concerns_only_its_client():
    plan = DeliveryPlan(rotations=CredentialRotations((HELD,)))
    assert not plan.former_names("pg")
    assert plan.changes_password(HOSTED)
    assert not plan.changes_password(APP)
    assert not plan.changes_password(replace(HOSTED, login="certificate"))
