"""One update renews a CA or certificates, also after they have expired, and keeps the data."""

import hashlib
import json
import time

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from dev.authority import Authority, unlocked
from dev.nodes.inspection import FIRST, processes, shell
from etcd_component.state.values import reveal
from tests.live.certificates import signers, with_copied_files
from tests.live.conftest import inventory
from tests.live.hosts import NAMES
from tests.live.runs import rejection
from tests.live.status import assert_status_is_healthy, read_status
from tests.support.certificates.expiry import redated

pytestmark = pytest.mark.slow

PKI = "/etc/etcd/etcd/pki"
FINGERPRINT = (
    f"cat /etc/etcd/etcd/settings.yaml /etc/systemd/system/etcd.service {PKI}/ca.crt"
    " | sha256sum | cut -c 1-12"
)


def label(pem):
    return "external-" + hashlib.sha256(pem.partition("-----END")[0].encode()).hexdigest()[:8]


def expire(stack, lab, *, seconds, members_too=False, age=100):
    """Rewrite nodes, state and stack file as if the CA were `age` days old with these seconds left.

    Nodes share this machine's clock, and a generated CA is valid for at least a day. Members
    restart with it: in time they keep a quorum, and otherwise they never become ready.
    """
    state = json.loads(stack.pulumi("stack", "export", "--show-secrets", keep=False).text)
    outputs = [resource.get("outputs") or {} for resource in state["deployment"]["resources"]]
    signed = reveal(next(output for output in outputs if "caPrivateKeyPem" in output))
    key = load_pem_private_key(signed["caPrivateKeyPem"].encode(), None)
    former = signed["caCertPem"]
    short = redated(former, key, age=age, seconds=seconds)
    end = x509.load_pem_x509_certificate(short.encode()).not_valid_after_utc
    for output in outputs:
        if output.get("certPem") == former:
            output["validityEndTime"] = f"{end:%Y-%m-%dT%H:%M:%SZ}"
    text = json.dumps(state).replace(label(former), label(short))
    for newline in (r"\n", r"\\n"):
        text = text.replace(former.replace("\n", newline), short.replace("\n", newline))
    for node in range(FIRST, FIRST + 3):
        script = f"{FINGERPRINT}; cat >{PKI}/ca.crt; {FINGERPRINT}"
        text = text.replace(*shell(lab, node, script, stdin=short).split())
        if members_too:
            own = redated(shell(lab, node, f"cat {PKI}/server.crt"), key, age=age, seconds=seconds)
            shell(lab, node, f"cat >{PKI}/server.crt", stdin=own)
        shell(lab, node, "systemctl kill -s KILL etcd; systemctl restart --no-block etcd")
    stack.pulumi("stack", "import", stdin=text)
    if stack.config.get("etcd_ca_cert") == former:
        stack.write(stack.config | {"etcd_ca_cert": short})
    if age > 0:
        time.sleep(max(end.timestamp() + 1 - time.time(), 0))


def postdate(stack):
    """Rewrite the state as if all its certificates had come from a clock two days ahead."""
    state = json.loads(stack.pulumi("stack", "export", "--show-secrets", keep=False).text)
    outputs = [resource.get("outputs") or {} for resource in state["deployment"]["resources"]]
    issued = [reveal(output) for output in outputs if "certPem" in output]
    text = json.dumps(state)
    for each in issued:
        key = load_pem_private_key(
            (each.get("caPrivateKeyPem") or each["privateKeyPem"]).encode(), None
        )
        pems = each["certPem"], redated(each["certPem"], key, age=-2, days=1800)
        text = text.replace(*(pem.replace("\n", r"\n") for pem in pems))
    stack.pulumi("stack", "import", stdin=text)


def expire_during_outage(stack, lab):
    """Stop all members, let each certificate but the CA's expire, and start them again."""
    state = json.loads(stack.pulumi("stack", "export", "--show-secrets", keep=False).text)
    outputs = [resource.get("outputs") or {} for resource in state["deployment"]["resources"]]
    expired = {}
    for output in (each for each in outputs if "caPrivateKeyPem" in each):
        signed = reveal(output)
        key = load_pem_private_key(signed["caPrivateKeyPem"].encode(), None)
        expired[signed["certPem"]] = short = redated(signed["certPem"], key, hours=-1)
        end = x509.load_pem_x509_certificate(short.encode()).not_valid_after_utc
        output["validityEndTime"] = f"{end:%Y-%m-%dT%H:%M:%SZ}"
    text = json.dumps(state)
    for former, short in expired.items():
        for newline in (r"\n", r"\\n"):
            text = text.replace(former.replace("\n", newline), short.replace("\n", newline))
    stack.pulumi("stack", "import", stdin=text)
    for node in range(FIRST, FIRST + 3):
        short = expired[shell(lab, node, f"cat {PKI}/server.crt") + "\n"]
        shell(lab, node, f"systemctl stop etcd; cat >{PKI}/server.crt", stdin=short)
    for node in range(FIRST, FIRST + 3):
        shell(lab, node, "systemctl start --no-block etcd")


