"""The resources that the component registers: names, order, options, secrets."""

import base64
import dataclasses
import json
import re
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pulumi
import pytest

from dev.authority import Authority
from etcd_component.model import Client, Cluster, Node, Permission
from etcd_component.remote_agent import agent_file, command_line
from etcd_component.resources.messages import certificate_expiry
from tests.unit.helpers.program.recording import (
    OWNER,
    PASSWORD,
    PRIVATE_KEY,
    SECRET,
    Recording,
    Registered,
    cluster,
    node,
    record,
    recorded,
    serial,
)
from tests.unit.helpers.state.exported import state_after

DAY = 24 * 60 * 60
FILES = ("node", "binary", "tls", "config")


@pytest.fixture(scope="module")
def three() -> Recording:
    return recorded(cluster(3))


def test_the_resource_tree_follows_the_cluster_model(three: Recording) -> None:
    parents = {
        f"{kind}::{name}": resource.parent for (kind, name), resource in three.resources.items()
    }
    assert parents["etcd-component:index:Pki::etcd"] == "etcd"
    for seq in (1, 2, 3):
        assert parents[f"etcd-component:index:Instance::etcd-{seq}"] == "etcd"
        for step in (*FILES, "member", "rollout"):
            assert parents[f"command:remote:Command::etcd-{seq}-{step}"] == f"etcd-{seq}"
        assert parents[f"tls:index/privateKey:PrivateKey::etcd-{seq}"] == f"etcd-{seq}"
    for name in ("etcd-owner", "etcd-bootstrap", "etcd-root-password"):
        assert parents[f"pulumi:index:Stash::{name}"] == "etcd"
    assert parents["command:remote:Command::etcd-access"] == "etcd"


def test_resource_names_come_from_instances_not_positions() -> None:
    model = cluster(3)
    kept = (model.instances[0], model.instances[2])
    whole, part = recorded(model), recorded(type(model)(model.name, kept, model.settings))
    of_etcd_3 = {key for key in whole.resources if key[1].startswith("etcd-3")}
    assert of_etcd_3 == {key for key in part.resources if key[1].startswith("etcd-3")}


def test_adding_members_does_not_change_the_existing_ones() -> None:
    before, after = recorded(cluster(2)), recorded(cluster(3))
    for key, resource in before.resources.items():
        same = after.resources[key]
        if (
            "etcd-access" in key[1]
            or "bootstrap" in key[1]
            or key[0].startswith("etcd-component:index")
        ):
            continue
        ignored = set(resource.ignore_changes)
        assert {k: v for k, v in resource.inputs.items() if k not in ignored} == {
            k: v for k, v in same.inputs.items() if k not in ignored
        }, key


def test_the_bootstrap_record_never_changes(three: Recording) -> None:
    bootstrap = three.stash("etcd-bootstrap")
    assert bootstrap.ignore_changes == ("input",)
    token, *founders = bootstrap.inputs["input"]
    assert token.startswith("etcd-")
    assert founders == [
        "etcd-1=https://10.10.10.10:2380",
        "etcd-2=https://10.10.10.11:2380",
        "etcd-3=https://10.10.10.12:2380",
    ]


def test_founders_are_recorded_after_the_preflight_of_all_nodes(three: Recording) -> None:
    needed = three.stash("etcd-bootstrap").depends_on
    assert {"etcd-1-node", "etcd-2-node", "etcd-3-node"} <= needed


def test_the_origin_of_an_instance_is_recorded_once(three: Recording) -> None:
    origin = three.stash("etcd-2-origin")
    assert origin.ignore_changes == ("input",)
    assert origin.inputs["input"] == ["10.10.10.11", "/data/etcd", "voter"]
    assert "etcd-2-origin" in three.command("etcd-2-node").depends_on


def test_a_learner_is_not_a_founder() -> None:
    model = cluster(2)
    learner = type(model.instances[0])("etcd", 3, model.instances[0].node, learner=True)
    recording = recorded(type(model)("etcd", (*model.instances, learner), model.settings))
    assert not any(
        "etcd-3=" in founder for founder in recording.stash("etcd-bootstrap").inputs["input"]
    )
    assert "--learner" in recording.command("etcd-3-member").inputs["create"]
    # With `--parallel 1`, it would otherwise wait for founders that have not started.
    assert {"etcd-1-member", "etcd-2-member"} <= recording.command("etcd-3-member").depends_on


def test_founders_join_in_parallel(three: Recording) -> None:
    for seq in (1, 2, 3):
        needed = three.command(f"etcd-{seq}-member").depends_on
        assert {f"etcd-{seq}-{step}" for step in ("binary", "tls", "config")} <= needed
        assert not any(name.endswith("-member") for name in needed)


def test_the_preflight_of_a_node_precedes_all_changes_to_it(three: Recording) -> None:
    for step in ("binary", "tls", "config"):
        assert "etcd-1-removal-check" in three.command(f"etcd-1-{step}").depends_on
    assert "etcd-1-node" in three.command("etcd-1-removal-check").depends_on


