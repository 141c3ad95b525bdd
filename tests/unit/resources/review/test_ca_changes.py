"""Which changes of the CA are refused, from the inventory to the review."""

from dataclasses import replace

import pytest

from dev.authority import Authority
from etcd_component.model.resource_types import CA_CERTIFICATE, CERTIFICATE, PRIVATE_KEY
from etcd_component.plan import conflicts
from etcd_component.preview.changes.summary import summarize
from tests.unit.helpers.pki.external_cas import (
    EXPIRED,
    OTHER,
    OWN,
    RENEWED,
    VALID,
    after,
    external,
    refusal,
)
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.state.exported import stack_of, state_after


def after_expiry_of_generated(**settings):
    previous, pem = after(**settings), EXPIRED["ca_cert"]
    names = {CA_CERTIFICATE: {"certPem": pem}, CERTIFICATE: {"caCertPem": pem}}
    outputs = {key: {**value, **names.get(key[0], {})} for key, value in previous.outputs.items()}
    return replace(previous, outputs=outputs)


@pytest.mark.parametrize(
    ("before", "desired", "problem"),
    [
        ({}, {"ca_trusted": (2,)}, "only CA 2 would be trusted"),
        ({}, {"ca_trusted": (1, 2), "ca_signing": 2}, "CA 2 cannot sign yet"),
        ({}, OTHER, "only CA external would be trusted"),
        (VALID, OTHER, "not exchanged for another in place"),
        (VALID, {}, "only CA 1 would be trusted"),
        (VALID, external(Authority(name="renamed", key=OWN.key)), "keeps key, subject"),
        (VALID, external(key_id=b"2"), "subjectKeyIdentifier"),
        (EXPIRED, EXPIRED | {"log_level": "warn"}, "its CA has expired"),
        (EXPIRED, EXPIRED | {"size": 4}, "its CA has expired"),
        (EXPIRED, EXPIRED | {"size": 2}, "its CA has expired"),
        (EXPIRED, EXPIRED | {"ca_trusted": ("external", 1)}, "its CA has expired"),
        (EXPIRED, RENEWED | {"version": "3.6.15"}, 'keep "3.6.14"'),
    ],
)
def test_review_refuses(before, desired, problem):
    assert problem in refusal(after(**before), **desired)


@pytest.mark.parametrize(
    ("before", "desired"),
    [
        ({}, {"ca_trusted": (1, 2), "ca_signing": 1}),
        (VALID, RENEWED),
        (VALID, external(key_id=b"1", days=400)),
        (EXPIRED, RENEWED),
        (EXPIRED, OTHER),
        (EXPIRED, {}),
        (EXPIRED | {"safeguard": True}, EXPIRED),
    ],
)
def test_review_accepts(before, desired):
    assert refusal(after(**before), **desired) == ""


@pytest.mark.parametrize("desired", [{}, {"ca_trusted": (2,)}, OTHER])
def test_safeguard_does_not_hold_on_to_an_expired_generated_ca(desired):
    previous = after_expiry_of_generated(safeguard=True)
    assert refusal(previous, safeguard=True, **desired) == ""
    resources = record(cluster(3, safeguard=True, **desired), before=previous).resources
    assert not resources[CA_CERTIFICATE, "etcd-ca"].protect
    assert resources[PRIVATE_KEY, "etcd-ca"].protect == (not desired)


@pytest.mark.parametrize(
    ("before", "desired", "parts"),
    [
        (VALID, RENEWED, ["renewed with the same key", "restart one after another"]),
        (EXPIRED, RENEWED, ["has expired", "renewed with the same key", "at the same time"]),
        (EXPIRED, OTHER, ["etcd_ca_cert is replaced", "the data is kept"]),
    ],
)
def test_preview_describes_it(before, desired, parts):
    text = summarize(stack_plan_of(after(**before), cluster(3, **desired))).text
    assert all(part in text for part in parts), text


@pytest.mark.parametrize("counter", ["repair", "rejoin"])
def test_repair_and_rejoin_wait_for_a_valid_ca(counter):
    model = cluster(3, **EXPIRED)
    raised = tuple(replace(instance, **{counter: 1}) for instance in model.instances)
    model = replace(model, instances=raised)
    assert [*conflicts.refuse_while_ca_is_expired(plan_of(after(**EXPIRED), model))]
    assert not [*conflicts.refuse_while_ca_is_expired(plan_of(state_after(recorded(model)), model))]


def inventory(settings):
    variables = {f"etcd_{name}": value for name, value in settings.items()}
    return {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1}}, "vars": variables}}


def test_expired_ca_is_a_warning_only_if_it_is_in_use_or_not_needed(read, errors, context):
    for change in ({"previous": stack_of(after(**EXPIRED))}, {"needs_ca": False}):
        _, warnings = read(inventory(EXPIRED), context=replace(context, **change))
        assert any("expired on" in warning for warning in warnings)
    for change in ({}, {"previous": stack_of(after(**VALID))}):
        (error,) = errors(inventory(EXPIRED), context=replace(context, **change))
        assert "expired on" in error.problem


def test_renewal_may_be_appended_to_the_expired_certificate(read):
    (model,), _ = read(inventory(RENEWED | {"ca_cert": EXPIRED["ca_cert"] + RENEWED["ca_cert"]}))
    assert model.settings.ca_cert.startswith(RENEWED["ca_cert"])
