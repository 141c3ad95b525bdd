"""The reason of a crash, read from the journal of etcd."""

from __future__ import annotations

import pytest

from etcd_component.agent.probes.crash import Crash, last_words, look, read
from etcd_component.agent.system.systemd import UnitState


def fatal_error(*lines: str) -> str:
    return last_words(lines)


def test_fatal_log_entry_is_preferred_to_the_go_panic() -> None:
    line = '{"level":"panic","msg":"tocommit(12) is out of range [lastIndex(0)]"}'
    assert fatal_error(line, "panic: tocommit", "goroutine 1 [running]:").startswith("tocommit(12)")
    assert fatal_error("panic: assertion failed: x", "goroutine 1") == "panic: assertion failed: x"


def test_first_go_panic_after_the_last_start_is_reported() -> None:
    assert fatal_error("panic: one", "panic: two") == "panic: one"
    assert fatal_error("panic: one", "Starting etcd", "panic: two") == "panic: two"
    assert fatal_error("panic: one", "Stopped etcd", "fatal error: two") == "fatal error: two"
    assert fatal_error("unexpected fault address 0x1") == "unexpected fault address 0x1"


def test_error_field_of_a_log_entry_is_part_of_the_message() -> None:
    line = '{"level":"fatal","msg":"discovery failed","error":"wal: \\"crc\\" mismatch\\nhere"}'
    assert fatal_error(line) == "discovery failed: wal: 'crc' mismatch here"


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (
            '{"level":"warn","msg":"failed to verify flags","error":"x"}',
            "failed to verify flags: x",
        ),
        ('{"level":"error","msg":"failed to load config"}', "failed to load config"),
        ('{"level":"error","msg":"checkInitialHashKV failed"}', "checkInitialHashKV failed"),
        ('{"msg":"checkInitialHashKV failed","level":"warn"}', "checkInitialHashKV failed"),
        ('{"level":"warn","msg":"slow"}', ""),
        ('{"level":"info","msg":"failed to verify flags"}', ""),
        ('{"level":"error","msg":"something else"}', ""),
    ],
)
def test_only_some_errors_and_warnings_explain_a_crash(line: str, expected: str) -> None:
    assert fatal_error(line) == expected


def test_fatal_errors_are_read_from_console_logs_and_start_checks() -> None:
    assert fatal_error("2026-01-01\tfatal\tetcdmain/main.go\tbad") == "etcdmain/main.go\tbad"
    foreign = "the data in /data/member belongs to another member of this cluster, so no"
    assert fatal_error(foreign) == foreign


def test_errors_before_a_successful_start_are_ignored() -> None:
    fatal = '{"level":"fatal","msg":"bad"}'
    assert fatal_error(fatal, '{"msg":"ready to serve client requests"}') == ""
    assert fatal_error(fatal, "Started etcd.service - etcd") == ""
    assert fatal_error("Started etcd.service", fatal) == "bad"
    assert fatal_error(fatal, '{"level":"fatal"}') == "bad"


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("listen tcp 10.0.0.1:2380: bind: address already in use", "machine"),
        ("cannot assign requested address", "machine"),
        ("open /data/etcd/member/snap/db: permission denied", "machine"),
        ("Permission denied", "machine"),
        ("operation not permitted", "machine"),
        ("read-only file system", "machine"),
        ("write wal: no space left on device", "machine"),
        ("disk quota exceeded", "machine"),
        ("too many open files", "machine"),
        ("cannot allocate memory", "machine"),
        ("out of memory", "machine"),
        ("tls: failed to find any PEM data", "machine"),
        ("x509: expired", "machine"),
        ("Certificate has expired", "machine"),
        ("private key does not match", "machine"),
        ("error verifying flags, unknown", "machine"),
        ("failed to load config: yaml", "machine"),
        ("flag provided but not defined", "machine"),
        ("lookup etcd-1: no such host", "machine"),
        ("open /etc/etcd/etcd/etcd.yaml: gone", "machine"),
        ("tocommit(12) is out of range [lastIndex(0)]", "data"),
        ("checkInitialHashKV failed: found data inconsistency with peers", "data"),
        ("database file is corrupted", "data"),
        ("Corruption", "data"),
        ("wal: crc mismatch", "data"),
        ("page 3: multiple references", "data"),
        ("freelist: bad", "data"),
        ("failed to open a bbolt", "data"),
        ("version mismatch", "data"),
        ("no snapshot", "data"),
        ("unexpected EOF", "data"),
        ("entry 5 is in conflict with committed entry", "data"),
        ("panic: assertion failed: tx closed", "data"),
        ("unexpected fault address 0x7f", "data"),
        ("fatal error: fault", "data"),
        ("file size too small", "data"),
        ("read /data: input/output error", "data"),
        ("the member has been permanently removed", "data"),
        ("the data in /x belongs to another member of this", "data"),
        ("cluster ID mismatch", "data"),
        ("nil pointer dereference", "data"),
        ("proto: illegal tag", "data"),
        ("failed to unmarshal", "data"),
        ("required revision has been compacted", "data"),
        ("member 8e has already been bootstrapped", "unknown"),
    ],
)
def test_crash_is_attributed_to_the_machine_or_the_data(text: str, kind: str) -> None:
    assert Crash(text).kind == kind


def test_machine_errors_take_precedence_over_data_errors() -> None:
    assert Crash("cannot open database: no space left on device").kind == "machine"


def test_crash_message_is_short() -> None:
    result = read('{"level":"fatal","msg":"' + "é\u202e" + "x" * 500 + '"}')
    assert (result.text, result.kind) == ("é\u202e" + "x" * 298, "unknown")
    assert (read("").text, read("").kind) == ("", "")
    assert not read("{}")


def test_rejoin_is_suggested_only_for_damaged_data() -> None:
    assert str(Crash()) == ""
    assert str(Crash("no space left")) == "does not run: no space left"
    output = str(Crash("tocommit"))
    assert output.startswith(
        "does not run: tocommit; raise etcd_rejoin on its host to let it join again"
    )


def test_running_unit_has_no_crash() -> None:
    active = UnitState("active", "running", 0, False, 1, False, (), "", True)
    assert look("etcd.service", active) == Crash()