def test_members_are_rolled_out_one_by_one_after_all_have_joined(three: Recording) -> None:
    members = {f"etcd-{seq}-member" for seq in (1, 2, 3)}
    earlier: set[str] = set()
    for seq in (1, 2, 3):
        assert members | earlier <= three.command(f"etcd-{seq}-rollout").depends_on
        earlier.add(f"etcd-{seq}-rollout")
    assert earlier <= three.command("etcd-access").depends_on


def test_only_the_first_join_can_bootstrap_a_cluster(three: Recording) -> None:
    member = three.command("etcd-1-member")
    assert "--founders etcd-1=https://10.10.10.10:2380," in member.inputs["create"]
    assert "--founders" not in member.inputs["update"]
    assert member.ignore_changes == ("create",)


def with_raised(seq: int, **numbers: Any) -> Recording:
    model = cluster(2)
    instances = tuple(
        dataclasses.replace(instance, **numbers) if instance.seq == seq else instance
        for instance in model.instances
    )
    return recorded(dataclasses.replace(model, instances=instances))


def joined_lines(recording: Recording, name: str) -> str:
    """The `create` script of a Command on one line."""
    return " ".join(str(recording.command(name).inputs["create"]).replace("\\", "").split())


def run_again(before: Recording, after: Recording) -> set[str]:
    """The Commands whose script differs, so that the next update runs them."""
    return {
        name
        for name, resource in after.node_commands.items()
        if resource.inputs.get("update", resource.inputs["create"])
        != before.command(name).inputs.get("update", before.command(name).inputs["create"])
    }


def test_a_joining_member_gets_the_peer_urls_of_leaving_members() -> None:
    model = cluster(2)
    before, after = (
        dataclasses.replace(model, instances=(instance,)) for instance in model.instances
    )
    joins = recorded(after, before=state_after(recorded(before)))
    assert (
        "--peers etcd-1=https://10.10.10.10:2380" in joins.command("etcd-2-member").inputs["create"]
    )
    stays = recorded(model, before=state_after(recorded(before)))
    assert "--peers etcd-1=https://10.10.10.10:2380 " in joined_lines(stays, "etcd-2-member")


def test_raising_rejoin_reinstalls_that_node_only() -> None:
    before, after = with_raised(2), with_raised(2, rejoin=1)
    assert run_again(before, after) == {
        f"etcd-2-{step}" for step in (*FILES, "guard", "member", "rollout")
    }
    assert "--founders" not in after.command("etcd-2-member").inputs["update"]
    assert "--peers etcd-1=" in after.command("etcd-2-member").inputs["update"]


def test_raising_repair_reinstalls_that_node_only() -> None:
    before, after = with_raised(2), with_raised(2, repair=1)
    assert run_again(before, after) == {
        f"etcd-2-{step}" for step in (*FILES, "guard", "member", "rollout")
    }
    # A repair neither bootstraps a cluster nor joins one. The peers identify the member.
    assert "--peers etcd-1=" in after.command("etcd-2-member").inputs["update"]
    assert "--founders" not in after.command("etcd-2-member").inputs["update"]
    for name in run_again(before, after):
        own = after.command(name).inputs
        assert "--repair 1" in own.get("update", own["create"]), name
    # Scripts without a repair do not contain the option.
    assert not any("--repair" in resource.script for resource in before.commands.values())


def test_repairing_the_first_voter_repairs_access_too() -> None:
    assert "etcd-access" in run_again(with_raised(1), with_raised(1, repair=1))


def with_first_lost() -> Recording:
    model = cluster(3)
    lost = dataclasses.replace(model.instances[0], lost=True)
    return recorded(dataclasses.replace(model, instances=(lost, *model.instances[1:])))


def test_no_command_connects_to_a_lost_machine() -> None:
    recording = with_first_lost()
    assert recording.resources["etcd-component:index:Instance", "etcd-1"].retain_on_delete
    for step in (*FILES, "member", "rollout"):
        command = recording.command(f"etcd-1-{step}")
        # An existing Command stays unchanged, and a new one has no script.
        assert "*" in command.ignore_changes, step
        assert not {"create", "update", "delete"} & command.inputs.keys(), step
    for step in (*FILES, "member", "rollout"):
        assert "*" not in recording.command(f"etcd-2-{step}").ignore_changes, step


def test_a_survivor_removes_a_lost_member_before_any_join() -> None:
    recording = with_first_lost()
    removal = recording.command("etcd-1-lost")
    assert removal.parent == "etcd-2"
    assert "--lost etcd-1=https://10.10.10.10:2380" in removal.inputs["create"]
    assert "--peers etcd-3=https://10.10.10.12:2380" in removal.inputs["create"]
    # The script does not name etcd-2, as etcd-3 runs it if etcd-2 leaves later.
    assert removal.ignore_changes == ("create",)
    assert "--name" not in removal.inputs["create"]
    assert "--owner" in removal.inputs["create"]
    for seq in (2, 3):
        assert "etcd-1-lost" in recording.command(f"etcd-{seq}-member").depends_on
    assert recording.outputs["etcd"]["endpoints"] == ["10.10.10.11:2379", "10.10.10.12:2379"]


