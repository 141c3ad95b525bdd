"""Plain `pulumi` with a stack file from before the change to a key service, on the real engine."""

import json
import subprocess

import pytest
import yaml

from dev.driver import vault
from tests.scripts.conftest import ROOT
from tests.scripts.silent_machines import inventory
from tests.support.servers.ports import free_port

WITH_INVENTORY = "import etcd_component as etcd\netcd.run_as_main(etcd.run_stack)\n"
WITH_ARGUMENTS = """\
import pulumi
from etcd_component import EtcdCluster, EtcdClusterArgs, NodeArgs, SshArgs

key = pulumi.Config().require_secret("sshPrivateKey")
ssh = SshArgs(port={port}, boot_timeout=0, private_key=key, host_key_checking=False)
EtcdCluster("etcd", EtcdClusterArgs(nodes=[NodeArgs(seq=1, address="127.0.0.10")], ssh=ssh))
"""


@pytest.fixture
def secrets_provider():
    return "passphrase"


def test_the_preview_refuses_in_time_and_no_program_can_without_it(project):
    def refusal(program, head, *options):
        (project.directory / "__main__.py").write_text(program)
        file.write_text(head + yaml.safe_dump({"config": config}))
        with pytest.raises(subprocess.CalledProcessError) as raised:
            project.pulumi("up", "--yes", *options)
        return " ".join((raised.value.stdout + raised.value.stderr).split())

    def provider():
        state = project.backend.directory / ".pulumi/stacks/etcd/three.json"
        return json.loads(state.read_text())["checkpoint"]["latest"]["secrets_providers"]["type"]

    port, file = free_port(), project.directory / "Pulumi.three.yaml"
    config = {f"etcd:{key}": value for key, value in inventory(port).items()}
    salt = file.read_text()
    (project.directory / "etcd_component").symlink_to(ROOT / "etcd_component")
    project.pulumi("up", "--yes", "--skip-preview")
    project.pulumi("stack", "change-secrets-provider", vault.PROVIDER)

    assert "would encrypt it with a passphrase" in refusal(WITH_ARGUMENTS.format(port=port), salt)
    # Pulumi chooses a passphrase for a file that names no provider.
    assert "change-secrets-provider PROVIDER" in refusal(WITH_INVENTORY, "")
    assert provider() == "cloud"

    # The manual admits this. Delete that sentence once Pulumi keeps the provider here.
    refusal("import os\nos._exit(1)\n", salt, "--skip-preview")
    assert provider() == "passphrase"
