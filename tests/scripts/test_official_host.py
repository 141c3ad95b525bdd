"""The program works with the language host of an official Pulumi."""

from __future__ import annotations

import shutil
import signal
from pathlib import Path

import pytest

from tests.scripts.host import ROOT, STACK, OfficialHost
from tests.scripts.silent_machines import inventory, listener
from tests.support.servers.ports import free_port

REPORTED = 32
"""The exit status after which the language host prints no error of its own."""


@pytest.fixture
def host(tmp_path: Path) -> OfficialHost:
    if shutil.which("pulumi-language-python") is None:
        pytest.skip('needs the engine: run by `dev/test`, or after eval "$(make -s env)"')
    return OfficialHost.make(tmp_path)


def contents(directory: Path) -> dict[str, float]:
    """Metadata files of the installed packages, with their modification times."""
    return {str(path): path.lstat().st_mtime for path in directory.rglob("*.dist-info/*")}


def test_listing_requirements_changes_neither_lock_nor_environment(
    host: OfficialHost,
) -> None:
    lock, environment = (ROOT / "uv.lock").read_bytes(), contents(ROOT / ".venv")
    assert host.options == {"toolchain": "uv", "virtualenv": ".venv"}
    listed = host.requirements()
    for versions in (listed, host.locked()):
        assert versions["pulumi-command"] == "1.2.1"
        assert versions["pulumi-tls"] == "5.6.2"
    installed = (ROOT / "dev/plugins/install").read_text()
    assert f"install_plugin tls {listed['pulumi-tls']}\n" in installed
    assert f"install_plugin command {listed['pulumi-command']}\n" in installed
    assert (host.directory / "uv.lock").read_bytes() == lock
    assert (host.directory / ".venv").is_symlink()
    assert contents(ROOT / ".venv") == environment


def test_a_preview_ends_without_errors(host: OfficialHost) -> None:
    ended = host.run(inventory(free_port()), preview=True)
    assert (ended.status, ended.output) == (0, "")
    assert ended.texts("ERROR") == []
    assert "command:remote:Command" in ended.registered


@pytest.mark.parametrize("preview", [True, False])
def test_configuration_errors_are_the_only_output(host: OfficialHost, preview: bool) -> None:
    ended = host.run({"inventory": {"etcd": {"hosts": {"10.10.10.10": {}}}}}, preview=preview)
    (error,) = ended.texts("ERROR")
    assert "no changes were made" in error
    assert "Traceback" not in error
    assert (ended.status, ended.output) == (REPORTED, "")


def test_an_error_in_an_apply_is_the_only_output(host: OfficialHost) -> None:
    host.monitor.state["etcd-1"] = {"certPem": "with the serial number 0x1234"}
    ended = host.run(inventory(free_port(), etcd_revoked=["12:34"]), preview=True)
    (error,) = ended.texts("ERROR")
    assert "the current certificate of etcd-1" in error
    assert "Traceback" not in error
    assert (ended.status, ended.output) == (1, "")


def test_an_interrupted_run_prints_only_advice(host: OfficialHost) -> None:
    ended = host.interrupt(inventory(free_port()))
    (line,) = ended.output.splitlines()
    assert (ended.status, "goes on safely" in line) == (-signal.SIGINT, True)
    assert ended.texts("ERROR") == []


def test_an_update_is_refused_before_any_change_if_a_node_hangs(host: OfficialHost) -> None:
    with listener() as mute:
        port = mute.getsockname()[1]
        ended = host.run(inventory(port))
    (error,) = ended.texts("ERROR")
    assert f"etcd-1 at 127.0.0.1:{port} accepts connections but shows no SSH banner" in error
    assert "within 8 seconds" in error
    assert (ended.status, ended.output) == (REPORTED, "")
    assert set(ended.registered) <= {STACK}


def test_a_secret_in_plain_text_is_a_warning(host: OfficialHost) -> None:
    with (host.directory / "stacks" / "Pulumi.test.yaml").open("a") as file:
        file.write("config:\n  etcd:etcd_root_password: everybody reads it\n")
    ended = host.run(inventory(free_port()), preview=True)
    (warning,) = (text for text in ended.texts("WARNING") if "in plain text" in text)
    assert "etcd:etcd_root_password is in plain text in the stack file" in warning


def test_a_preview_warns_if_a_node_hangs(host: OfficialHost) -> None:
    with listener() as mute:
        ended = host.run(inventory(mute.getsockname()[1]), preview=True)
    assert any("shows no SSH banner" in text for text in ended.texts("WARNING"))
    assert ended.status == 0
    assert "command:remote:Command" in ended.registered