def test_a_member_leaves_unless_the_whole_cluster_is_destroyed(three: Recording) -> None:
    member = three.command("etcd-1-member")
    assert "etcd-node leave" in member.inputs["delete"]
    assert member.deleted_with == "etcd-bootstrap"


def test_all_commands_have_the_same_connection_options(three: Recording) -> None:
    for name, resource in three.node_commands.items():
        assert resource.inputs["addPreviousOutputInEnv"] is False, name
        assert resource.delete_before_replace, name
        assert "environment" not in resource.inputs, name
        assert resource.is_secret("connection"), name
        assert resource.inputs["connection"]["value"]["hostKey"] == "ssh-ed25519 AAAA", name


def test_no_script_contains_a_secret(three: Recording) -> None:
    secrets = [PASSWORD, PRIVATE_KEY, "privateKeyPem of"]
    for name, resource in three.commands.items():
        for secret in secrets:
            assert secret not in resource.script, name
            assert json.dumps(secret)[1:-1] not in resource.script, name


def test_secrets_are_passed_on_standard_input_and_marked_as_secret(three: Recording) -> None:
    for step in ("binary", "tls", "member", "rollout"):
        assert three.command(f"etcd-1-{step}").is_secret("stdin"), step
    assert three.command("etcd-access").is_secret("stdin")


def copy(recording: Recording, name: str = "etcd-1-agent") -> Registered:
    return recording.resources["command:remote:CopyToRemote", name]


def test_the_agent_is_uploaded_to_a_private_directory_before_it_claims_the_node(
    three: Recording,
) -> None:
    login, sent, node = three.command("etcd-1-login"), copy(three), three.command("etcd-1-node")
    assert login.inputs["create"] == "sudo -n sh -s"
    path = sent.inputs["remotePath"]
    assert path == ".etcd-node/etcd-node-etcd-1-admin-10.10.10.10"
    assert "etcd-1-login" in sent.depends_on
    assert "etcd-1-agent" in node.depends_on
    for name in ("create", "update"):
        assert f"claim {path} {agent_file.sha256()} --cluster etcd " in node.inputs[name]
    # The script in the state has no checksum, so it does not depend on the agent's version.
    assert f"uninstall {path} /etc/etcd/etcd/claim --cluster etcd " in node.inputs["delete"]
    assert login.inputs["stdin"] == command_line.login_script("etcd-node")
    assert node.inputs["stdin"] == command_line.start_script("etcd-node")
    assert all(resource.hide_diffs == ("stdin",) for resource in (login, node))
    # The state contains this text once per node, so it must be short.
    assert all(len(resource.inputs["stdin"]) < 4000 for resource in (login, node))


def test_the_agent_file_is_the_same_in_every_checkout(three: Recording) -> None:
    asset = copy(three).inputs["source"]
    path = Path(asset["path"])
    assert not path.is_absolute()
    assert path.read_bytes() == agent_file.agent()
    assert (path.parent / ".gitignore").read_text() == "*\n"
    assert "text" not in asset


@pytest.mark.parametrize(
    "raised", [{"rejoin": 1}, {"repair": 2}, {"node": node("10.10.10.99")}, "another login"]
)
def test_the_agent_is_uploaded_again_to_a_machine_that_may_lack_it(raised: Any) -> None:
    model = cluster(1)
    if raised == "another login":
        other = dataclasses.replace(model.instances[0].node.login, user="dom\\ada")
        raised = {"node": Node("10.10.10.10", other)}
    changed = dataclasses.replace(
        model, instances=(dataclasses.replace(model.instances[0], **raised),)
    )
    paths = {copy(recorded(variant)).inputs["remotePath"] for variant in (model, changed)}
    assert len(paths) == 2
    assert all(path.count("/") == 1 and "\\" not in path for path in paths)


@pytest.mark.parametrize("raised", [{"rejoin": 1}, {"repair": 2}])
def test_the_upload_directory_is_created_again_on_a_machine_that_may_lack_it(raised: Any) -> None:
    """SFTP would create it too, but with access for other users."""
    model = cluster(1)
    changed = dataclasses.replace(
        model, instances=(dataclasses.replace(model.instances[0], **raised),)
    )
    logins = [recorded(variant).command("etcd-1-login").inputs for variant in (model, changed)]
    assert logins[0] != logins[1]


def test_nothing_is_uploaded_to_a_lost_machine() -> None:
    recording = with_first_lost()
    assert ("command:remote:CopyToRemote", "etcd-1-agent") not in recording.resources
    assert recording.command("etcd-1-login").script == ""


def test_a_generated_password_is_secret_and_never_changes() -> None:
    recording = recorded(cluster(1, root_password=None))
    stash = recording.stash("etcd-root-password")
    # `begun` is the owner ID of the cluster, which is not secret.
    assert SECRET in stash.inputs["input"]["password"]
    assert stash.inputs["input"]["begun"] == OWNER
    assert stash.ignore_changes == ("input",)
    assert len(recording.outputs["etcd"]["root_password"]) == 32


