"""Programs that the agent starts get the standard PATH, whatever the caller's environment has."""

import os
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.agent.member.process import scratch_etcd
from etcd_component.agent.system import packages, process
from etcd_component.shared.backups.stores.s3 import command
from etcd_component.shared.machine.paths import SEARCH_PATH


@pytest.fixture(autouse=True)
def callers_path(monkeypatch):
    monkeypatch.setenv("PATH", "/nowhere")


@pytest.mark.parametrize("run", [process.run, packages.run])
def test_a_program_gets_the_standard_path(run):
    assert run("printenv", "PATH").out.strip() == SEARCH_PATH


def test_a_package_manager_finds_the_wrappers_first(tmp_path):
    done = packages.run("printenv", "PATH", wrappers=tmp_path)
    assert done.out.strip() == f"{tmp_path}:{SEARCH_PATH}"


def test_the_agent_replaces_the_environment_that_programs_would_inherit(monkeypatch):
    monkeypatch.setattr(os, "environ", {"PATH": "/nowhere", "ETCD_NAME": "other"})
    process.clean_environment()
    assert os.environ == {"PATH": SEARCH_PATH, "LC_ALL": "C"}


def test_a_command_for_credentials_gets_the_standard_path(tmp_path):
    script, seen = tmp_path / "credentials", tmp_path / "seen"
    document = '{"Version": 1, "AccessKeyId": "id", "SecretAccessKey": "secret"}'
    script.write_text(f"printenv PATH >{seen}\necho '{document}'\n")
    command.fetch(f"sh {script}")
    assert seen.read_text().strip() == SEARCH_PATH


def test_a_scratch_etcd_gets_the_standard_path(monkeypatch, tmp_path):
    start = Mock()
    monkeypatch.setattr(scratch_etcd.subprocess, "Popen", start)
    monkeypatch.setattr(scratch_etcd, "user", lambda _: SimpleNamespace(uid=1, gid=1, groups=()))
    with scratch_etcd.serve(tmp_path / "etcd", tmp_path / "data", "etcd-1", tmp_path):
        assert start.call_args.kwargs["env"] == {"PATH": SEARCH_PATH}
