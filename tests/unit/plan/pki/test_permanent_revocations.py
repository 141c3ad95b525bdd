"""A finished revocation outlasts a stack file that omits it, and an unfinished one is undone."""

import copy
from dataclasses import replace
from functools import cache

import pytest

from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import Restore, resource_types
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.machines.unreachable import mark_absent
from etcd_component.preview.changes.summary import summarize
from etcd_component.state.last_update import parse
from tests.unit.helpers.clients.simulated_servers import MAIN
from tests.unit.helpers.codes import Code
from tests.unit.helpers.pki.client_certificates import (
    current,
    declared,
    resource,
    revoked_serials,
    up,
)
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import begun, interrupted_exports

OLD = declared()
NEW = declared(settings={"revoked": ("1f",)}, cert_generation=2, revoked=(1,))


@cache
def first():
    return up(OLD)


@cache
def revoked():
    return up(NEW, first())


def both():
    return {current(first()), 0x1F}


def warnings(state, model):
    found = run_stages(stack_plan_of(parse(state), model), CheckStage.ADVICE).warnings
    return [each for each in found if each.code in {"revocation-stays", "generation-revoked"}]


def without(state, *ends):
    kept = [each for each in state["deployment"]["resources"] if not each["urn"].endswith(ends)]
    return {"deployment": {"resources": kept}}


def with_resource_of(state, former, name):
    """The state in which the resources of this name are as in an earlier one."""
    old = [each for each in former["deployment"]["resources"] if each["urn"].endswith(f"::{name}")]
    return {"deployment": {"resources": [*without(state, name)["deployment"]["resources"], *old]}}


def test_the_former_file_changes_nothing_and_is_not_refused():
    assert not refused(parse(revoked()), OLD)
    assert not summarize(stack_plan_of(parse(revoked()), OLD)).has_changes
    state = revoked()
    for model in (OLD, OLD, NEW):
        state = up(model, state)
        assert (revoked_serials(state), current(state)) == (both(), current(revoked()))
        assert parse(state).commands == parse(revoked()).commands


def test_an_omission_warns_once_and_a_revoked_generation_until_it_is_corrected():
    stays = Code("revocation-stays", entries="1f and tool:1")
    generation = Code("generation-revoked", client="tool", number=1, kept=2)
    assert warnings(revoked(), NEW) == []
    assert warnings(revoked(), OLD) == [stays, generation]
    state = up(OLD, revoked())
    assert warnings(state, OLD) == [generation]
    assert warnings(state, declared(cert_generation=2)) == []


def test_the_words_of_the_warnings():
    stays, generation = map(str, warnings(revoked(), OLD))
    assert "1f and tool:1 are no longer listed as revoked, but a revocation is permanent" in stays
    assert generation.endswith(
        "cert_generation of tool is 1, which is revoked for good, so the client keeps generation 2;"
        " pull the current project, or set the generation to 2"
    )


def test_a_new_certificate_cures_a_mistake():
    state = up(declared(cert_generation=3), revoked())
    assert current(state) not in {current(revoked()), *revoked_serials(state)}
    assert revoked_serials(state) == both()


def lost(model):
    return replace(model, instances=(model.instances[0], replace(model.instances[1], lost=True)))


@pytest.mark.parametrize(
    "model",
    [declared(3), declared(settings={"restore": Restore(1, "etcd-1", survivor="etcd-1")})],
    ids=["join", "restore"],
)
def test_an_operation_with_the_former_file_installs_the_whole_list(model):
    assert revoked_serials(up(model, revoked())) == both()


def test_a_member_that_was_left_out_keeps_nothing_open_and_gets_the_list_later():
    state = up(mark_absent(NEW, NEW.instances[1:]), first())
    state = with_resource_of(state, first(), "etcd-2-tls")
    assert revoked_serials(up(OLD, state)) == both()
    # The next update no longer leaves the member out, and is interrupted before it gets there.
    assert revoked_serials(up(OLD, begun(state, up(OLD, state)))) == both()


def test_a_lost_member_keeps_nothing_open():
    state = with_resource_of(up(lost(NEW), first()), first(), "etcd-2-tls")
    assert plan_of(parse(state), lost(OLD)).pki.revocations.permanent.entries == ("1f", "tool:1")


@pytest.mark.parametrize("deleted", [("-tls",), ("etcd:tool", "tool:2", "serials-1", "serials-2")])
def test_a_destroy_of_some_resources_lifts_nothing(deleted):
    state = up(OLD, without(revoked(), *deleted))
    assert revoked_serials(state) == both()
    assert current(state) not in both()


def test_a_client_that_is_removed_and_returns_starts_anew():
    state = up(OLD, up(cluster(2), up(OLD, revoked())))
    for each in (state, up(OLD, state)):
        assert revoked_serials(each) == {*both(), current(revoked())}
        assert current(each) == current(state)
        assert warnings(each, OLD) == []


def test_a_replacement_can_be_undone_until_the_previous_key_is_deleted():
    after = up(declared(cert_generation=2, revoked=(1,)), first())
    points = [("begun", begun(first(), after)), *interrupted_exports(first(), after)]
    for point, state in [*points, ("before the deletions", _before_deletions(after))]:
        plan = plan_of(parse(state), OLD)
        assert (plan.cluster, plan.pki.revocations.labels) == (OLD, ()), point
    assert "tool:1 are no longer revoked" in summarize(stack_plan_of(parse(state), OLD)).text


def _before_deletions(after):
    key = resource(first(), resource_types.PRIVATE_KEY, f"etcd:tool{CERT_SUFFIX}")
    return {"deployment": {"resources": [*after["deployment"]["resources"], key]}}


def test_a_revocation_that_stopped_before_the_last_member_can_be_undone():
    model = declared(settings={"revoked": ("1f",)})
    state = with_resource_of(up(model, first()), first(), "etcd-2-tls")
    assert revoked_serials(up(OLD, state)) == set()


def test_the_serial_number_of_a_certificate_in_use_can_be_taken_back():
    """Without a preview, the members get the list before that mistake is refused."""
    model = declared(settings={"revoked": (f"{current(first()):x}",)})
    assert revoked_serials(up(OLD, up(model, first()))) == set()


def test_a_rotation_can_be_undone_while_it_waits_for_a_server():
    old = cluster(1, clients=(replace(MAIN, name="tool"),))
    new = cluster(1, clients=(replace(MAIN, name="tool", cert_generation=2, revoked=(1,)),))
    before = up(old)
    state = copy.deepcopy(up(new, before))
    assert revoked_serials(up(old, state)) == set()
    released = {"handovers": {"number": 1, "unfinished": []}}
    resource(state, resource_types.CLUSTER, "etcd")["outputs"] |= released
    assert revoked_serials(up(old, state)) == {current(before)}
    assert not plan_of(parse(state), old).delivery.hold


def test_what_release_0_4_has_revoked_stays_so():
    state = copy.deepcopy(revoked())
    del resource(state, resource_types.PKI, "etcd")["outputs"]["revocations"]
    assert revoked_serials(up(OLD, state)) == both()


def test_a_list_that_is_full_takes_no_more_serial_numbers(monkeypatch):
    monkeypatch.setattr("etcd_component.plan.pki.permanent_revocations.MAX_LIST_BYTES", 1)
    assert not refused(parse(revoked()), OLD)
    (refusal,) = refused(parse(revoked()), declared(settings={"revoked": ("2f",)}))
    assert refusal == Code("too-many-revocations", new="2f", count=1)
    assert str(refusal).endswith("rotate the CA, which ends all its certificates")