def rotated(number: int, *, preview: bool = False, **settings: Any) -> Recording:
    """An update of an existing cluster, whose state has the first root password."""
    state: dict[str, dict[str, Any]] = {
        "etcd-owner": {"output": "the stack"},
        "etcd-root-password": {"output": {"password": "the first", "begun": "the stack"}},
        "etcd-root-password-3": {"privateKeyPem": "known in a preview"},
    }
    model = cluster(1, root_password_generation=number, **settings)
    before = state_after(recorded(cluster(1)))
    return recorded(model, preview=preview, state=state, before=before)


def logins(recording: Recording, name: str) -> list[str]:
    text = recording.command(name).inputs["stdin"]["value"]
    return [json.loads(line)["password"] for line in text.splitlines()]


def test_the_former_password_is_used_until_the_new_one_is_set() -> None:
    recording = rotated(2, root_password="the second")
    for name in ("etcd-1-binary", "etcd-1-member", "etcd-1-rollout", "etcd-access"):
        assert logins(recording, name) == ["the second", "the first"], name
    assert recording.outputs["etcd"]["root_password"] == "the second"
    # A member that leaves in the same update has only the former password, so peers are listed.
    assert "--peers" in recording.command("etcd-access").inputs["create"]
    assert "--peers" not in rotated(1, root_password=None).command("etcd-access").inputs["create"]


def test_a_new_cluster_can_start_with_any_password_generation() -> None:
    recording = recorded(cluster(1, root_password=None, root_password_generation=7))
    (password,) = logins(recording, "etcd-access")
    assert password == recording.outputs["etcd"]["root_password"]
    assert len(password) == 32


@pytest.mark.parametrize("preview", [True, False])
@pytest.mark.parametrize(
    ("number", "settings", "fix"),
    [
        (3, {"root_password": None}, "raise it by one"),
        (3, {"root_password": "another"}, "raise it by one"),
        (1, {"root_password": "another"}, "raise etcd_root_password_generation to 2"),
    ],
)
def test_a_password_change_without_a_valid_login_is_refused(
    number: int, settings: dict[str, Any], fix: str, preview: bool
) -> None:
    with pytest.raises(pulumi.RunError, match=fix):
        rotated(number, preview=preview, **settings)


@pytest.mark.parametrize("preview", [True, False])
def test_an_update_that_has_recorded_the_same_password_needs_the_next_generation(preview, caplog):
    rotated(2, preview=preview, root_password="the first")
    assert "change etcd_root_password, or delete it" in caplog.text
    assert ("raise etcd_root_password_generation to 3" in caplog.text) != preview


def test_a_configured_password_stays_when_its_setting_is_removed() -> None:
    assert rotated(1, root_password=None).outputs["etcd"]["root_password"] == "the first"


def test_signed_tokens_and_new_token_keys_need_a_rollout() -> None:
    simple, first, second = (
        recorded(cluster(2, **settings))
        for settings in (
            {},
            {"auth_token": "jwt"},
            {"auth_token": "jwt", "auth_token_generation": 2},
        )
    )
    assert "token" not in simple.command("etcd-1-tls").inputs["stdin"]["value"]
    assert "auth-token" not in simple.command("etcd-1-config").inputs["stdin"]
    tls = first.command("etcd-1-tls")
    assert tls.is_secret("stdin")
    assert tls.inputs["stdin"]["value"].endswith(
        "--- token.pub\npublicKeyPem of etcd-token\n--- token.key\nprivateKeyPem of etcd-token\n"
    )
    assert "auth-token: jwt,pub-key=" in first.command("etcd-1-config").inputs["stdin"]
    assert {"etcd-1-rollout", "etcd-2-rollout"} <= run_again(simple, first)
    # The configuration is the same with other keys.
    assert run_again(first, second) == {"etcd-1-rollout", "etcd-2-rollout"}


@pytest.mark.parametrize("safeguard", [True, False])
def test_the_safeguard_protects_members_and_irreplaceable_values(safeguard: bool) -> None:
    recording = recorded(cluster(2, safeguard=safeguard))
    for name in ("etcd-1-member", "etcd-2-member"):
        assert recording.command(name).protect is safeguard, name
    assert (
        recording.stash("etcd-bootstrap").protect
        is recording.stash("etcd-owner").protect
        is safeguard
    )
    assert recording.resources["tls:index/privateKey:PrivateKey", "etcd-ca"].protect is safeguard
    # Renewing a certificate replaces it, which protection would prevent.
    leaf = recording.resources["tls:index/locallySignedCert:LocallySignedCert", "etcd-1"]
    assert not leaf.protect


def test_every_command_names_the_stack_that_owns_the_node(three: Recording) -> None:
    owner = three.stash("etcd-owner")
    assert owner.ignore_changes == ("input",)
    owner_id = owner.inputs["input"]
    node = three.command("etcd-1-node")
    assert " claim " in node.inputs["create"]
    assert " own " not in node.inputs["create"]
    assert " claim " in node.inputs["update"]
    assert all(
        f"--owner {owner_id}" in resource.inputs[script]
        for name, resource in three.node_commands.items()
        # This Command only creates the upload directory of the SSH user.
        if not name.endswith("-login")
        for script in ("create", "update", "delete")
        if resource.inputs.get(script)
    )


