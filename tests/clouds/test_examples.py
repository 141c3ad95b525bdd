"""examples/aws and examples/hetzner with the providers' real SDKs, and without any cloud."""

import json
import re
import subprocess
import sys
from ipaddress import ip_address, ip_network
from pathlib import Path

import jsonschema
import pytest

from tests.clouds.examples import ROOT, SECRETS, Run, boot_checkers, created, python
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

both = pytest.mark.parametrize("cloud", ["aws", "hetzner"])
SSH_FROM = ["203.0.113.7/32"]
# To read all services of AWS takes minutes.
MYPY = """
[mypy]
strict = true
[mypy-pulumi_aws.*]
follow_imports = skip
[mypy-pulumi_aws,pulumi_aws._utilities,{services}]
follow_imports = normal
"""
MISTAKES = {
    "aws": 'from pulumi_aws import ebs; ebs.Volume("", size="20")',
    "hetzner": 'import pulumi_hcloud; pulumi_hcloud.Server("", image=13)',
}


@both
def test_mypy_accepts_the_example_and_refuses_a_mistake(cloud, tmp_path):
    files = [*(ROOT / "examples" / cloud).glob("*.py")]
    text = "".join(file.read_text() for file in (ROOT / "examples/aws").glob("*.py"))
    assert "import pulumi_aws" not in text, "import each service by name, so that mypy reads it"
    used = ", ".join(re.findall(r"from pulumi_aws import (.*)", text)).split(", ")
    services = ",".join(f"pulumi_aws.{name}.*" for name in sorted({*used}))
    (tmp_path / "mypy.ini").write_text(MYPY.format(services=services))
    (tmp_path / "mistake.py").write_text(MISTAKES[cloud])
    cache = f"--cache-dir={ROOT / '.mypy_cache/clouds'}"
    done = python("-m", "mypy", cache, "mistake.py", *files, cwd=tmp_path)
    errors = re.findall(r"^(.*?):\d+: error: .*\[(.*)\]$", done.stdout, re.MULTILINE)
    assert errors == [("mistake.py", "call-overload")], done.stdout + done.stderr


@both
def test_an_update_exports_what_clients_need_and_warns_of_nothing(cloud):
    run = created(cloud)
    assert not run.warnings
    assert run.exports["endpoints"] == [f"{each['address']}:2379" for each in run.members]
    assert all(each in str(run.exports["patroni"]) for each in run.exports["endpoints"])
    assert len({each["zone"] for each in run.members}) == 3


@both
def test_the_first_preview_shows_all_resources_although_no_output_is_known(cloud):
    preview = Run(cloud, preview=True)
    assert preview.resources.keys() == created(cloud).resources.keys()
    assert preview.exports["known_hosts"] is None
    assert preview.warnings == created(cloud).warnings


@both
def test_a_member_in_another_ones_zone_gets_a_warning(cloud):
    first, second, third = created(cloud).members
    run = Run(cloud, preview=True, members=[first, second, third | {"zone": second["zone"]}])
    assert any(second["zone"] in each and "quorum" in each for each in run.warnings)


@both
def test_ssh_expects_the_host_key_that_each_machine_installs(cloud):
    run = created(cloud)
    for seq in run.machines:
        key = run.user_data(seq)["ssh_keys"]["ed25519_public"].strip()
        connection = run.step(seq, "member").inputs["connection"]
        assert (connection["host"], connection["hostKey"]) == (f"198.51.100.{seq}", key)
        assert f"198.51.100.{seq} {key}" in run.exports["known_hosts"].splitlines()
        assert run.exports["known_hosts"].count(key) == 1


@both
def test_no_secret_is_a_plain_input(cloud):
    plain = str([each.plain for each in created(cloud).resources.values()])
    assert [each for each in ("PRIVATE KEY", *SECRETS.values()) if each in plain] == []


