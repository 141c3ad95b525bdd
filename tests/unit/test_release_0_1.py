"""The state and the node files of release 0.1, as tests/live/test_release_0_1.py recorded them."""

import itertools
import json
import subprocess
from dataclasses import replace

import pytest

from etcd_component.agent.install import release_0_1 as node_files
from etcd_component.agent.member.installation import own_files
from etcd_component.agent.runtime import claim_file, node_state
from etcd_component.agent.runtime import formats as node_formats
from etcd_component.agent.runtime.options import ClaimOptions, NodeOptions
from etcd_component.cli.commands import migrate
from etcd_component.model import EXTERNAL, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.plan.engine import from_0_1
from etcd_component.plan.pki import ca_rotation
from etcd_component.render import csr
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.state import backend, formats, last_update, release_0_1
from etcd_component.state.steps import REMOTE_COMMAND
from etcd_component.state.values import as_secret
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import record_of
from tests.unit.helpers.state.stored_by_0_1 import (
    KEY,
    LATER,
    MONITOR,
    NODE,
    STATE,
    after,
    former,
    model,
    previous,
)

__all__ = ["machine", "model", "previous"]

OWNER = NODE["/etc/etcd/etcd/owner"].strip()


def named(deployment, name, kind=REMOTE_COMMAND):
    (found,) = (each for each in deployment["resources"] if each["urn"].endswith(f"{kind}::{name}"))
    return found


# ---- the state


def test_every_resource_is_continued_and_refers_to_earlier_ones(previous, model):
    registered = recorded(model, before=previous, monitor=MONITOR).resources
    own = {(each.kind, each.name) for each in previous.resources if "etcd-component" in each.urn}
    assert own - registered.keys() == set()
    deployment, seen = release_0_1.convert(former()), {None}
    formats.require_known(deployment)
    for each in deployment["resources"]:
        provider = each.get("provider", "").rpartition("::")[0] or None
        needed = {each.get("parent"), each.get("deletedWith"), provider}
        assert needed | {*each.get("dependencies", ())} <= seen
        seen.add(each["urn"])


def test_no_script_of_the_release_is_left_and_its_placeholder_fails(previous):
    resources = [previous.exported[REMOTE_COMMAND, name] for name in previous.commands]
    scripts = {
        each[side].get(name)
        for each, side in itertools.product(resources, ("inputs", "outputs"))
        for name in ("create", "update", "delete")
    }
    assert scripts == {None, release_0_1.PLACEHOLDER}
    done = subprocess.run(["sh", "-c", release_0_1.PLACEHOLDER], capture_output=True, check=False)
    assert (done.returncode, b"run pulumi up" in done.stderr) == (1, True)


def test_what_was_applied_is_known(previous, model):
    assert record_of(previous).present == ["etcd-1", "etcd-2", "etcd-3"]
    assert record_of(previous).release.version == previous.result("etcd-1", "binary").version
    assert previous.result("etcd-2", "node").uninstall_removes == ("data", "software")
    assert previous.step("etcd-2", "node").inputs["triggers"] == ["10.10.10.11"]
    assert previous.result("etcd-2", "tls").revoked == ("app:1",)
    assert previous.stash_value("etcd-owner") == OWNER
    assert ca_rotation.signer_label(model) in record_of(previous).pki.signing
    assert not plan_of(previous, model).access.has_changes
    assert plan_of(previous, model).access.restricted_users == ()
    assert record_of(previous).declared["clients"] == {"app": "generic"}


def test_the_renames_that_the_errors_give_keep_the_settings(model):
    (client,) = model.settings.clients
    assert (model.settings.unmanaged_access, client.kind) == ("remove", "generic")


def test_the_mark_of_former_outputs_in_a_migrated_state_is_ignored(previous):
    deployment = release_0_1.convert(former())
    named(deployment, "etcd", resource_types.CLUSTER)["outputs"]["outputs_of"] = "0.1"
    formats.require_known(deployment)
    assert record_of(last_update.parse({"deployment": deployment})) == record_of(previous)


def test_passwords_stay_and_stay_secret(previous):
    for name in ("etcd-root-password-2", "etcd-password-reader-1", "monitor-password"):
        assert f"of {name}" in str(previous.output(resource_types.STASH, name, "output"))
        assert f"of {name}" not in str(previous.stash_value(name))


def test_certificates_have_the_request_that_the_program_makes(previous, model):
    member = model.instances[1]
    assert previous.output(resource_types.CERTIFICATE, "etcd-2", "certRequestPem") == csr.request(
        KEY,
        common_name="etcd-2",
        organisation="etcd",
        dns_names=member.dns_names,
        ip_addresses=member.ip_addresses,
    )


def test_external_ca_still_signs(model):
    deployment = former()
    pem = named(deployment, "etcd-ca", resource_types.CA_CERTIFICATE)["outputs"]["certPem"]
    named(deployment, "etcd-1-tls")["inputs"]["stdin"] = as_secret(f"--- ca.crt\n{pem}{pem}")
    text = json.dumps(deployment).replace("etcd-ca-1-signs", "etcd-ca-given-0123abcd-signs")
    settings = replace(model.settings, ca_cert=pem, ca_key=KEY, ca_signing=EXTERNAL)
    label = ca_rotation.signer_label(replace(model, settings=settings))
    assert label in record_of(after(json.loads(text))).pki.signing