def test_the_safeguard_refuses_a_destroy_before_anything_is_deleted() -> None:
    recording = recorded(cluster(2, safeguard=True))
    guard = recording.resources["etcd-component:index:Safeguard", "etcd-safeguard"]
    assert guard.protect
    # Pulumi first deletes the resources without dependents, so these must be protected too.
    needed = {key for resource in recording.resources.values() for key in resource.needs}
    last = {key for key in recording.resources if key not in needed}
    parents = {
        "etcd-component:index:Cluster",
        "etcd-component:index:Instance",
        "etcd-component:index:Pki",
    }
    assert all(recording.resources[key].protect for key in last if key[0] not in parents)


def test_uninstalling_a_node_removes_data_and_software_as_configured() -> None:
    def delete(**settings: Any) -> str:
        return str(recorded(cluster(1, **settings)).command("etcd-1-node").inputs["delete"])

    assert "--remove-data" in delete()
    assert "--remove-software" not in delete()
    assert "--remove-data" not in delete(rm_data=False)
    assert "--remove-software" in delete(rm_pkg=True)


def test_a_new_version_changes_binaries_configuration_and_rollouts_only() -> None:
    before, changed = recorded(cluster(2)), recorded(cluster(2, version="3.7.3"))
    differing = {
        name
        for name, resource in before.commands.items()
        if "create" not in resource.ignore_changes
        and "*" not in resource.ignore_changes
        and resource.inputs.get("create") != changed.command(name).inputs.get("create")
    }
    expected = {f"etcd-{seq}-{step}" for seq in (1, 2) for step in ("binary", "config", "rollout")}
    assert differing == expected
    for name in expected:
        assert "--version 3.7.3" in changed.command(name).inputs["create"]


def test_a_rollout_changes_with_the_configuration() -> None:
    before, changed = recorded(cluster(2)), recorded(cluster(2, snapshot_count=5000))
    again = record(cluster(2))
    for name in ("etcd-1-rollout", "etcd-2-rollout"):
        script = before.command(name).inputs["create"]
        assert changed.command(name).inputs["create"] != script
        assert again.command(name).inputs["create"] == script


def test_an_external_ca_is_used_and_its_key_is_secret() -> None:
    recording = recorded(cluster(1, ca_cert="CA CERTIFICATE", ca_key="CA KEY"))
    assert ("tls:index/privateKey:PrivateKey", "etcd-ca") not in recording.resources
    leaf = recording.resources["tls:index/locallySignedCert:LocallySignedCert", "etcd-1"]
    assert leaf.inputs["caCertPem"] == "CA CERTIFICATE"
    assert leaf.is_secret("caPrivateKeyPem")
    assert recording.outputs["etcd"]["ca_cert"] == "CA CERTIFICATE\n"


CA_KEY = "tls:index/privateKey:PrivateKey"
CERTIFICATE = "tls:index/locallySignedCert:LocallySignedCert"


def test_one_ca_signs_and_all_are_trusted_by_members_and_clients() -> None:
    recording = recorded(cluster(2, ca_trusted=(1, 2), ca_signing=2, safeguard=True))
    for name in ("etcd-1", "etcd-2", "etcd-client", "etcd-monitoring"):
        assert (
            recording.resources[CERTIFICATE, name].inputs["caCertPem"] == "certPem of etcd-ca-2\n"
        )
    both = "certPem of etcd-ca\ncertPem of etcd-ca-2\n"
    assert recording.outputs["etcd"]["ca_cert"] == both
    assert both in recording.command("etcd-1-tls").inputs["stdin"]["value"]
    # A CA that does not sign can be removed in spite of the safeguard.
    assert recording.resources[CA_KEY, "etcd-ca-2"].protect
    assert not recording.resources[CA_KEY, "etcd-ca"].protect


def test_a_ca_that_does_not_sign_needs_no_key() -> None:
    recording = recorded(cluster(1, ca_cert="EXTERNAL", ca_trusted=("external", 1), ca_signing=1))
    assert recording.outputs["etcd"]["ca_cert"] == "EXTERNAL\ncertPem of etcd-ca\n"


def test_a_changed_validity_does_not_replace_the_ca(three: Recording) -> None:
    certificate = three.resources["tls:index/selfSignedCert:SelfSignedCert", "etcd-ca"]
    assert certificate.ignore_changes == ("validityPeriodHours",)


def test_raising_etcd_cert_generation_renews_all_keys_except_the_ca_key() -> None:
    before, raised = recorded(cluster(2)), recorded(cluster(2, cert_generation=2))
    renamed = {name for kind, name in raised.resources.keys() - before.resources.keys()}
    assert renamed == {"etcd-1-g2", "etcd-2-g2", "etcd-client-g2", "etcd-monitoring-g2"}
    assert raised.request("etcd-1")["key"] == "privateKeyPem of etcd-1-g2\n"