@pytest.mark.parametrize(
    ("cloud", "kinds"),
    [
        ("aws", "Instance VolumeAttachment Eip RouteTableAssociation SecurityGroup RolePolicy"),
        ("hetzner", "Server PrimaryIp NetworkSubnet Firewall"),
    ],
)
def test_what_a_node_needs_is_created_before_its_steps_and_deleted_after_them(cloud, kinds):
    run = created(cloud)
    for seq, machine in run.machines.items():
        for step in ("node", "member", "backup"):
            needed = run.needed_by(run.step(seq, step))
            assert machine.urn in needed
            assert {*kinds.split()} <= {run.resources[urn].type.split(":")[-1] for urn in needed}


@pytest.mark.parametrize(
    ("cloud", "image", "size"), [("aws", "ami", "instanceType"), ("hetzner", "image", "serverType")]
)
def test_no_new_image_user_data_or_size_stops_all_machines(cloud, image, size):
    for machine in created(cloud).machines.values():
        assert {image, "userData"} <= {*machine.ignored} <= {*machine.inputs}
        assert size in {*machine.replaced_on} & {*machine.inputs}
        assert machine.protect


@both
def test_the_edit_for_a_replacement_unprotects_one_machine_and_nothing_else(cloud):
    before = created(cloud)
    first, second, third = before.members
    run = Run(cloud, replaceable=2, members=[first, second | {"generation": 2, "rejoin": 1}, third])
    protected = [urn for urn, each in before.resources.items() if each.protect]
    assert [urn for urn in protected if not run.resources[urn].protect] == [run.machines[2].urn]
    assert [each.trigger for each in run.machines.values()] == [1, 2, 1]
    assert run.machines[2].deleted_first
    assert "--rejoin" in str(run.step(2, "member").inputs)


@both
def test_an_entry_takes_the_repair_that_messages_ask_for(cloud):
    first, second, third = created(cloud).members
    run = Run(cloud, members=[first, second | {"repair": 1, "lost": False}, third])
    assert "--repair" in str(run.step(2, "config").inputs)


@both
def test_without_the_safeguard_nothing_blocks_a_destroy(cloud):
    assert not any(each.protect for each in Run(cloud, safeguard=False).resources.values())


@both
def test_user_data_follows_the_schema_of_cloud_init(cloud):
    run = created(cloud)
    text, document = run.machines[1].inputs["userData"], run.user_data(1)
    assert text.startswith("#cloud-config\n")
    assert len(text) < 16384, "the limit of AWS"
    schema = json.loads((boot_checkers() / "schema-cloud-config-v1.json").read_text())
    jsonschema.validate(document, schema)
    # The schema admits unknown keys, which cloud-init would ignore.
    known = {key for module in schema["$defs"].values() for key in module.get("properties", ())}
    assert document.keys() <= known


def test_aws_keeps_each_members_volume_and_address_in_its_zone():
    run = created("aws")
    for member in run.members:
        seq, machine = member["seq"], run.machines[member["seq"]]
        volume, interface = (run.one(kind, machine.name) for kind in ("Volume", "NetworkInterface"))
        subnet = run.one("Subnet", member["zone"])
        assert volume.inputs["availabilityZone"] == subnet.inputs["availabilityZone"]
        assert (volume.protect, volume.inputs["encrypted"]) == (True, True)
        assert ip_address(member["address"]) in ip_network(subnet.inputs["cidrBlock"])
        assert interface.inputs["subnetId"] == subnet.id
        assert interface.inputs["privateIps"] == [member["address"]]
        assert interface.inputs["securityGroups"] == [run.one("SecurityGroup", "etcd-members").id]
        assert machine.inputs["primaryNetworkInterface"] == {"networkInterfaceId": interface.id}
        attached = run.one("VolumeAttachment", machine.name).inputs
        assert (attached["instanceId"], attached["volumeId"]) == (machine.id, volume.id)

        ((script, device),) = run.user_data(seq)["runcmd"]
        assert device.endswith(f"_vol{volume.id.removeprefix('vol-')}")
        assert run.file(seq, script) == (ROOT / "examples/aws/mount-data.sh").read_text()
        assert run.file(seq, "/etc/fstab").split()[:2] == [device, "/data"]
        assert "RequiresMountsFor=/data/" in str(run.step(seq, "config").inputs)


