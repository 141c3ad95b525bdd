"""The switch to restored data, on a member that runs."""

import base64
import contextlib
import json
import shutil
from dataclasses import asdict
from unittest.mock import MagicMock

import pytest

from etcd_component.agent.backup.record import BackupRecord
from etcd_component.agent.decide.current_scopes import MemberReading
from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.member.process.scratch_etcd import NotRestorable
from etcd_component.agent.restore import current, logins, patroni, root, steps
from etcd_component.agent.runtime import markers
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.restore import patroni_keys
from tests.unit.agent.fake_cluster import UNIT
from tests.unit.helpers.codes import refuses
from tests.unit.helpers.etcd import databases

SWITCH = "restore-switch --number 1"
RESTORED = databases.database()


@pytest.fixture
def database(joined):
    """The member's file. Restored data is prepared beside it."""
    shutil.copytree(joined.data / "member", joined.data / "restore-1/member")
    databases.write_member(joined.data / "restore-1/member")
    joined.write(joined.data / "member/snap/db", "former")
    markers.note_prepared_restore(joined.paths, Prepared(1, "a backup", 7, 0))
    return joined.data / "member/snap/db"


def test_a_member_that_does_not_start_gets_its_former_data_back(joined, etcd, database):
    etcd.crashing.add(UNIT)
    with pytest.raises(Refusal, match="does not start with a backup"):
        joined.run(SWITCH)
    assert (database.read_text(), etcd.state.restore_done) == ("former", 0)
    etcd.crashing.clear()
    joined.run(SWITCH)
    assert (database.read_bytes(), etcd.state.restore_done) == (RESTORED, 1)


def test_a_repeated_switch_does_not_set_the_restored_data_aside(joined, etcd, database):
    etcd.password = "another"
    with pytest.raises(Refusal, match="rejects root's password"):
        joined.run(SWITCH)
    etcd.password = "desired"
    joined.run(SWITCH)
    assert (database.read_bytes(), etcd.changes) == (RESTORED, ["stop", "start"])
    assert [file.read_text() for file in joined.data.glob("member.*/snap/db")] == ["former"]


def test_former_data_stays_in_place_if_the_switch_had_moved_nothing(etcd, database):
    assert steps._put_back(etcd.instance, 1)
    assert etcd.state.has_joined
    assert database.read_text() == "former"
    assert (etcd.data / "restore-1/member/snap/db").read_bytes() == RESTORED


def scope(config):
    keys = {"initialize": "7589012345678901234", "leader": "db0", "status": '{"optime":5}'}
    return {f"/pg/{name}": value for name, value in (keys | {"config": config}).items()}


@pytest.fixture
def edits(joined, database, monkeypatch):
    """What the temporary etcd is asked, if the restored and the former data have a scope."""
    databases.write_member(joined.data / "restore-1/member", keys=scope("past"))
    databases.write_member(
        joined.data / "member",
        keys=scope("own"),
        members=[{"id": n, "name": f"etcd-{n}", "peerURLs": ["a"]} for n in (1, 2)],
    )
    other = MemberReading("etcd-2", 2, [1, 2])
    joined.run("restore-receive --number 1", json.dumps([asdict(other)]))
    session = MagicMock()
    monkeypatch.setattr(root, "open_session", lambda *_: contextlib.nullcontext(session))
    return session.call


def written(edits):
    transactions = (each.args[1] for each in edits.call_args_list if each.args[0] == "kv/txn")
    operations = (operation for each in transactions for operation in each["success"])
    puts = [each["request_put"] for each in operations if "request_put" in each]
    return {base64.b64decode(put["key"]): base64.b64decode(put["value"]) for put in puts}


def written_config(edits):
    return written(edits).get(b"/pg/config")


def blocked(edits):
    return [key for key, value in written(edits).items() if b"9223372036854775807" in value]


def test_confirmed_keys_block_no_election(joined, edits):
    joined.run(f"{SWITCH} --declared-scope /pg/ --declared-scope /unused/")
    assert (written_config(edits), blocked(edits)) == (b"own", [])


@pytest.mark.parametrize("has_data", [True, False], ids=["a survivor", "a new machine"])
def test_unconfirmed_keys_block_the_election_of_each_scope(joined, edits, capsys, has_data):
    joined.run("restore-receive --number 1", "[]")
    if not has_data:
        shutil.rmtree(joined.data / "member")
    joined.run(f"{SWITCH} --declared-scope /pg/ --declared-scope /later/")
    assert (written_config(edits), blocked(edits)) == (None, [b"/pg/status", b"/later/status"])
    assert written(edits)[b"/pg/initialize"] == (b"7589012345678901234" if has_data else b"")
    assert written(edits)[b"/later/initialize"] == b""
    assert "keys in /pg/, /later/ are lost or may be outdated" in capsys.readouterr().out


def test_the_newer_keys_of_another_member_are_written_and_not_printed(joined, edits, capsys):
    newer = MemberReading("etcd-2", 2, [1, 2], revision=8, scopes={"/pg/": {"config": "secret"}})
    joined.run("restore-receive --number 1", json.dumps([asdict(newer)]))
    assert (joined.data / "restore-1/readings.json").stat().st_mode & 0o777 == 0o600
    joined.run(SWITCH)
    assert written_config(edits) == b"secret"
    assert "secret" not in capsys.readouterr().out
    joined.run("restore-receive --number 1", "[]")
    assert not (joined.data / "restore-1").exists()


