"""examples/yaml, and what a user adds to it: the components through the plugin."""

import json
import subprocess

import pytest
import yaml

from dev.clients.etcdctl import EtcdctlClient
from dev.clients.scopes import live_scopes
from dev.driver.secrets import exposed_secrets
from dev.driver.stack import CHECKOUT
from tests.live import echo_plugin
from tests.live.examples import ExampleStack, example

pytestmark = pytest.mark.slow

PASSWORD = "written in plain text"


@pytest.fixture
def stack(project, tmp_path):
    subprocess.run([CHECKOUT / "dev" / "engine" / "get", "yaml"], check=True)
    return ExampleStack(example("examples/yaml", project, tmp_path), "yaml")


def edit(stack, section="resources", **entries):
    """Add entries to the program, or keys to its entries."""
    file = stack.project.program / "Pulumi.yaml"
    program = yaml.safe_load(file.read_text())
    for name, entry in entries.items():
        program[section].setdefault(name, {}).update(entry)
    program["plugins"] = {"providers": [echo_plugin.install(stack.project.home)]}
    file.write_text(yaml.safe_dump(program))


def echo(text):
    """A resource whose output `stdout` is unknown until it is created."""
    return {"type": "echo:Echo", "properties": {"text": text}}


def test_an_added_package_validates_and_previews(stack):
    stack.name = "added"
    file = stack.project.program / "Pulumi.yaml"
    file.write_text("name: added\nruntime: yaml\nresources: {}\noutputs: {}\n")
    add = ["pulumi", "package", "add", "../../plugin"]
    subprocess.run(add, cwd=file.parent, env=stack.project.environment, check=True)
    stack.pulumi("stack", "init", stack.name)
    node = {"seq": 1, "address": "${machine.stdout}"}
    cluster = {"type": "etcd-component:Cluster", "properties": {"nodes": [node | {"peerPort": -1}]}}
    edit(stack, machine=echo("unknown"), etcd=cluster)
    refused = stack.preview(check=False)
    assert refused.status != 0
    assert refused.text.count("nodes[0].peerPort") == 1, refused.text
    assert "Traceback" not in refused.text, refused.text

    properties = {"host": "${machine.stdout}", "clusters": ["${etcd}"], "rmData": True}
    monitor = {"type": "etcd-component:Monitor", "properties": properties}
    # The secret in the backup makes no secret of the values beside it.
    backup = {"every": "2h", "passphrase": {"fn::secret": "five words of my very own"}}
    mirror = {"archiveUrl": {"fn::secret": "https://mirror/{version}/{arch}?token=t0ken"}}
    edit(stack, etcd={"properties": {"nodes": [node], "backup": backup, **mirror}})
    refused = stack.preview(check=False)
    assert "1. archiveUrl: it is a secret" in refused.text, refused.text
    assert "t0ken" not in refused.text

    # Any spelling of an enum is accepted, and so is a known output for a plain property.
    loose = {"logLevel": "WARN", "drift": {"fn::secret": True}}
    hosts = ["${machine.stdout}", {"address": "${machine.stdout}", "sshUser": "dba"}]
    loose["clients"] = {"pg": {"kind": "patroni", "prefix": "/pg/", "hosts": hosts}}
    edit(stack, etcd={"properties": {"nodes": [node], "backup": backup, **loose}}, monitor=monitor)
    edit(stack, "outputs", monitor={"url": "${monitor.url}"})
    preview = stack.preview()
    assert "etcd-servers" in preview.text, preview.text
    assert "monitor-owner" in preview.text, preview.text
    assert "exporterPort: 2381" in preview.text, preview.text


