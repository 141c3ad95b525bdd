"""The states of a cluster that was adopted without passwords or without its CA's key."""

from dataclasses import replace
from unittest import mock

from dev.authority import Authority
from etcd_component import InvalidInventory
from etcd_component.inventory import Configuration
from etcd_component.model.adoption import Adoption
from etcd_component.model.resource_types import CA_CERTIFICATE, CERTIFICATE, PKI
from etcd_component.resources.engine import run
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.shared.protocol.result import Result
from tests.unit.helpers.program.recording import cluster, recorded, run_after
from tests.unit.helpers.state.exported import state_after

FORMER, GENERATED = Authority(), Authority()
KEPT = FORMER.issue_client(days=400)[0]
KEYLESS = {"ca_cert": FORMER.pem}
RECORD = Adoption("1f", members=("etcd-1", "etcd-2"), version="3.6.14", auth=False)


def adopting(**settings):
    return recorded(cluster(2, adopt="1f", adoption=RECORD, **{"auth": False, **settings}))


def adopted(**settings):
    """The state after an adoption, with real certificates where they are read."""
    recording = adopting(**settings)
    if "ca_key" in settings:
        return state_after(recording)
    stdout = f"{Result(kept_certificate=KEPT).encode()}kept [etcd-node test done]"
    previous = state_after(recording, stdout={f"{name}-tls": stdout for name in RECORD.members})
    pems = {
        CA_CERTIFICATE: {"certPem": GENERATED.pem},
        CERTIFICATE: {"caCertPem": GENERATED.pem},
        PKI: {"bundle": FORMER.pem + GENERATED.pem},
    }
    outputs = {key: {**value, **pems.get(key[0], {})} for key, value in previous.outputs.items()}
    resources = tuple(
        replace(each, urn=each.urn.replace(CA_CERTIFICATE, f"{PKI}${CA_CERTIFICATE}"))
        for each in previous.resources
    )
    return replace(previous, outputs=outputs, resources=resources)


def refusal(previous, size=2, **settings):
    with (
        mock.patch.object(run, "current", return_value=run_after(previous)),
        mock.patch("pulumi.runtime.is_dry_run", return_value=False),
    ):
        try:
            UpdateReview(Configuration((cluster(size, **settings),), (), drift=False)).perform()
        except InvalidInventory as error:
            return str(error)
    return ""