def test_aws_admits_only_operators_clients_and_members():
    run = created("aws")
    clients = [run.exports["client_security_group"]]
    assert run.one("SecurityGroup", "etcd-members").inputs["ingress"] == [
        {"protocol": "tcp", "fromPort": 22, "toPort": 22, "cidrBlocks": SSH_FROM},
        {"protocol": "tcp", "fromPort": 2379, "toPort": 2379, "securityGroups": clients},
        {"protocol": "tcp", "fromPort": 2379, "toPort": 2380, "self": True},
    ]


def test_aws_nodes_back_up_with_a_role_that_has_the_policy_of_the_manual():
    run = created("aws")
    bucket, policy, profile = (
        run.one("Bucket").id,
        run.one("RolePolicy"),
        run.one("InstanceProfile"),
    )
    # tests/backup/test_policies.py runs the agent with this policy.
    assert json.loads(policy.inputs["policy"]) == json.loads(documented.s3_policy(bucket))
    assert policy.inputs["role"] == profile.inputs["role"] == run.one("Role").id
    for seq, machine in run.machines.items():
        assert machine.inputs["iamInstanceProfile"] == profile.id
        assert machine.inputs["metadataOptions"]["httpTokens"] == "required"
        for value in (bucket, "etcd/", "eu-central-1", "instance_role"):
            assert f'"{value}"' in run.step(seq, "backup").inputs["stdin"]


def test_the_bucket_of_aws_is_private_and_outlives_the_stack():
    run = created("aws")
    block = dict(run.one("BucketPublicAccessBlock").inputs)
    assert block.pop("bucket") == run.exports["backup_bucket"]
    assert [*block.values()] == [True] * 4
    assert all(each.retained for each in run.resources.values() if each.type.startswith("aws:s3"))


def test_hetzner_servers_have_their_addresses_and_only_ssh_in_public():
    run = created("hetzner")
    firewall, subnet = run.one("Firewall"), run.one("NetworkSubnet", "etcd-members")
    assert [(each["port"], each["sourceIps"]) for each in firewall.inputs["rules"]] == [
        ("22", SSH_FROM)
    ]
    for member in run.members:
        server = run.machines[member["seq"]]
        public, (private,) = run.one("PrimaryIp", server.name), server.inputs["networks"]
        assert server.inputs["location"] == public.inputs["location"] == member["zone"]
        assert server.inputs["publicNets"][0]["ipv4"] == int(public.id)
        assert server.inputs["firewallIds"] == [int(firewall.id)]
        assert (private["subnetId"], private["ip"]) == (subnet.id, member["address"])
        assert ip_address(private["ip"]) in ip_network(subnet.inputs["ipRange"])


def test_hetzner_nodes_back_up_to_the_object_storage():
    settings = created("hetzner").step(1, "backup").inputs["stdin"]
    for value in ("https://hel1.your-objectstorage.com", "hel1", SECRETS["s3SecretKey"]):
        assert f'"{value}"' in settings


def test_shellcheck_accepts_the_boot_commands_of_hetzner():
    script = "\n".join(created("hetzner").user_data(1)["runcmd"])
    shellcheck = Path(sys.executable).with_name("shellcheck")
    subprocess.run([shellcheck, "--shell=sh", "-"], input=script, text=True, check=True)


@pytest.mark.root
def test_the_kernel_accepts_the_firewall_rules_of_hetzner(tmp_path):
    run = created("hetzner")
    (tmp_path / "rules").write_text(run.file(1, "/etc/nftables.conf"))
    # In a network namespace of their own, the rules affect nothing.
    isolated = ["unshare", "--net", "env", f"LD_LIBRARY_PATH={boot_checkers()}"]
    load = ["sh", "-c", '"$0" -f rules && "$0" list ruleset', boot_checkers() / "nft"]
    loaded = subprocess.check_output([*isolated, *load], cwd=tmp_path, text=True)
    assert "policy drop" in loaded
    assert re.findall(r"saddr (.*) tcp dport (\S+) accept", loaded) == [
        (f"!= {run.one('Network').inputs['ipRange']}", "22"),
        (run.one("NetworkSubnet", "etcd-members").inputs["ipRange"], "2379-2380"),
        (run.one("NetworkSubnet", "etcd-clients").inputs["ipRange"], "2379"),
    ]
