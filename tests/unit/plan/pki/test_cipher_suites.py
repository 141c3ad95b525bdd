"""Cipher suites without ECDSA lock out clients with TLS 1.2, however the cluster came about."""

from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.codes import Code
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.adopted_states import refusal
from tests.unit.helpers.state.exported import state_after

RSA, ECDSA = (f"TLS_ECDHE_{kind}_WITH_AES_128_GCM_SHA256" for kind in ("RSA", "ECDSA"))
ONLY_RSA = {"cipher-suites": [RSA]}


def test_a_new_cluster_may_have_only_rsa_unless_nobody_could_connect():
    assert refusal(LastUpdate(), 1, options=ONLY_RSA) == ""
    options = ONLY_RSA | {"tls-max-version": "TLS1.2"}
    assert refusal(LastUpdate(), 1, options=options) == Code("cipher-suites-only-rsa")


def test_only_rsa_is_refused_as_an_edit():
    previous = state_after(recorded(cluster(1)))
    assert refusal(previous, 1, options=ONLY_RSA).endswith(
        "cipher-suites allows only RSA, but the members get certificates with ECDSA keys, so"
        f" clients with TLS 1.2 would be refused; add {ECDSA} to cipher-suites in etcd_options"
    )
    assert refusal(previous, 1, options={"cipher-suites": [RSA, ECDSA]}) == ""


def test_a_cluster_that_already_runs_with_only_rsa_is_warned_and_stays_updatable(read):
    model = cluster(1, options=ONLY_RSA)
    previous = state_after(recorded(model))
    assert refusal(previous, 1, options=ONLY_RSA) == ""
    _, (warning,) = read({"etcd": {"hosts": {"a": {"etcd_seq": 1, "etcd_options": ONLY_RSA}}}})
    assert f"add {ECDSA}" in warning