def test_the_fix_renews_certificates_that_expired_during_an_outage(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3))
    stack.up()
    connect(stack)("put", "kept", "yes")
    expire_during_outage(stack, nodes)

    report = read_status(stack)  # A patient one would wait minutes for the silent client ports.
    assert report.findings >= {(name, "certificate-expired") for name in NAMES}, report.document
    assert "peer port" not in str(report.document)
    (update,) = report.cluster["fix"]
    assert " up" in update["line"]
    stack.action("up", "--yes")

    connect(stack).assert_one_healthy_cluster(*NAMES)
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    assert_status_is_healthy(stack)


def test_certificates_from_a_clock_that_was_ahead_are_reissued(nodes, project, connect):
    clients = {"app": {"kind": "generic", "prefix": "/app/"}}
    stack = project.stack(inventory(nodes, 3, etcd_safeguard=True, etcd_clients=clients))
    # The preflight refuses the first update, as it does for a wrong clock.
    shell(nodes, FIRST, "mkdir -p /data/etcd; touch /data/etcd/foreign")
    assert stack.up(check=False).status != 0
    shell(nodes, FIRST, "rm /data/etcd/foreign")
    postdate(stack)
    stack.up()
    cluster_id = connect(stack).assert_one_healthy_cluster(*NAMES)
    connect(stack)("put", "kept", "yes")

    # The nodes' clocks were ahead too, so the members run with such certificates.
    expire(stack, nodes, age=-2, seconds=10**8, members_too=True)
    postdate(stack)
    assert "its CA is not valid yet" in stack.pulumi("up", "--yes").text
    assert connect(stack).assert_one_healthy_cluster(*NAMES) == cluster_id
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    assert stack.up().changed == {}


def test_ca_is_renewed_and_replaced_before_and_after_it_expires(nodes, project, connect, tmp_path):
    def assert_recovered(signer):
        assert signers(nodes, 3) == {signer}
        assert connect(stack).assert_one_healthy_cluster(*NAMES) == cluster_id
        assert connect(stack)("get", "kept", "--print-value-only") == "yes"

    own = Authority(name="own CA")
    settings = inventory(nodes, 3, etcd_safeguard=True, etcd_backup=True)
    stack = project.stack(settings | {"etcd_ca_cert": own.pem})
    stack.set_secret("etcd_ca_key", unlocked(own.key))
    stack.up()
    client = with_copied_files(connect(stack), tmp_path / "client")
    cluster_id = client.assert_one_healthy_cluster(*NAMES)
    client("put", "kept", "yes")

    # A renewal in time: clients keep their files.
    stack.write(stack.config | {"etcd_ca_cert": redated(own.pem, own.key, days=400)})
    stack.up()
    assert client.assert_one_healthy_cluster(*NAMES) == cluster_id

    # What needs no connection to etcd goes on.
    expire(stack, nodes, seconds=6)
    running = processes(nodes, 3)
    assert "its CA has expired" in stack.status().text
    assert "Z-r" in stack.action("backups")
    assert "its CA has expired" in rejection(stack, etcd_log_level="warn")
    stack.edit(etcd_safeguard=False)
    assert "expired on" in stack.up().text
    assert processes(nodes, 3) == running

    # Another key.
    stack.edit(etcd_ca_trusted=[1], etcd_safeguard=True)
    assert "restart at the same time" in stack.preview().text
    assert "all members run with a valid CA" in stack.up().text
    assert_recovered("etcd-ca")

    # The same key, under the safeguard, for members that were restarted too late.
    expire(stack, nodes, seconds=-60, members_too=True)
    assert "CA 1 is renewed with the same key" in stack.pulumi("up", "--yes").text
    assert_recovered("etcd-ca")

    # A protected CA gives way to another.
    expire(stack, nodes, seconds=-60)
    assert "etcd_repair" not in stack.status().text
    stack.write(stack.config | {"etcd_ca_cert": own.pem})
    stack.edit(etcd_ca_trusted=["external"])
    stack.up()
    assert_recovered("own CA")
    assert stack.up().changed == {"deleted": 2}
    assert stack.status().status == 0
