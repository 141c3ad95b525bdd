"""A configuration that is too long for an environment variable is refused early."""

import errno
import os
import subprocess
import sys

import pytest

from etcd_component.cli.commands import up
from etcd_component.cli.commands.up import MAX_BYTES, config_size
from etcd_component.cli.main import main
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend


@pytest.fixture(autouse=True)
def preview(monkeypatch):
    monkeypatch.setattr(sys, "argv", ["etcd-cluster", "preview", "prod"])
    for module, name in ((up, "recover"), (up, "pulumi"), (backend, "export_state")):
        monkeypatch.setattr(module, name, lambda *_, **__: 0)


def test_the_length_is_that_of_the_environment_variable_of_the_engine() -> None:
    # Copied from a run of Pulumi 3.274.
    variable = r'PULUMI_CONFIG={"etcd:inventory":"{\"x\":\"\u003cä\u0026\"}","etcd:sshUser":"dba"}'
    values = {"etcd:inventory": '{"x":"<ä&"}', "etcd:sshUser": "dba"}
    assert config_size(values) == len(variable.encode()) + 1


@pytest.mark.skipif(os.sysconf("SC_PAGE_SIZE") != 4096, reason="the limit is 32 pages")
def test_linux_accepts_the_maximum_length_and_not_one_byte_more() -> None:
    def start(size: int) -> None:
        name = "PULUMI_CONFIG"
        environment = {name: "x" * (size - len(name) - len("=\0"))}
        subprocess.run(["/bin/true"], env=environment, check=True)

    start(MAX_BYTES)
    with pytest.raises(OSError) as refused:
        start(MAX_BYTES + 1)
    assert refused.value.errno == errno.E2BIG


@pytest.mark.parametrize(("extra", "status"), [(0, 0), (1, 1)])
def test_a_configuration_that_is_too_long_is_refused_with_a_fix(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], extra: int, status: int
) -> None:
    overhead = config_size({"etcd:inventory": ""})
    values = {"etcd:inventory": "x" * (MAX_BYTES - overhead + extra)}
    monkeypatch.setattr(backend, "configuration", lambda stack: values)
    assert main() == status
    assert ("set etcd:inventoryFile" in capsys.readouterr().err) == bool(status)


def test_a_stack_without_a_readable_configuration_is_no_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def refuse(stack: str) -> None:
        raise ReportedError("no stack")

    monkeypatch.setattr(backend, "configuration", refuse)
    assert main() == 0


@pytest.mark.parametrize(
    ("project", "stack", "is_asked"),
    [
        ("", "config: { etcd:sshUser: dba }", False),
        ("", "encryptionsalt: v1:salt", False),
        ("", "config: { etcd:sshUser: dba }\nenvironment: [shared]", True),
        ("", f"config: {{ etcd:inventory: {{ a: {'<' * (MAX_BYTES // 7)} }} }}", True),
        ("", f"config: {{ a: &a {'x' * 1024}, b: [{'*a,' * 128}] }}", True),
        (f"config: {{ a: {'x' * MAX_BYTES} }}", "config: { etcd:sshUser: dba }", True),
    ],
    ids=["small", "no settings", "environment", "escapes", "aliases", "project"],
)
def test_pulumi_is_asked_only_if_the_files_leave_a_doubt(
    monkeypatch, tmp_path, project, stack, is_asked
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Pulumi.yaml").write_text(f"name: etcd\n{project}")
    (tmp_path / "Pulumi.prod.yaml").write_text(stack)
    asked = []
    monkeypatch.setattr(backend, "configuration", lambda name: asked.append(name) or {})
    assert main() == 0
    assert bool(asked) is is_asked


def test_an_invalid_stack_file_is_refused_before_pulumi_runs(monkeypatch, tmp_path, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Pulumi.prod.yaml").write_text("config: {}\n---\na: b")
    assert main() == 1
    assert "Pulumi.prod.yaml, line 2: " in capsys.readouterr().err
