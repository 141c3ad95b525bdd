"""The metrics text for Prometheus, and the HTTP response that contains it."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from etcd_component.agent.report import serve_metrics
from etcd_component.agent.system.exposition import Exposition, labels, saved_file
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.fake_machine import IMPORT_AGENT

COMMON = labels(cls="etcd", ins="etcd-1", ip="10.0.0.1")
SAVED = (
    "# HELP etcd_node_info The release.\n# TYPE etcd_node_info gauge\n"
    f'etcd_node_info{{{COMMON},version="3.6.16"}} 1\n'
    f"etcd_node_written_timestamp_seconds{{{COMMON}}} 1800000000\n"
)


def test_gauge_appends_its_labels_to_the_common_labels() -> None:
    result = Exposition(COMMON)
    result.gauge("info", True, version='a"b\\c\nd')
    result.sample("info", 1.5)
    assert result.text.splitlines() == [
        "# HELP etcd_node_info Always 1. The label `version` is the installed release of etcd.",
        "# TYPE etcd_node_info gauge",
        'etcd_node_info{cls="etcd",ins="etcd-1",ip="10.0.0.1",version="a\\"b\\\\c\\nd"} 1',
        'etcd_node_info{cls="etcd",ins="etcd-1",ip="10.0.0.1"} 1.5',
    ]


def test_response_contains_saved_metrics_and_current_time() -> None:
    head, _, body = serve_metrics.response(SAVED, 1800000030.12345).partition(b"\r\n\r\n")
    lines = head.decode().split("\r\n")
    assert lines[0] == "HTTP/1.1 200 OK"
    assert f"Content-Length: {len(body)}" in lines
    assert body.decode().startswith(SAVED)
    assert body.decode().endswith(f"\netcd_node_time_seconds{{{COMMON}}} 1800000030.123\n")


@pytest.mark.parametrize("saved", ["", "half a line", "etcd_node_written_timestamp_seconds{"])
def test_response_is_503_without_saved_metrics(saved: str) -> None:
    head, _, body = serve_metrics.response(saved, 1.0).partition(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 503 ")
    assert body == b"\n"


def test_metrics_path_matches_paths_and_prevents_traversal() -> None:
    assert saved_file("other") == str(Paths("other").metrics)
    assert Path(saved_file("../../etc/shadow")).parent == Paths("etcd").metrics.parent


def test_response_is_complete_despite_short_reads_and_writes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    chunks, written = [b"x" * 8192, b"y" * 60000, b"y" * 60000], b""

    def write(_: int, content: bytes) -> int:
        nonlocal written
        written += content[:10]
        return len(content[:10])

    limits = []

    def read(_: int, limit: int) -> bytes:
        limits.append(limit)
        return chunks.pop(0)[:limit]

    monkeypatch.setattr(os, "read", read)
    monkeypatch.setattr(os, "write", write)
    serve_metrics.serve("nowhere")
    assert written == serve_metrics.response("", 0)
    assert limits == [8192, 65536, 5536]


def test_scrape_imports_no_slow_modules() -> None:
    """Each scrape starts a process, so many connections at once must stay cheap."""
    script = (
        f"{IMPORT_AGENT}\nsys.argv[1:] = ['serve-metrics', '--cluster', 'nowhere']\n"
        "from etcd_component.agent.__main__ import main\nstatus = main()\n"
        "loaded = {'re', 'ssl', 'typing', 'subprocess', 'dataclasses', 'pathlib'}\n"
        "sys.exit(status or ' '.join(sorted(sys.modules.keys() & loaded)))"
    )
    argv = [sys.executable, "-IS", "-c", script]
    result = subprocess.run(argv, input=b"", capture_output=True, check=False)
    assert result.stdout.startswith(b"HTTP/1.1 503 "), result.stderr
    assert result.stderr.strip() == b""


def test_a_node_without_timers_has_none_of_their_metrics(joined, capsys):
    joined.run("metrics")
    text = capsys.readouterr().out
    assert [name for name in ("info", "backup", "defrag") if f"etcd_node_{name}" in text] == [
        "info"
    ]