def test_a_yaml_program_runs_clusters(nodes, project, stack, etcdctl):
    directory = stack.project.program
    subprocess.run(["pulumi", "install"], cwd=directory, env=project.environment, check=True)
    stack.pulumi("stack", "init", stack.name)
    stack.pulumi("config", "set", "address", nodes.address(0))
    stack.up()
    outputs = stack.state().outputs
    assert outputs["endpoints"] == [f"{nodes.address(0)}:2379"]
    assert yaml.safe_load(outputs["patroni"])["etcd3"]["username"] == "pg-main"
    first = EtcdctlClient(stack.client_environment(), etcdctl)
    cluster_id = first.assert_one_healthy_cluster("etcd-1")

    add_a_cluster_with_outputs_as_inputs(stack, nodes.address(1))
    EtcdctlClient(stack.client_environment("second"), etcdctl).assert_one_healthy_cluster(
        "second-1"
    )
    assert exposed_secrets(project) == []
    move_the_first_to_another_parent(stack)
    assert first.cluster_ids() == {cluster_id}


def test_an_update_of_a_yaml_program_compares_the_primaries(nodes, project, stack, etcdctl):
    stack.name = "compared"
    directory = stack.project.program
    subprocess.run(["pulumi", "install"], cwd=directory, env=project.environment, check=True)
    stack.pulumi("stack", "init", stack.name)
    stack.pulumi("config", "set", "address", nodes.address(0))
    assert "PostgreSQL cluster" not in stack.up().text
    access = EtcdctlClient(stack.client_environment(), etcdctl).access()
    with live_scopes(access, 100):
        assert "100 PostgreSQL clusters have a primary, according to" in stack.up().text


def add_a_cluster_with_outputs_as_inputs(stack, address):
    stack.project.secrets.add(PASSWORD)
    second = {
        "type": "etcd-component:Cluster",
        "properties": {
            "nodes": [{"seq": 1, "address": "${machine.stdout}", "peerPort": 2390}],
            "zone": "${network.stdout}",
            "leaderZone": "${network.stdout}",
            "rootPassword": "${etcd.rootPassword}",
            "clients": {"myApp": {"kind": "generic", "prefix": "/app/", "password": PASSWORD}},
        },
        "options": {"protect": True, "dependsOn": ["${network}"]},
    }
    edit(stack, machine=echo(address), network=echo("ready"), second=second)
    schema = json.loads((CHECKOUT / "plugin" / "schema.json").read_text())
    declared = schema["resources"]["etcd-component:index:Cluster"]["properties"]
    edit(stack, "outputs", all={name: f"${{second.{name}}}" for name in declared})

    preview = stack.preview()
    assert set(preview.changed) == {"create"}, preview.text
    assert "Cluster etcd: No changes" in preview.text, preview.text
    assert "second-1-member" in preview.text

    assert set(stack.up().changed) == {"created"}
    outputs = stack.state().outputs["all"]
    assert all(outputs[name] for name in declared)
    assert outputs["members"][0]["peerUrl"] == f"https://{address}:2390"
    assert outputs["userPasswords"] == {"myApp": PASSWORD}
    bundle = schema["types"]["etcd-component:index:ClientBundle"]
    assert set(outputs["clients"]["myApp"]) == set(bundle["required"])

    resources = json.loads(stack.state_file.read_text())["checkpoint"]["latest"]["resources"]
    named = {each["urn"].rpartition("::")[2]: each for each in reversed(resources)}
    assert named["second-safeguard"]["protect"]
    assert named["network"]["urn"] in named["second"]["dependencies"]
    needed = {urn for each in resources for urn in each.get("dependencies", ())}
    assert named["machine"]["urn"] in needed


def move_the_first_to_another_parent(stack):
    edit(stack, etcd={"options": {"parent": "${network}"}})
    refused = stack.up(check=False)
    urn = "urn:pulumi:yaml::etcd-yaml::etcd-component:index:Cluster::etcd"
    assert refused.status != 0
    assert "etcd has another parent" in refused.text, refused.text
    assert urn in refused.text
    assert "Traceback" not in refused.text, refused.text
    assert refused.changed == {}

    edit(stack, etcd={"options": {"parent": "${network}", "aliases": [urn]}})
    moved = stack.up()
    assert moved.changed == {}, moved.text
