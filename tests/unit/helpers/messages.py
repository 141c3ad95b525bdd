"""Let the program's messages pass as they do under `etcd-cluster`."""

from etcd_component.command_lines.message_protocol import Request


def run_under_cli(monkeypatch, **request):
    for name, value in Request(**request).environment().items():
        monkeypatch.setenv(name, value)