def test_a_ca_rotation_step_is_recorded_once_it_is_complete() -> None:
    recording = recorded(cluster(2, ca_trusted=(1, 2), ca_signing=1))
    signs, trusted = recording.stash("etcd-ca-1-signs"), recording.stash("etcd-ca-1-2-trusted")
    certified = {"etcd-1-tls", "etcd-2-tls", "etcd-client", "etcd-monitoring"}
    assert certified <= signs.depends_on
    assert {"etcd-1-rollout", "etcd-2-rollout"} <= trusted.depends_on
    assert signs.depends_on | trusted.depends_on <= recording.stash("etcd-certified").depends_on
    for resource in (signs, trusted, recording.stash("etcd-certified")):
        assert resource.ignore_changes == ("input",)


def test_clients_get_certificates_after_all_nodes(three: Recording) -> None:
    for name in ("etcd-client", "etcd-monitoring"):
        needed = three.resources[CERTIFICATE, name].depends_on
        assert {"etcd-1-tls", "etcd-2-tls", "etcd-3-tls"} <= needed


@pytest.mark.parametrize(
    ("left_seconds", "warning"),
    [
        (30 * DAY, ""),
        (30 * DAY - 1, "expires on 2030-01-30, in 29 days, and this update does not renew it"),
        (0, "expires on 2030-01-01, in 0 days, and this update does not renew it"),
        (-1, "expired on 2029-12-31, and this update does not renew it"),
    ],
)
def test_a_certificate_that_expires_soon_gets_a_warning(
    left_seconds: int, warning: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    warnings: list[str] = []
    now = datetime(2030, 1, 1, tzinfo=UTC)
    monkeypatch.setattr(certificate_expiry, "now", lambda: now)
    monkeypatch.setattr(pulumi, "warn", warnings.append)
    end = {"validityEndTime": (now + timedelta(seconds=left_seconds)).isoformat()}
    record(cluster(1), state={"etcd-1": end, "etcd-ca": end})
    subjects = ("CA 1 of cluster etcd", "the certificate of etcd-1") if warning else ()
    assert [line.partition(". Fix:")[0] for line in sorted(warnings)] == [
        f"{subject} {warning}" for subject in subjects
    ]


def test_an_external_ca_that_expires_soon_gets_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(pulumi, "warn", warnings.append)
    record(cluster(1, ca_cert=Authority().pem, ca_key="KEY"))
    (line,) = warnings
    assert re.match(r"the CA in etcd_ca_cert expires on \d{4}-\d\d-\d\d, in 29 days, and", line)


def test_member_certificates_are_for_server_and_client_use_with_all_names(three: Recording) -> None:
    leaf = three.resources["tls:index/locallySignedCert:LocallySignedCert", "etcd-1"]
    assert leaf.inputs["allowedUses"] == ["client_auth", "digital_signature", "server_auth"]
    request = three.request("etcd-1")
    assert request["dns_names"] == ["etcd", "etcd-1", "localhost"]
    assert request["ip_addresses"] == ["10.10.10.10", "127.0.0.1", "::1"]
    for name in ("etcd-client", "etcd-monitoring"):
        client = three.resources["tls:index/locallySignedCert:LocallySignedCert", name]
        assert client.inputs["allowedUses"] == ["client_auth", "digital_signature"]
        client_request = three.request(name)
        assert not client_request["dns_names"]
        assert not client_request["ip_addresses"]


def test_keys_are_ecdsa_p256(three: Recording) -> None:
    keys = {
        name: each for (kind, name), each in three.resources.items() if kind.endswith(":PrivateKey")
    }
    # The owner's key is only a source of random bytes, and keeps the curve of an earlier release.
    assert keys.pop("etcd-owner").ignore_changes == ("ecdsaCurve",)
    assert len(keys) == 6  # the CA, three members, the client and the monitoring client
    for resource in keys.values():
        assert (resource.inputs["algorithm"], resource.inputs["ecdsaCurve"]) == ("ECDSA", "P256")


def test_outputs_have_what_a_client_needs(three: Recording) -> None:
    outputs = three.outputs["etcd"]
    assert outputs["endpoints"] == ["10.10.10.10:2379", "10.10.10.11:2379", "10.10.10.12:2379"]
    assert outputs["client_urls"] == (
        "https://10.10.10.10:2379,https://10.10.10.11:2379,https://10.10.10.12:2379"
    )
    assert outputs["members"][1] == {
        "instance": "etcd-2",
        "ip": "10.10.10.11",
        "client_url": "https://10.10.10.11:2379",
        "peer_url": "https://10.10.10.11:2380",
    }
    assert three.secret_outputs >= {"client_key", "root_password"}
    assert not three.secret_outputs & {"endpoints", "client_urls", "ca_cert", "members"}


def test_the_first_preview_works_with_unknown_values() -> None:
    recording = recorded(cluster(2), preview=True)
    assert len(recording.node_commands) == 2 * 8 + 1


def test_a_stack_can_have_several_clusters() -> None:
    recording = recorded(cluster(1), cluster(1, name="other"))
    assert {"etcd-1-member", "other-1-member"} <= set(recording.commands)
    assert set(recording.outputs) == {"etcd", "other"}


def test_the_archive_is_fetched_with_its_checksum(three: Recording) -> None:
    text = three.command("etcd-1-binary").inputs["create"]
    assert f"--sha256-amd64 {'a' * 64}" in text
    assert f"--sha256-arm64 {'b' * 64}" in text
    assert "--url 'https://mirror.example/v{version}/etcd-{arch}.tar.gz'" in text


def test_an_uploaded_archive_is_named_after_its_node(tmp_path: Path) -> None:
    archive = tmp_path / "etcd.tar.gz"
    archive.write_bytes(b"archive")
    recording = recorded(cluster(1, install="upload", archive_file=str(archive)))
    upload = recording.resources["command:remote:CopyToRemote", "etcd-1-archive"]
    path = upload.inputs["remotePath"]
    assert "10.10.10.10" in path
    # The archive is in the home directory: in /tmp, another user could put a link in its place.
    assert "/" not in path
    assert f"--archive {path}" in recording.command("etcd-1-binary").inputs["create"]
    assert "etcd-1-archive" in recording.command("etcd-1-binary").depends_on


def test_an_archive_is_uploaded_again_to_a_machine_that_may_have_lost_it(tmp_path: Path) -> None:
    archive = tmp_path / "etcd.tar.gz"
    archive.write_bytes(b"archive")
    model = cluster(1, install="upload", archive_file=str(archive))
    before = recorded(model)
    for number in ("rejoin", "repair"):
        raised: dict[str, Any] = {number: 1}
        instance = dataclasses.replace(model.instances[0], **raised)
        after = recorded(dataclasses.replace(model, instances=(instance,)))
        upload = ("command:remote:CopyToRemote", "etcd-1-archive")
        path = after.resources[upload].inputs["remotePath"]
        assert path != before.resources[upload].inputs["remotePath"]
        assert f"--archive {path}" in after.command("etcd-1-binary").inputs["create"]


# ---- client certificates and revocations


def client(name: str, **more: Any) -> Client:
    return Client(name, "generic", Permission("readwrite", "prefix", f"/{name}/"), **more)


SERIALS = "command:local:Command"


def test_a_client_certificate_has_its_name_and_is_for_client_use_only() -> None:
    recording = recorded(cluster(2, clients=(client("tool"), client("client"))))
    certificate = recording.resources[CERTIFICATE, "etcd:tool"]
    assert certificate.inputs["allowedUses"] == ["client_auth", "digital_signature"]
    assert certificate.parent == "etcd:tool"
    request = recording.request("etcd:tool")
    assert request["common_name"] == "tool"
    assert not request["dns_names"]
    assert not request["ip_addresses"]
    assert {"etcd-1-tls", "etcd-2-tls"} <= certificate.depends_on
    # A CA rotation is complete only when the clients have new certificates too.
    assert {"etcd:tool", "etcd:client"} <= recording.stash("etcd-certified").depends_on
    number = f"{serial('etcd:tool'):x}"
    serials = recording.resources[SERIALS, "etcd:tool:serials-1"].inputs
    assert serials["create"] == f"echo {number}"
    assert serials["update"] == f'echo "$PULUMI_COMMAND_STDOUT" {number}'


def test_raising_either_certificate_generation_renews_the_key_of_a_client() -> None:
    def names(generation: int) -> set[str]:
        clients = (client("first"), client("second", cert_generation=2))
        recording = recorded(cluster(1, cert_generation=generation, clients=clients))
        return {name for kind, name in recording.resources if kind == CA_KEY and ":" in name}

    assert names(1) == {"etcd:first", "etcd:second:2"}
    assert names(2) == {"etcd:first-g2", "etcd:second:2-g2"}


def test_all_certificates_of_a_revoked_generation_are_revoked() -> None:
    model = cluster(
        2, clients=(client("tool", cert_generation=3, revoked=(1,)),), revoked=("a1", "b2")
    )
    # c3 was renewed as d4, and a repeated update recorded c3 twice.
    state = {"etcd:tool:serials-1": {"stdout": "c3 c3 d4"}, "etcd:tool:serials-2": {"stdout": "e5"}}
    recording = recorded(model, state=state)
    for seq in (1, 2):
        tls = recording.command(f"etcd-{seq}-tls").inputs
        assert [line.strip(" \\") for line in tls["create"].splitlines()[1:]] == [
            "--revoked tool:1=c3",
            "--revoked tool:1=d4",
            "--revoked a1",
            "--revoked b2",
        ]
        listed = base64.b64decode(tls["stdin"]["value"].partition("--- revoked.crl\n")[2])
        assert listed.startswith(b"certPem of etcd-ca, privateKeyPem of etcd-ca: ")
        assert str([0xA1, 0xB2, 0xC3, 0xD4]) in listed.decode()
    for generation in (1, 2):
        former = recording.resources[SERIALS, f"etcd:tool:serials-{generation}"]
        assert former.ignore_changes == ("*",)
        assert not {"create", "update", "delete"} & former.inputs.keys()
        # Other dependencies would be circular: new client certificates wait for the members.
        assert not former.needs - {("etcd-component:index:Client", "etcd:tool")}


def test_a_preview_shows_revoked_certificates(three: Recording) -> None:
    state = {"etcd:tool:serials-1": {"stdout": "c3"}, "etcd-owner": {"output": OWNER}}
    model = cluster(1, clients=(client("tool", cert_generation=2, revoked=(1,)),))
    tls = recorded(model, preview=True, state=state).command("etcd-1-tls")
    assert "--revoked tool:1=c3" in tls.inputs["create"]
    assert "--revoked" not in three.command("etcd-1-tls").inputs["create"]


@pytest.mark.parametrize("name", ["etcd-1", "etcd-client", "etcd:tool"])
def test_revoking_a_current_certificate_by_serial_number_is_refused(name: str) -> None:
    model = cluster(1, clients=(client("tool"),), revoked=(f"{serial(name):x}",))
    with pytest.raises(pulumi.RunError, match=f"the current certificate of {name}"):
        record(model)


def test_a_client_certificate_that_expires_soon_gets_a_warning(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(pulumi, "warn", warnings.append)
    end = {"validityEndTime": (datetime.now(UTC) + timedelta(days=3)).isoformat()}
    record(cluster(1, clients=(client("tool"),)), state={"etcd:tool": end})
    assert [line.partition(" expires on")[0] for line in warnings] == [
        "the certificate of etcd:tool"
    ]


def test_the_resource_tree_shows_whether_data_is_deleted() -> None:
    def markers(model: Cluster) -> dict[str, str]:
        return {
            name: resource.parent
            for (kind, name), resource in recorded(model).resources.items()
            if kind == "etcd-component:index:DataDirectory"
        }

    assert markers(cluster(2)) == {
        "etcd-1: /data/etcd on 10.10.10.10, deleted with it": "etcd-1",
        "etcd-2: /data/etcd on 10.10.10.11, deleted with it": "etcd-2",
    }
    assert set(markers(cluster(1, rm_data=False))) == {"etcd-1: /data/etcd on 10.10.10.10, kept"}
    model = cluster(2)
    first, second = model.instances
    ipv6 = dataclasses.replace(first, node=node("fd00::1"))
    lost = dataclasses.replace(second, lost=True)
    assert set(markers(dataclasses.replace(model, instances=(ipv6, lost)))) == {
        "etcd-1: /data/etcd on fd00:0000:0000:0000:0000:0000:0000:0001, deleted with it",
        "etcd-2: /data/etcd on 10.10.10.11, left alone",
    }


def test_a_preview_does_not_show_kept_data_as_deleted() -> None:
    def directory(recording):
        (found,) = (
            registered
            for (kind, name), registered in recording.resources.items()
            if kind == "etcd-component:index:DataDirectory" and name.startswith("etcd-1")
        )
        return found

    first, second = cluster(2).instances
    lost = dataclasses.replace(
        cluster(2), instances=(dataclasses.replace(first, lost=True), second)
    )
    models = [cluster(2), cluster(2, rm_data=False), lost]
    assert len({directory(recorded(model)).name for model in models}) == 3
    for former, model in zip(models, [*models[1:], models[0]], strict=True):
        before = recorded(former)
        assert directory(record(model, before=state_after(before))).aliases == {
            directory(before).name
        }


def test_etcd_rm_data_changes_only_the_commands_that_uninstall() -> None:
    removed, kept = recorded(cluster(1)), recorded(cluster(1, rm_data=False))
    for key, resource in removed.resources.items():
        if key[0].endswith((":DataDirectory", ":FinalSnapshot")):
            assert key not in kept.resources
            continue
        same = kept.resources[key]
        uninstalls = key[1].endswith(("-node", "-guard"))
        ignored = {
            *resource.ignore_changes,
            *(["create", "update", "delete"] if uninstalls else []),
        }
        assert {k: v for k, v in resource.inputs.items() if k not in ignored} == {
            k: v for k, v in same.inputs.items() if k not in ignored
        }, key


@pytest.mark.parametrize(
    ("missing", "ignored"),
    [
        # Until the instance has joined, its origin can be corrected.
        (("-node", "-member"), ()),
        (("-member",), ()),
        (("-2-member",), ()),
        (("nothing",), ("input",)),
    ],
)
def test_the_origin_of_an_instance_is_final_once_it_has_joined(
    missing: tuple[str, ...], ignored: tuple[str, ...]
) -> None:
    before = state_after(
        recorded(cluster(2)), without=lambda resource: resource.name.endswith(missing)
    )
    first, second = cluster(2).instances
    edited = Cluster("etcd", (first, dataclasses.replace(second, learner=True)), cluster().settings)
    # The mocked Stash agrees with the edit, so that the program does not refuse it.
    agreed = {"etcd-2-origin": {"output": [second.node.address, second.data_dir, "learner"]}}
    origin = recorded(edited, before=before, state=agreed).stash("etcd-2-origin")
    assert origin.ignore_changes == ignored
    # An updated Stash keeps its former output, so it must be replaced.
    assert origin.replace_on_changes == (() if ignored else ("input",))


def test_an_origin_is_final_if_the_state_is_unknown() -> None:
    origin = recorded(cluster(1), before=None).stash("etcd-1-origin")
    assert origin.ignore_changes == ("input",)
