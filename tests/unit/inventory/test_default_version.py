"""A cluster keeps its version of etcd until its inventory names another."""

import json
import re
from dataclasses import replace

import pulumi
import pytest

from etcd_component.cli.stack import Stack
from etcd_component.etcd_api import versions
from etcd_component.model import InvalidInventory, releases
from etcd_component.state import backend
from etcd_component.state.last_update import LastUpdate
from tests.unit.conftest import PRIVATE_KEY
from tests.unit.helpers.program import recording
from tests.unit.helpers.state.exported import export, stack_of, state_after

NEWER = releases.with_sums(
    releases.published_checksums(),
    "\n".join(f"{'c' * 64}  etcd-v{minor}.90-linux-amd64.tar.gz" for minor in ("3.6", "3.7")),
)


def inventory(size=2, **variables):
    hosts = {f"10.10.10.{9 + seq}": {"etcd_seq": seq} for seq in range(1, size + 1)}
    return {"etcd": {"hosts": hosts, "vars": variables}}


def after(version, **options):
    return state_after(recording.recorded(recording.cluster(2, version=version)), **options)


def versions_in(registered):
    scripts = "\n".join(command.script for command in registered.commands.values())
    return {*re.findall(r"--version (\S+)", scripts)}


@pytest.fixture
def loaded(read, context):
    def load(previous, **variables):
        newer = replace(context, checksums=NEWER, previous=stack_of(previous))
        (model,), warnings = read(inventory(**variables), context=newer)
        return model, "\n".join(warnings)

    return load


@pytest.mark.parametrize("version", ["3.5.33", "3.6.14", "3.7.1"])
def test_members_old_and_new_get_the_running_version(loaded, version):
    model, _ = loaded(after(version), size=3)
    assert versions_in(recording.record(model, before=after(version))) == {version}


@pytest.mark.parametrize("deleted", [("-rollout", "-member"), ("-rollout", "-member", "-binary")])
def test_cluster_keeps_it_after_a_destroy_that_was_refused_halfway(loaded, deleted):
    previous = after("3.5.33", without=lambda each: each.name.endswith(("-access", *deleted)))
    assert loaded(previous)[0].settings.version == "3.5.33"


@pytest.mark.parametrize(
    ("running", "wanted", "offered"),
    [
        (None, "3.5.37", [releases.default()]),
        ("3.6.16", "3.6.19", ["3.6.18"]),
        ("3.7.1", "3.7.99", [releases.default()]),
        ("3.6.10", "3.6.19", ["3.6.18"]),
        ("3.5.33", "3.5.37", []),
    ],
)
def test_for_an_unknown_checksum_only_a_secure_release_within_reach_is_offered(
    read, context, running, wanted, offered
):
    previous = stack_of(after(running) if running else LastUpdate())
    with pytest.raises(InvalidInventory, match=f"etcd-cluster checksums {wanted}") as refusal:
        read(inventory(etcd_version=wanted), context=replace(context, previous=previous))
    assert re.findall(r'or use "(.*)"', str(refusal.value)) == offered


def test_inventory_overrides_it(loaded):
    assert loaded(after("3.6.13"), etcd_version="3.6.90")[0].settings.version == "3.6.90"


@pytest.mark.parametrize("version", ["3.6.50", *releases.second_hand_sources()])
def test_checksum_that_is_no_longer_listed_comes_from_the_state(loaded, version):
    model, _ = loaded(after(version))
    assert model.settings.archive_sha256 == {"amd64": "a" * 64, "arm64": "b" * 64}


def test_upload_needs_the_archive_of_the_running_version_only(loaded, tmp_path):
    (tmp_path / "3.6.13.tgz").touch()
    model, _ = loaded(after("3.6.13"), etcd_install="upload", etcd_archive_file="{version}.tgz")
    assert model.settings.version == "3.6.13"


def test_new_cluster_gets_the_default_whatever_the_checksums_file_lists(loaded):
    model, _ = loaded(LastUpdate())
    assert not versions.reads_beyond_permission(model.settings.version)
    assert model.settings.version == releases.default()


def test_create_that_was_killed_while_the_members_started_keeps_it(loaded):
    """The state has no member then, although etcd may run and have data."""
    later = ("-member", "-certified", "-rollout", "-access")
    previous = after("3.6.16", without=lambda each: each.name.endswith(later))
    model, _ = loaded(previous)
    assert model.settings.archive_sha256 == {"amd64": "a" * 64, "arm64": "b" * 64}
    assert versions_in(recording.record(model, before=previous)) == {"3.6.16"}


def test_create_that_installed_no_etcd_gets_the_default(loaded):
    later = ("-binary", "-member", "-certified", "-rollout", "-access")
    previous = after("3.6.13", without=lambda each: each.name.endswith(later))
    assert loaded(previous)[0].settings.version == releases.default()


@pytest.mark.parametrize(("former", "new"), [("3.5.33", "3.6.13"), ("3.6.13", "3.5.33")])
def test_interrupted_change_goes_on_once_a_member_has_restarted(loaded, former, new):
    def version_after(*ends):
        done = {name: step for name, step in after(new).commands.items() if name.endswith(ends)}
        previous = replace(after(former), commands={**after(former).commands, **done})
        return loaded(previous)[0].settings.version

    assert version_after("-binary") == former
    assert version_after("-binary", "-1-rollout") == new


@pytest.mark.parametrize("version", ["3.5.33", "3.6.16", "3.7.1"])
def test_component_keeps_it_for_a_program_that_loads_without_the_state(read, version):
    (model,), _ = read(inventory())
    assert versions_in(recording.record(model, before=after(version), review=True)) == {version}


def test_such_a_program_must_name_it_if_an_option_depends_on_it(read):
    (model,), _ = read(inventory(etcd_options={"feature-gates": "PriorityRequest=true"}))
    with pytest.raises(pulumi.RunError, match="load in the program"):
        recording.record(model, before=after("3.6.16"), review=True)


@pytest.mark.usefixtures("context")
def test_command_line_keeps_it(monkeypatch, tmp_path):
    values = {
        "etcd:inventory": json.dumps(inventory()),
        "etcd:sshPrivateKey": PRIVATE_KEY,
        "etcd:sshHostKeyChecking": "false",
    }
    state = export(recording.recorded(recording.cluster(2, version="3.5.33")))
    monkeypatch.setattr(backend, "configuration", lambda _: values)
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: state)
    monkeypatch.setenv("HOME", str(tmp_path))
    (model,) = Stack("test").configuration().clusters
    assert model.settings.version == "3.5.33"