def test_learner_rejoin_safeguard_and_lost_machine_are_kept():
    deployment = former()
    seat = named(deployment, "etcd-2-seat")
    seat["inputs"]["update"] += " \\\n  --reseat 3 \\\n  --learner"
    seat["inputs"]["create"] = f"sudo -n {seat['inputs']['create']}"
    named(deployment, "etcd-safeguard", "Safeguard")["protect"] = seat["protect"] = True
    named(deployment, "etcd-3", "Instance")["retainOnDelete"] = True
    previous = after(deployment)
    result = previous.result("etcd-2", "member")
    assert (result.rejoin, result.learner) == (3, True)
    assert previous.step("etcd-2", "member").login.sudo
    assert (record_of(previous).protected, record_of(previous).present) == (
        True,
        ["etcd-1", "etcd-2"],
    )


def test_resource_of_the_program_stays_and_follows_what_it_depends_on():
    deployment = former()
    needs = [named(deployment, "etcd-1-seat")["urn"]]
    own = {"urn": "urn:pulumi:test::etcd::a:b:C::mine", "type": "a:b:C", "dependencies": needs}
    deployment["resources"].append(own)
    converted = release_0_1.convert(deployment)
    member = named(converted, "etcd-1-member")["urn"]
    assert named(converted, "mine", "a:b:C") == own | {"dependencies": [member]}


def test_state_of_two_releases_loses_only_a_refused_run_of_the_first():
    later, resources = LATER["deployment"]["resources"], former()["resources"]
    first = [each for each in resources if "etcd:index:" in each["urn"]]
    with pytest.raises(ReportedError, match="Import the state from before"):
        release_0_1.convert({"resources": later + first})
    refused = [each for each in first if "create" not in each.get("inputs", ())]
    assert release_0_1.convert({"resources": later + refused})["resources"] == later


def test_first_update_removes_nothing(previous, model):
    def refusal(*clusters, monitor=MONITOR):
        errors = from_0_1.refuse_early_removal(stack_plan_of(previous, *clusters, monitor=monitor))
        return "".join(error.text.removeprefix("it cannot remove ") for error in errors)

    assert refusal(model) == ""
    assert refusal() == "cluster etcd"
    assert refusal(model, monitor=None) == "the monitor on 10.10.10.20"
    assert refusal(replace(model, instances=model.instances[:2])) == "etcd-3"
    assert refusal(replace(model, settings=replace(model.settings, users=()))) == "user reader"
    assert not [
        *from_0_1.refuse_early_removal(stack_plan_of(last_update.parse(LATER), monitor=None))
    ]


def test_command_saves_first_and_may_be_repeated(monkeypatch, tmp_path):
    states = [{"deployment": former()}]

    def pulumi(_stack, _action, argv, stdin="", **_):
        if argv[1] == "import":
            assert [*tmp_path.glob("test-before-migration-*.json")]
            states.append(json.loads(stdin))
        is_encrypted = len(states) == 1 and "--show-secrets" not in argv
        return json.dumps(STATE if is_encrypted else states[-1])

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(backend, "_pulumi", pulumi)
    migrate.run("test")
    migrate.run("test")
    (saved,) = tmp_path.iterdir()
    assert (json.loads(saved.read_text()), saved.stat().st_mode & 0o777) == (STATE, 0o600)
    pending = [release_0_1.is_pending(last_update.parse(each), "etcd") for each in states]
    assert pending == [False, True]


# ---- a node


@pytest.fixture
def unconverted(machine):
    for path, text in (NODE | {"/etc/etcd/etcd/reseat": "2\n"}).items():
        machine.write(machine.root / path.lstrip("/"), text)
    return machine.paths


def test_only_the_claim_of_its_own_stack_runs_on_a_node(unconverted):
    node_formats.require_known_on_node(ClaimOptions(owner=OWNER))
    for options in (NodeOptions(owner=OWNER), ClaimOptions(owner="0" * 16), ClaimOptions()):
        with pytest.raises(Refusal, match="etcd-cluster migrate"):
            node_formats.require_known_on_node(options)


@pytest.mark.parametrize("writes", range(5))
def test_node_is_converted_wherever_that_is_interrupted(unconverted, monkeypatch, writes):
    paths, write, left = unconverted, files.atomic_write, iter(range(writes))

    def interrupted(*arguments):
        next(left)
        write(*arguments)

    with monkeypatch.context() as patch:
        patch.setattr(files, "atomic_write", interrupted)
        if writes < 4:
            with pytest.raises(StopIteration):
                node_files.convert()
    node_formats.require_known_on_node(ClaimOptions(owner=OWNER))
    node_files.convert()

    node_formats.require_known_on_node(NodeOptions())
    assert node_state.read(paths).has_joined
    assert paths.rejoined.read_text() == "2\n"
    claim = claim_file.read(paths)
    assert (claim.owner, claim.name, claim.address) == (OWNER, "etcd-1", "10.10.10.10")
    assert (claim.client_port, claim.peer_port, claim.data) == (2379, 2380, "/data/etcd")
    own_files.remove_configuration(paths)
    assert [*paths.etc.iterdir()] == [paths.claim]


def test_all_clusters_on_a_machine_are_converted_for_their_own_stacks(unconverted, machine):
    other = type(unconverted)("other")
    for name in ("etcd.yaml", "seat.yaml"):
        machine.write(other.etc / name, (unconverted.etc / name).read_text())
    machine.write(other.first_owner, f"{'a' * 16}\n")
    node_files.convert()
    node_formats.require_known_on_node(NodeOptions())
    assert claim_file.read(other).owner == "a" * 16
