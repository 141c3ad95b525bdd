"""The reason of a crash, read from the journal of etcd."""

from __future__ import annotations

import json

import pytest

from etcd_component.agent.probes.crash import Crash, last_words, observe, read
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
        ("panic: bolt.DB.meta(): invalid meta pages", "data"),
        ("version mismatch", "data"),
        ("snap: no available snapshot", "data"),
        ("unexpected EOF", "data"),
        ("entry 5 is in conflict with committed entry", "data"),
        ("panic: assertion failed: tx closed", "data"),
        ("unexpected fault address 0x7f", "data"),
        ("fatal error: fault", "data"),
        ("file size too small", "data"),
        ("read /data: input/output error", "machine"),
        ("the member has been permanently removed", "data"),
        ("the data in /x belongs to another member of this", "data"),
        ("cluster ID mismatch", "data"),
        ("nil pointer dereference", "data"),
        ('strconv.ParseInt: parsing "99999999999999999999": value out of range', "unknown"),
        ("proto: illegal tag", "data"),
        ("failed to unmarshal", "data"),
        ("required revision has been compacted", "data"),
        ("member 8e has already been bootstrapped", "unknown"),
    ],
)
def test_crash_is_attributed_to_the_machine_or_the_data(text: str, kind: str) -> None:
    assert Crash(text).kind == kind


FAILED_OPERATIONS = [
    "failed to create WAL",
    "failed to open WAL",
    "failed to read WAL, cannot be repaired",
    "failed to purge wal file",
    "failed to release wal",
    "failed to save Raft hard state and entries",
    "failed to save Raft snapshot",
    "failed to create snapshot directory",
    "failed to open snapshot backend",
    "failed to recover v3 backend from snapshot",
    "failed to open database",
    "failed to rename tmp database",
    "failed to commit tx",
]
"""etcd 3.5 to 3.7 exit with these messages, whatever the error is."""
MACHINE_ERRORS = [
    "file too large",
    "no space left on device",
    "disk quota exceeded",
    "permission denied",
    "operation not permitted",
    "read-only file system",
    "too many open files in system",
    "fileutil: file already locked",
    "resource temporarily unavailable",
    "no locks available",
    "input/output error",
    "stale file handle",
    "structure needs cleaning",
    "transport endpoint is not connected",
    "device or resource busy",
    "cannot allocate memory",
]
DAMAGE = [
    "failed to open WAL: wal: file not found",
    (
        "failed to open WAL: openAtIndex failed: [openAtIndex] selectWALFiles failed: wal: file"
        " sequence numbers (starting from 2) do not increase continuously"
    ),
    "failed to read WAL, cannot be repaired: walpb: crc mismatch: expected: 1f computed: 2e",
    "failed to read WAL, cannot be repaired: wal: conflicting metadata found",
    "failed to read WAL, cannot be repaired: wal: snapshot not found",
    "failed to read WAL, cannot be repaired: wal: snapshot mismatch",
    "failed to read WAL, cannot be repaired: unexpected block type 77",
    "failed to read WAL, cannot be repaired: record is missing type",
    "failed to read WAL, cannot be repaired: snapshot is missing index: term:2",
    "failed to repair WAL: unexpected EOF",
    "discovery failed: wal: max entry size limit exceeded, recBytes: 9, fileSize(64) - offset(60)",
    "failed to parse WAL name: bad wal name",
    "discovery failed: snap: empty snapshot",
    "failed to recover from snapshot: invalid character 'x' looking for beginning of value",
    (
        "failed to recover v3 backend from snapshot: failed to find database snapshot file (snap:"
        " snapshot file doesn't exist)"
    ),
    "discovery failed: database file (/data/etcd/member/snap/db) of the backend is missing",
    "discovery failed: database file (/data/db index 3) does not match with snapshot (index 9)",
    "failed to open database: invalid database",
    "failed to open database: checksum error",
    "failed to open database: file size too small 4096",
    "failed to find a bucket",
    "'put' with an unexpected smaller revision",
    "range failed to find revision pair",
    "panic: freepages: failed to get all reachable pages (page 7: multiple references)",
    "panic: assertion failed: Page expected to be: 4, but self identifies as 0",
    "panic: invalid page type: 12: 10",
    "panic: pgid (9) above high water mark (8)",
    "the database in /data/etcd/member is missing",
]


def logged(level: str, message: str, error: str) -> str:
    return json.dumps({"level": level, "msg": message, "error": error}, separators=(",", ":"))


@pytest.mark.parametrize("error", MACHINE_ERRORS)
def test_an_error_of_the_machine_is_not_damage_whatever_etcd_was_doing(error: str) -> None:
    for operation in FAILED_OPERATIONS:
        crash = read(logged("fatal", operation, f"write /data/etcd/member/wal/0.tmp: {error}"))
        assert crash.kind == "machine", operation
        assert "etcd_rejoin" not in str(crash)


@pytest.mark.parametrize("operation", FAILED_OPERATIONS)
def test_a_mention_of_the_data_is_no_evidence_of_damage(operation: str) -> None:
    assert read(logged("fatal", operation, "an error of a later release")).kind == "unknown"


@pytest.mark.parametrize("text", DAMAGE)
def test_real_damage_is_recognised(text: str) -> None:
    assert Crash(text).kind == "data"


def test_the_lock_of_the_database_is_an_error_of_the_machine() -> None:
    assert read(logged("panic", "failed to open database", "timeout")).kind == "machine"


def test_the_name_of_a_directory_is_no_evidence() -> None:
    assert Crash("open /srv/corrupt-disk/member/snap/db: invalid argument").kind == "unknown"
    assert Crash("the database in /srv/certificates/member is missing").kind == "data"


def test_a_long_path_does_not_hide_the_error_of_the_machine() -> None:
    crash = read(logged("fatal", "failed to create WAL", f"write /{'x' * 400}: file too large"))
    assert crash.kind == "machine"
    assert crash.text.startswith("failed to create WAL")
    assert len(crash.text) <= 300


def test_a_repair_of_the_wal_that_the_machine_prevents_is_not_damage() -> None:
    """etcd repairs a torn write by itself. If it cannot, only a warning has the reason."""
    fatal = logged("fatal", "failed to repair WAL", "unexpected EOF")
    copy = logged("warn", "failed to copy", "write /data/etcd/0.wal.broken: file too large")
    assert read(f"{copy}\n{fatal}").kind == "machine"
    assert read(f"{copy}\n{fatal}\nStarting etcd\n{fatal}").kind == "data"
    assert read(f"{logged('warn', 'failed to repair', 'bad record')}\n{fatal}").kind == "data"


def test_new_data_may_avoid_a_bad_block_but_no_other_error_of_the_machine() -> None:
    assert not Crash("failed to open WAL: read /data/0.wal: input/output error").outlasts_rejoin
    assert not Crash("wal: crc mismatch").outlasts_rejoin
    assert Crash("failed to create WAL: file too large").outlasts_rejoin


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
    assert observe("etcd.service", active) == Crash()
