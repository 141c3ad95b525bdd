"""etcd-monitor: the claim of its machine, its input files, its targets and its errors."""

from __future__ import annotations

import socket
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.decide.monitor_claim import (
    Holding,
    decide,
)
from etcd_component.agent.monitor import client, content, serve, targets
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.operations.verdict import LeaveAlone, Proceed, RefuseVerdict
from tests.unit.helpers.codes import Code, refuses

if TYPE_CHECKING:
    from pathlib import Path

NOT_INSTALLED = Holding(there=False, owner="", data="")
UNCLAIMED = Holding(there=True, owner="", data="")
OURS = Holding(there=True, owner="ours", data="/srv/data")
THEIRS = Holding(there=True, owner="theirs", data="/srv/data")


def decide_claim(
    holding: Holding,
    owner: str,
    *,
    removes: bool = False,
    remove_data: bool = False,
    confirmed: bool = False,
) -> Proceed | LeaveAlone | RefuseVerdict:
    return decide(
        holding, owner=owner, removes=removes, remove_data=remove_data, confirmed=confirmed
    )


@pytest.mark.parametrize(
    ("holding", "owner", "changes", "removes"),
    [
        (OURS, "ours", Proceed, Proceed),
        (THEIRS, "ours", RefuseVerdict, LeaveAlone),
        (UNCLAIMED, "ours", RefuseVerdict, LeaveAlone),
        # An interrupted removal may have left the program itself.
        (NOT_INSTALLED, "ours", RefuseVerdict, Proceed),
        (OURS, "", Proceed, RefuseVerdict),
        (UNCLAIMED, "", Proceed, RefuseVerdict),
        (NOT_INSTALLED, "", Proceed, Proceed),
    ],
)
def test_only_owner_may_change_or_remove_monitor(
    holding: Holding, owner: str, changes: type[object], removes: type[object]
) -> None:
    assert type(decide_claim(holding, owner)) is changes
    assert type(decide_claim(holding, owner, removes=True)) is removes


def test_refusal_names_claim_of_foreign_monitor() -> None:
    for holding, claim in ((THEIRS, "the monitor of another stack"), (UNCLAIMED, "no claim of")):
        refused, skipped = (
            decide_claim(holding, "ours"),
            decide_claim(holding, "ours", removes=True),
        )
        assert isinstance(refused, RefuseVerdict)
        assert refused == Code("monitor-not-owned").saying(f"this machine holds {claim}")
        assert isinstance(skipped, LeaveAlone)
        assert skipped == Code("monitor-not-here").saying(
            f"which holds {claim}", "Nothing was removed"
        )


def test_manual_uninstall_requires_confirmation() -> None:
    assert decide_claim(OURS, "", removes=True, confirmed=True) == Proceed()
    refused = decide_claim(OURS, "", removes=True)
    assert isinstance(refused, RefuseVerdict)
    assert "stack ours, with its data in /srv/data. Nothing" in refused.reason
    assert refused.reason.endswith("To confirm: etcd-monitor uninstall --yes")
    refused_with_data = decide_claim(UNCLAIMED, "", removes=True, remove_data=True)
    assert isinstance(refused_with_data, RefuseVerdict)
    assert "stack unknown" in refused_with_data.reason
    assert "no directory, which would be DELETED" in refused_with_data.reason
    assert refused_with_data.reason.endswith("uninstall --remove-data --yes")


# ---- files on standard input


def test_files_are_parsed_from_standard_input() -> None:
    assert content.parse("--- rules/a.yml\none\n\ntwo\n--- url\n--- end\n") == {
        "rules/a.yml": "one\n\ntwo\n",
        "url": "",
    }
    assert content.parse("--- end\n") == {}
    assert content.parse("--- etcd-monitor.service\nx\n--- end") == {"etcd-monitor.service": "x\n"}


@pytest.mark.parametrize(
    "truncated", ["", "--- a\nthr", "--- a\nthree\n--- en", "--- a\n--- end\nx"]
)
def test_truncated_input_is_refused(truncated: str) -> None:
    with pytest.raises(Refusal, match="does not end with `--- end`; no changes were made"):
        content.parse(truncated)


@pytest.mark.parametrize(
    "name", ["../passwd", "/etc/passwd", "a/../../b", "a$b", "ssh.service", "rules/x.service"]
)
def test_file_names_outside_monitor_directory_are_refused(name: str) -> None:
    with pytest.raises(Refusal, match="is not a file name"):
        content.parse(f"--- {name}\nx\n--- end\n")


def test_end_marker_within_a_line_is_ignored() -> None:
    with refuses("monitor-input-truncated"):
        content.parse("--- rules/a\nx\r--- end\n")


def test_password_is_not_sent_over_plain_http(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """vmalert has no certificate, so another program on its port could read the password."""
    (tmp_path / "password").write_text("secret")
    monkeypatch.setattr(client, "_PASSWORD", tmp_path / "password")
    authorizations: list[str | None] = []

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            authorizations.append(self.headers["Authorization"])
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.handle_request).start()
        client.get(f"http://127.0.0.1:{server.server_port}/health")
    assert authorizations == [None]


def test_error_status_is_no_answer() -> None:
    with HTTPServer(("127.0.0.1", 0), BaseHTTPRequestHandler) as server:
        threading.Thread(target=server.handle_request).start()
        with pytest.raises(client.NoAnswer, match="status 501"):
            client.get(f"http://127.0.0.1:{server.server_port}/health")


def test_closed_port_is_no_answer() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(client.NoAnswer, match="refused"):
            client.get(f"http://127.0.0.1:{closed.getsockname()[1]}/health")


# ---- answers of VictoriaMetrics

TARGETS_PAGE = """\
job=etcd (1/2 up)
\tstate=up, endpoint=https://10.1.1.11:2379/metrics, labels={cls="etcd", ins="etcd-1"}, \
scrapes_total=12, scrapes_failed=0, last_scrape=8ms ago, scrape_duration=6ms, \
samples_scraped=1200, error=
\tstate=down, endpoint=https://10.1.1.10:2379/metrics, labels={cls="etcd"}, scrapes_total=0, \
scrapes_failed=0, last_scrape=8ms ago, samples_scraped=0, error=cannot dial, error=refused, at /x
"""


def test_scrape_targets_are_sorted_by_address() -> None:
    first, second = targets.parse(TARGETS_PAGE)
    assert (first.address, first.is_up, first.tried) == ("10.1.1.10:2379", False, 0)
    assert first.error == "cannot dial, error=refused, at /x"
    assert (second.address, second.is_up, second.tried) == ("10.1.1.11:2379", True, 12)
    assert targets.parse("") == []


def test_failed_program_shows_only_its_last_error_lines() -> None:
    error_line = "2026-01-01\terror\tlib/x.go:1\tcannot open" + "x" * 900
    output = "\n".join([*(f"2026\tfatal\t{n}" for n in range(9)), "goroutine 1 error:", error_line])
    lines = serve.complaints(output).splitlines()
    assert len(lines) == 5
    assert lines[-1].startswith("  2026-01-01\terror")
    assert all(len(line) <= 602 for line in lines)
    assert "goroutine" not in serve.complaints(output)
