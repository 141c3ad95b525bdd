"""A cluster keeps its version of etcd until its inventory names another."""

import json
import re
from dataclasses import replace

import pulumi
import pytest

from etcd_component.cli.stack import Stack
from etcd_component.model import releases
from etcd_component.state import backend
from etcd_component.state.last_update import LastUpdate
from tests.unit.conftest import PRIVATE_KEY
from tests.unit.helpers.program import recording
from tests.unit.helpers.state.exported import export, stack_of, state_after

NEWER = releases.with_sums(
    releases.published_checksums(), f"{'c' * 64}  etcd-v3.6.90-linux-amd64.tar.gz"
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
    model, warnings = loaded(after(version), size=3)
    assert versions_in(recording.record(model, before=after(version))) == {version}
    assert "3.6.90" not in warnings


@pytest.mark.parametrize("deleted", [("-rollout", "-member"), ("-rollout", "-member", "-binary")])
def test_cluster_keeps_it_after_a_destroy_that_was_refused_halfway(loaded, deleted):
    previous = after("3.5.33", without=lambda each: each.name.endswith(("-access", *deleted)))
    assert loaded(previous)[0].settings.version == "3.5.33"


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


def test_new_cluster_is_told_of_a_default_from_the_checksums_file(loaded):
    failed = after("3.6.13", without=lambda each: each.name.endswith(("-member", "-certified")))
    for previous in (LastUpdate(), failed):
        model, warnings = loaded(previous)
        assert model.settings.version == "3.6.90"
        assert "starts with etcd 3.6.90" in warnings


@pytest.mark.parametrize(("former", "new"), [("3.5.33", "3.6.13"), ("3.6.13", "3.5.33")])
def test_interrupted_change_goes_on_once_a_member_has_restarted(loaded, former, new):
    def version_after(*ends):
        done = {name: step for name, step in after(new).commands.items() if name.endswith(ends)}
        previous = replace(after(former), commands={**after(former).commands, **done})
        return loaded(previous)[0].settings.version

    assert version_after("-binary") == former
    assert version_after("-binary", "-1-rollout") == new


def test_component_keeps_it_for_a_program_that_loads_without_the_state(read):
    (model,), _ = read(inventory())
    assert versions_in(recording.record(model, before=after("3.6.13"), review=True)) == {"3.6.13"}
    with pytest.raises(pulumi.RunError, match="load in the program"):
        recording.record(model, before=after("3.5.33"), review=True)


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
