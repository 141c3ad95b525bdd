"""Updates and the status know which files a client without `hosts` may still have."""

from datetime import UTC, datetime

import pytest

from etcd_component.shared.pki import certificates
from tests.live.conftest import inventory
from tests.live.status import read_status

pytestmark = pytest.mark.slow

CLIENTS = {"pg-main": {"kind": "patroni", "prefix": "/pg/main/"}}
WARNING = "the client pg-main may still have"


def notes(stack):
    report = read_status(stack, "--no-ssh")
    assert report.exit == 0, report.cluster["findings"]
    found = report.cluster.get("clients", {}).get("findings", ())
    return {each["key"]: each["message"] for each in found}


def report_replaced(stack):
    return stack._python(
        "replaced", "-m", "etcd_component", "client-replaced", stack.name, "pg-main"
    ).stdout


def test_former_files_are_remembered_until_they_are_reported_as_replaced(nodes, project, tmp_path):
    short = {"etcd_cert_days": 2, "etcd_cert_renew_days": 0}
    stack = project.stack(inventory(nodes, 1, etcd_clients=CLIENTS, **short))
    assert WARNING not in stack.up().text
    stack.client("pg-main", tmp_path)
    end = certificates.first((tmp_path / "client.crt").read_text()).end
    expiry = f"a former certificate that expires on {datetime.fromtimestamp(end, UTC):%Y-%m-%d}"

    stack.edit(etcd_cert_days=900)
    stack.kill_up_when("etcd-1-tls")
    assert expiry in stack.up().text
    stack.client("pg-main", tmp_path)
    assert expiry in notes(stack)["copy-expiring"]
    stack.save_plan()
    unchanged = stack.up()
    assert unchanged.changed == {}
    assert expiry in unchanged.text

    for trusted, signing in ([1, 2], 1), ([1, 2], 2), ([2], 2):
        stack.edit(etcd_ca_trusted=trusted, etcd_ca_signing=signing)
        assert (expiry in stack.up().text) is (1 in trusted)
    assert "expires" not in notes(stack)["copy-outdated"]

    def declare(*numbers):
        config = stack.config
        hosts = {nodes.address(seq - 1): {"etcd_seq": seq} for seq in numbers}
        config["inventory"]["etcd"]["hosts"] = hosts
        stack.write(config)

    declare(1, 2, 3)
    stack.save_plan()
    assert "recorded" in report_replaced(stack)
    assert not notes(stack)
    assert WARNING not in stack.up().text
    declare(2, 3)
    assert "this update removes the last of them" in stack.up().text
    assert f"{nodes.address(0)}:2379" in notes(stack)["copy-stranded"]
    assert "Clients: need attention" in stack.status().text

    report_replaced(stack)
    unchanged = stack.up()
    assert unchanged.changed == {}
    assert WARNING not in unchanged.text
    assert not notes(stack)
