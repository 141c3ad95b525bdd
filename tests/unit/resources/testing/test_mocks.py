"""A program with the component runs under any mocks, without I/O."""

import asyncio
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pulumi
import pulumi_tls as tls
import pytest
from cryptography import x509

from etcd_component import (
    ClientArgs,
    EtcdCluster,
    EtcdClusterArgs,
    Monitor,
    MonitorArgs,
    MonitorSettingsArgs,
    NodeArgs,
    RestoreArgs,
    SshArgs,
)
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program import main_file

ROOT = Path(__file__).parents[4]
MACHINES = {"vm": {"ip": "127.0.0.1"}}


class Naive(pulumi.runtime.Mocks):
    def __init__(self, **outputs):
        self.outputs = outputs

    def new_resource(self, args):
        return f"{args.name}_id", {**args.inputs, **self.outputs}

    def call(self, args):
        return {}


def program(**more):
    vm = pulumi.CustomResource("cloud:index:Vm", "vm", {"ip": None})
    key = tls.PrivateKey("login", algorithm="ED25519")
    cluster = EtcdCluster(
        "etcd",
        EtcdClusterArgs(
            nodes=[NodeArgs(seq=1, address=vm.ip, host_key=key.public_key_openssh)],
            ssh=SshArgs(user="admin", private_key=key.private_key_openssh),
            clients={"pg": ClientArgs(kind="patroni", prefix="/pg/")},
            **more,
        ),
    )
    pulumi.export("endpoints", cluster.endpoints)
    pulumi.export("ca", cluster.ca_cert)
    pulumi.export("certificate", cluster.client.certificate)
    pulumi.export("password", cluster.passwords["pg"])
    return cluster


def test_outputs_are_realistic_and_resources_are_recorded():
    mocks = EtcdMocks(outputs=MACHINES)
    exports = mocks.run(lambda: program(quota="9GiB", version="3.6.16"))
    assert exports["endpoints"] == ["127.0.0.1:2379"]
    assert len(exports["password"]) == 32
    ca, issued = x509.load_pem_x509_certificates((exports["ca"] + exports["certificate"]).encode())
    issued.verify_directly_issued_by(ca)
    assert "OPENSSH PRIVATE KEY" in mocks.inputs("etcd-1-member")["connection"]["privateKey"]
    of_quota, of_release = mocks.warnings
    assert "9 GiB" in of_quota
    assert of_release.endswith('set `version="3.6.18"`')


def test_invalid_arguments_fail_one_run_and_not_the_next():
    mocks = EtcdMocks(Naive(ip="127.0.0.2"))
    with pytest.raises(pulumi.RunError, match=r"1\. port: 0 is not between"):
        mocks.run(lambda: program(port=0))
    assert mocks.run(program)["endpoints"] == ["127.0.0.2:2379"]


def test_the_clusters_of_one_run_are_checked_against_each_other():
    def two(name):
        for each in ("one", name):
            EtcdCluster(each, {"nodes": [{"seq": 1, "address": "127.0.0.1"}]})

    with pytest.raises(pulumi.RunError, match="two clusters named one"):
        EtcdMocks().run(lambda: two("one"))
    with pytest.raises(pulumi.RunError, match="2379"):
        EtcdMocks().run(lambda: two("other"))


def test_a_secret_is_hidden_in_any_case():
    address = pulumi.Output.secret
    with pytest.raises(pulumi.RunError, match=r"\[secret\]") as raised:
        EtcdMocks().run(
            lambda: EtcdCluster("etcd", {"nodes": [{"seq": 1, "address": address("SeKrIt!")}]})
        )
    assert "sekrit" not in str(raised.value).lower()


def test_a_preview_exports_no_placeholder():
    mocks = EtcdMocks()
    assert mocks.run(program, preview=True)["endpoints"] is None
    assert mocks.inputs("etcd-1-config")


