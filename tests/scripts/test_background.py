"""Pulumi as a background job of a shell script, which inherits an ignored SIGINT."""

import signal
import socket
import subprocess

from dev.driver.stack import engine_environment


def test_the_language_host_ends_when_the_engine_interrupts_it(tmp_path):
    """Otherwise the engine waits five seconds at the end of every run."""
    line = "trap '' INT; exec pulumi-language-python 127.0.0.1:{1}"
    with (
        socket.create_server(("127.0.0.1", 0)) as engine,
        subprocess.Popen(
            ["sh", "-c", line.format(*engine.getsockname())],
            cwd=tmp_path,
            env=engine_environment(),
            stdout=subprocess.PIPE,
            text=True,
        ) as host,
    ):
        try:
            assert host.stdout.readline().strip().isdecimal(), "it prints its port when it is ready"
            host.send_signal(signal.SIGINT)
            assert host.wait(timeout=30) == 0
        finally:
            host.kill()
