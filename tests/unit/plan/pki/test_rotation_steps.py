"""Wherever the way to logins by certificate stops, deleted lines get one message that works."""

import itertools
from dataclasses import replace
from functools import cache

import pytest

from dev.authority import Authority
from etcd_component.advice.remedy import UP, Edit, EditKind, steps
from etcd_component.advice.text import render_for_arguments
from etcd_component.plan.checks import CheckStage
from etcd_component.plan.pki import ca_rotation
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.pki import CertificateRecord, PkiRecord
from tests.unit.helpers.codes import Code
from tests.unit.helpers.pki.cert_logins import ON, ROTATION, errors, exported
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.plan.problems import advice_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import interrupted

CAS = {number: Authority(name=f"CA {number}") for number in (1, 2, 3)}


@cache
def leaf(ca):
    return CAS[ca].issue_client()[0]


def after(edit):
    """The record after a complete update."""
    model = cluster(2, **edit)
    listed, signer = model.settings.authorities, model.settings.signer
    bundle, names = "".join(CAS[each].pem for each in listed), ("etcd-1", "etcd-2")
    files = {"ca.crt": bundle, "server.crt": leaf(signer)}
    pki = PkiRecord(
        bundle,
        generated_cas={each: CertificateRecord(CAS[each].pem) for each in listed},
        signers=frozenset({CAS[signer].pem}),
        certificates=dict.fromkeys(names, CertificateRecord(leaf(signer), chain=CAS[signer].pem)),
        is_certified=True,
        signing=frozenset({str(signer)}),
        trusted=frozenset({ca_rotation.trusted_labels(model)} - {()}),
    )
    instances = {name: InstanceRecord(name, "etcd", is_member=True, pki=files) for name in names}
    return ClusterRecord("etcd", instances=instances, pki=pki)


def half(before, edit, *, is_recorded=True):
    """The update has issued the certificates, and has reached the first node."""
    new = after(edit)
    cas = before.pki.generated_cas | new.pki.generated_cas
    pki = replace(
        before.pki, bundle=new.pki.bundle, generated_cas=cas, certificates=new.pki.certificates
    )
    reached = {"etcd-1": new.instance("etcd-1")} if is_recorded else {}
    return replace(before, pki=pki, instances=before.instances | reached)


def problems(record, edit):
    return [*ca_rotation.refuse_skipped_steps(plan_of(record, cluster(2, **edit)))]


def updates(fix, edit):
    """The settings of each update that a remedy asks for."""
    for step in steps(fix):
        if isinstance(step, Edit):
            value = None if step.value is EditKind.DELETE else step.value
            edit = edit | {step.parameter.removeprefix("etcd_"): value}
        elif step == UP:
            yield edit


def stay_connected(*records):
    """Whether each of these members trusts the certificate of each."""
    files = [each.pki for record in records for each in record.instances.values()]
    signers = [ca for ca in CAS if any(each["server.crt"] == leaf(ca) for each in files)]
    return all(CAS[ca].pem in each["ca.crt"] for ca in signers for each in files)


@pytest.mark.parametrize("stage", ["unrecorded", "half", "done"])
@pytest.mark.parametrize(("first", "second"), [*itertools.pairwise(ROTATION), ROTATION[2:0:-1]])
def test_each_edit_is_safe_or_gets_a_way_that_is(first, second, stage):
    for edit in (*ROTATION, {"ca_signing": 1}, {"ca_trusted": (3,)}):
        record = nodes = after(second) if stage == "done" else half(after(first), second)
        if stage == "unrecorded":
            record = half(after(first), second, is_recorded=False)
        found = problems(record, edit)
        way = [*updates(found[0].remedy, edit)] if found else [edit]
        for each in way:
            assert problems(record, each) == []
            assert stay_connected(nodes, after(each)), (edit, each)
            record = nodes = after(each)
        if Code("rotation-already-done") not in advice_of(*found):
            assert record.pki == after(edit).pki


def test_reverting_the_second_step_takes_two_updates():
    (found,) = problems(half(after(ROTATION[1]), ROTATION[2]), {})
    assert found.text == (
        "CA 2 would no longer be trusted (etcd_ca_trusted), but after an unfinished update, members"
        " or clients may have its certificates"
    )
    assert found.remedy == (
        "set etcd_ca_trusted: [1, 2] and etcd_ca_signing: 1, and run `pulumi up`; give all clients"
        " their files; then repeat this edit, without etcd_ca_trusted and etcd_ca_signing, and run"
        " `pulumi up`"
    )
    assert "`ca_trusted=[1, 2]`" in render_for_arguments(found.remedy)


def test_lines_that_are_deleted_after_a_rotation_are_to_be_kept():
    (found,) = problems(after(ROTATION[3]), {})
    assert found.remedy == (
        "set etcd_ca_trusted: [2] and etcd_ca_signing: 2, and run `pulumi up`. CA 1 no longer"
        " exists, so keep these settings"
    )


def test_a_certificate_that_only_a_node_still_has_keeps_its_ca():
    record = half(half(after(ROTATION[1]), ROTATION[2]), ROTATION[1], is_recorded=False)
    assert problems(record, {})[0] == Code("removed-ca-still-in-use", dropped="2")


@pytest.mark.parametrize("left", [{}, {"cert_logins": True}])
def test_lines_that_are_deleted_in_the_last_step_get_one_message(left):
    for _, state in interrupted(exported(**ROTATION[3]), exported(**ON)):
        (error,) = refused(state, cluster(3, **left), stage=CheckStage.EDIT)
        (edit,) = updates(error.remedy, left)
        assert edit["ca_trusted"] == (2,)
        assert errors(state, **edit) == []