def test_no_read_or_watch_can_get_the_old_keys_of_any_scope(joined, edits):
    other = {key.replace("/pg/", "/other/"): value for key, value in scope("past").items()}
    databases.write_member(joined.data / "restore-1/member", keys=scope("past") | other)
    revisions = []

    def answer(path, *_):
        if path == "kv/txn":
            revisions.append(100 + len(revisions))
        return {"ID": 1, "header": {"revision": max(revisions, default=0)}}

    edits.side_effect = answer
    joined.run(SWITCH)
    assert revisions == [100, 101]
    edits.assert_called_with("kv/compaction", {"revision": 101})


def test_an_interrupted_switch_reads_the_data_that_it_has_set_aside(joined, edits):
    (joined.data / "member").rename(joined.data / "member.before-restore-1-20261221-074121")
    joined.run(SWITCH)
    assert written_config(edits) == b"own"


def test_the_config_of_a_member_that_missed_a_restore_is_left_out(
    joined, edits, monkeypatch, capsys
):
    monkeypatch.setattr(current, "record", MagicMock(fenced=lambda *_: True))
    joined.run(SWITCH)
    assert written_config(edits) is None
    assert "keys in /pg/ are lost or may be outdated" in capsys.readouterr().out


def test_data_that_still_has_patronis_old_keys_is_not_served(joined, etcd, edits, database):
    edits.side_effect, former = ApiError("it fails"), database.read_bytes()
    with pytest.raises(Refusal, match="cannot replace Patroni's old keys"):
        joined.run(SWITCH)
    assert (database.read_bytes(), etcd.changes) == (former, ["stop"])
    assert not etcd.state.is_switching_to_restore(1)


def test_a_current_login_that_etcd_refuses_does_not_keep_the_cluster_down(
    joined, etcd, edits, monkeypatch, capsys
):
    secret = {"hashedPassword": "aGFzaA=="}
    users = [{"name": n, "secret": secret, "roles": {"root": []}} for n in ("damaged", "sound")]
    newer = MemberReading("etcd-2", 2, [1, 2], revision=8, logins=users)
    joined.run("restore-receive --number 1", json.dumps([asdict(newer)]))
    admit = MagicMock(side_effect=[Refusal("etcd refuses auth/role/grant"), None])
    monkeypatch.setattr(logins, "admit", admit)
    joined.run(SWITCH)
    assert (etcd.state.restore_done, admit.call_count) == (1, 2)
    assert "the user damaged" in capsys.readouterr().out


def test_held_logins_are_kept_without_a_scope(joined, edits, monkeypatch):
    databases.write_member(joined.data / "restore-1/member")
    joined.run("hold", json.dumps({"users": ["vip"], "roles": [], "serials": []}))
    users = [{"name": name, "secret": {}, "roles": {}} for name in ("app", "vip", "vip+interim-2")]
    newer = MemberReading("etcd-2", 2, [1, 2], revision=8, logins=users)
    joined.run("restore-receive --number 1", json.dumps([asdict(newer)]))
    admitted = []
    monkeypatch.setattr(logins, "admit", lambda _, kept: admitted.extend(kept))
    joined.run(SWITCH)
    assert [each.name for each in admitted] == ["vip", "vip+interim-2"]
    edits.assert_not_called()


def write_current(joined, keys):
    members = [{"id": 1, "name": "etcd-1", "peerURLs": ["a"]}]
    databases.write_member(joined.data / "member", keys=keys, members=members)


def test_a_config_stays_that_is_all_that_is_left_of_its_scope(joined, edits, capsys):
    write_current(joined, dict.fromkeys(("/app/config", "/pg/config"), '{"pause": true}'))
    joined.run(SWITCH)
    assert written_config(edits) == b'{"pause": true}'
    assert "/app/" not in capsys.readouterr().out


def test_a_scope_stays_that_the_source_lacks(joined, edits):
    databases.write_member(joined.data / "restore-1/member")
    joined.run(SWITCH)
    assert written_config(edits) == b"own"


def test_data_whose_keys_cannot_be_read_is_not_restorable(system):
    system.write(system.data / "restore-1/member/snap/db", "damaged")
    with pytest.raises(NotRestorable):
        patroni.save_old_keys(system.data / "restore-1")


def test_only_a_repeated_switch_scans_the_restored_data(joined, edits, database, monkeypatch):
    patroni.save_old_keys(joined.data / "restore-1")
    assert (joined.data / "restore-1/old-keys.json").stat().st_mode & 0o777 == 0o600
    scan = MagicMock(wraps=patroni_keys.read)
    monkeypatch.setattr(patroni_keys, "read", scan)
    edits.side_effect = ApiError("it fails")
    with refuses("patroni-keys-not-replaced"):
        joined.run(SWITCH)
    scan.assert_called_once_with(database)
    edits.side_effect = None
    joined.run(SWITCH)
    scan.assert_any_call(joined.data / "restore-1/member/snap/db")
    assert edits.call_args_list[0] == edits.call_args_list[1]


def test_without_patroni_nothing_is_edited(joined, edits):
    databases.write_member(joined.data / "restore-1/member")
    write_current(joined, {"/app/config": '{"ttl": 5}'})
    joined.run(SWITCH)
    assert not edits.called


@pytest.mark.parametrize("line", [SWITCH, "restore-reset --number 1"])
@pytest.mark.parametrize("target_error", ["", "the bucket is gone"])
def test_a_restore_forgets_that_the_former_data_gave_no_backup(
    joined, etcd, database, line, target_error
):
    record = BackupRecord(failures=2)
    record.note_failure("one", "the database is truncated", "etcd-1")
    record.note_failure("two", target_error)
    record.save(joined.paths.backup_record)
    joined.run(line)
    record = BackupRecord.load(joined.paths.backup_record)
    assert [target.error for target in record.targets.values()] == ["", target_error]
    assert record.failures == (2 if target_error else 0)