@pytest.mark.parametrize("with_set_mocks", [False, True])
def test_previews_and_updates_may_alternate(with_set_mocks):
    seen = set()

    class Watching(Naive):
        def new_resource(self, args):
            seen.add(pulumi.runtime.is_dry_run())
            return super().new_resource(args)

    for preview in (False, True, False):
        seen.clear()
        mocks = EtcdMocks(Watching(), outputs=MACHINES)
        if with_set_mocks:
            pulumi.runtime.set_mocks(mocks, preview=preview)
            pulumi.runtime.test(lambda: program().endpoints)()
        else:
            mocks.run(program, preview=preview)
        assert seen == {preview}


def test_the_program_may_be_imported_before_the_test():
    pulumi.runtime.set_mocks(Naive(ip="127.0.0.1"), preview=False)
    cluster, found = program(), []
    pulumi.runtime.test(lambda: cluster.client_urls.apply(found.append))()
    assert found == ["https://127.0.0.1:2379"]


def with_files_and_monitor():
    cluster = program(
        install="upload",
        archive_file="absent.tar.gz",
        checksums_file="absent",
        backup=True,
        restore=RestoreArgs(from_="absent.db", number=1),
    )
    settings = MonitorSettingsArgs(
        host="127.0.0.3", listen="0.0.0.0:8428", ssh_private_key_file="~/.ssh/absent"
    )
    Monitor("monitor", MonitorArgs(settings, [cluster]))
    return cluster.endpoints


def run_audited():
    """In a process of its own, since an audit hook cannot be removed."""
    programs = (__file__, main_file.__file__, main_file.MAIN_FILE)
    code = (sys.prefix, sys.base_prefix, str(ROOT / "etcd_component"), *programs, "<")
    forbidden = (
        r"socket\.(connect|bind|get|send)|subprocess|tempfile|os\.(mkdir|rename|system|fork)"
    )

    def audit(event, args):
        is_file = event == "open" and (args[2] & os.O_ACCMODE or not str(args[0]).startswith(code))
        if is_file or re.match(forbidden, event):
            print("I/O:", event, args)
            raise PermissionError(event)

    asyncio.set_event_loop(asyncio.new_event_loop())
    sys.addaudithook(audit)
    junk = Naive(ip="127.0.0.1", stdout="ok", privateKeyPem="key", certPem="certificate")
    for mocks, preview in ((Naive(), False), (Naive(), True), (junk, False)):
        pulumi.runtime.set_mocks(mocks, preview=preview)
        pulumi.runtime.test(with_files_and_monitor)()
    mocks = EtcdMocks(outputs=MACHINES)
    mocks.run(with_files_and_monitor)
    assert mocks.inputs("monitor-127.0.0.3-serve")

    del os.environ["ETCD_SITE"]  # It is part of the inventory's settings.
    settings = {
        "etcd:inventory": json.dumps({"etcd": {"hosts": {"127.0.0.1": {"etcd_seq": 1}}}}),
        "etcd:etcd_monitor": json.dumps({"host": "127.0.0.3"}),
        "etcd:sshUser": "ops",
    }
    pulumi.runtime.set_all_config(settings)
    assert mocks.run(main_file.run_main_file)["endpoints"] == {"etcd": ["127.0.0.1:2379"]}
    assert mocks.inputs("etcd-1-member")["connection"]["user"] == "ops"


def test_any_mocks_do_and_nothing_outside_the_process_is_touched(tmp_path):
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh" / "config").write_text("User admin\n")
    absent = dict.fromkeys(("ETCD_SITE", "SSH_AUTH_SOCK"), str(tmp_path / "absent"))
    result = subprocess.run(
        [sys.executable, "-B", "-P", __file__],
        env={"HOME": str(tmp_path), "PYTHONPATH": str(ROOT), **absent},
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (result.returncode, result.stdout) == (0, ""), result.stdout + result.stderr[-3000:]


if __name__ == "__main__":
    run_audited()
