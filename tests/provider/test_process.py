"""The stand-in plugins are installed, started and stopped."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from .support import PLUGINS

pytestmark = pytest.mark.slow

DIRECTORIES = {"command": "resource-command-v1.2.1", "tls": "resource-tls-v5.6.2"}


def install(home: Path) -> None:
    subprocess.run([PLUGINS / "install", home, sys.executable], check=True, capture_output=True)


def start(home: Path, kind: str) -> "subprocess.Popen[str]":
    program = home / "plugins" / DIRECTORIES[kind] / f"pulumi-resource-{kind}"
    return subprocess.Popen(
        [program, "--logtostderr", "127.0.0.1:1"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env={"PATH": os.environ["PATH"], "PYTHONPATH": "/nowhere"},
    )


@pytest.mark.parametrize("kind", DIRECTORIES)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_plugin_prints_its_port_and_ends_after_a_signal(
    tmp_path: Path, kind: str, number: signal.Signals
) -> None:
    install(tmp_path / "it's a home")
    with start(tmp_path / "it's a home", kind) as process:
        assert process.stdout
        assert process.stderr
        assert 0 < int(process.stdout.readline()) < 65536
        process.send_signal(number)
        try:
            assert process.wait(timeout=60) == 0
        finally:
            process.kill()
        assert process.stderr.read() == ""


def test_a_signal_wakes_the_loop_of_a_plugin(tmp_path: Path) -> None:
    """Python runs handlers in the main thread, which a signal to another thread does not wake."""
    install(tmp_path)
    (serve,) = (tmp_path / "plugins" / DIRECTORIES["tls"]).glob("code-*/standin/serve.py")
    serve.write_text(serve.read_text() + "_ORPHAN_SECONDS = 3600\n")
    with start(tmp_path, "tls") as process:
        assert process.stdout
        process.stdout.readline()
        threads = {int(path.name) for path in Path(f"/proc/{process.pid}/task").iterdir()}
        os.kill(min(threads - {process.pid}), signal.SIGINT)
        try:
            assert process.wait(timeout=60) == 0
        finally:
            process.kill()


def test_a_plugin_needs_the_address_of_the_engine(tmp_path: Path) -> None:
    install(tmp_path)
    program = tmp_path / "plugins" / DIRECTORIES["tls"] / "pulumi-resource-tls"
    ended = subprocess.run([program], check=False, capture_output=True, text=True)
    assert ended.returncode == 2
    assert "address" in ended.stderr


def test_a_second_installation_changes_nothing(tmp_path: Path) -> None:
    install(tmp_path)
    first = {path: path.stat().st_ino for path in sorted(tmp_path.rglob("*"))}
    install(tmp_path)
    assert {path: path.stat().st_ino for path in sorted(tmp_path.rglob("*"))} == first
    assert sorted(each.name for each in (tmp_path / "plugins").iterdir()) == sorted(
        DIRECTORIES.values()
    )


def test_installing_replaces_an_old_program_but_keeps_code_in_use(
    tmp_path: Path,
) -> None:
    install(tmp_path)
    folder = tmp_path / "plugins" / DIRECTORIES["tls"]
    program = folder / "pulumi-resource-tls"
    current = program.read_text()
    program.write_text("out of date")
    in_use, abandoned = folder / "code-in-use", folder / "code-abandoned"
    in_use.mkdir()
    abandoned.mkdir()
    os.utime(abandoned, (0, 0))
    install(tmp_path)
    assert program.read_text() == current
    assert in_use.exists()
    assert not abandoned.exists()


def test_two_installations_can_run_at_the_same_time(tmp_path: Path) -> None:
    command: list[str | Path] = [PLUGINS / "install", tmp_path, sys.executable]
    both = [subprocess.Popen(command) for _ in range(2)]
    assert [each.wait() for each in both] == [0, 0]
    plugins = tmp_path / "plugins"
    assert sorted(each.name for each in plugins.iterdir()) == sorted(DIRECTORIES.values())
    for name in DIRECTORIES.values():
        [code] = (plugins / name).glob("code-*")
        assert [each.name for each in code.iterdir()] == ["standin"]
