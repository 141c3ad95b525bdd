"""What a node checks before it restores, and at which revision it begins."""

import errno
import json
from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.member.installation import software
from etcd_component.agent.restore import former_cluster, prepare, steps
from etcd_component.agent.runtime import markers, own_data
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import PrepareOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.members import Member
from etcd_component.shared.io import output
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.restoring import find_quota_problem, first_revision
from tests.unit.agent.fake_cluster import PEERS
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.fake_programs import programs
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd import databases

__all__ = ["machine", "programs"]

NOW, MIB = 1_797_602_700, 1 << 20


def run(word, **options):
    return Run(
        NODE, word, NODE.commands[word], PrepareOptions(number=2, **options), Waits(), _read=["{}"]
    )


@pytest.fixture
def instance(machine):
    machine.configure()
    return Instance.load(machine.paths)


@pytest.mark.parametrize("seconds", [30, 3600, 10 * 365 * 86400])
def test_revisions_rise_although_nothing_is_left_of_the_former_cluster(seconds):
    first = first_revision(NOW, 7)
    undone = first_revision(NOW + 20, first + 5)
    assert 1000 * 1_000_000_000 < first < undone
    assert undone + 50_000 * seconds < first_revision(NOW + 20 + seconds, 7) < 10**14


@pytest.mark.parametrize("now", [0, NOW - 3600, NOW, NOW + 1])
def test_revisions_rise_although_the_clock_is_wrong(now):
    seen = first_revision(NOW, 7)
    assert first_revision(now, seen) >= seen + 1_000_000


def test_the_highest_counter_is_that_of_any_member_or_kept_copy(instance):
    peer = Member(2, "etcd-2", ("peer",), ("client",))
    client = SimpleNamespace(
        members_or_none=lambda url: (peer,) if url == "peer" else None,
        metrics=lambda *_: "etcd_debugging_mvcc_current_revision 1.000000007e+09\n",
    )
    assert former_cluster.highest_counter(instance, client, "") == 0
    databases.write_member(instance.real / "member", revision=7, index=40)
    assert former_cluster.highest_counter(instance, client, "") == 40
    databases.write_member(instance.real / "member.before-restore-1-x", revision=50)
    assert former_cluster.highest_counter(instance, client, "") == 50
    assert former_cluster.highest_counter(instance, client, "etcd-2=peer") == 1_000_000_007


def test_a_database_must_leave_room_below_the_quota():
    assert find_quota_problem("it", 15 * MIB, 16 * MIB) is None
    assert "set etcd_quota: 20MiB" in find_quota_problem("it", 15 * MIB + 1, 16 * MIB).fix


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (databases.snapshot()[:9000], "it is truncated.* uploads it again"),
        (b"", "uploads it again"),
        (None, "is gone.* raise `number`"),
        (databases.snapshot(), "refuse writes"),
    ],
    ids=["truncated", "empty", "missing", "too large"],
)
def test_the_node_refuses_an_unusable_file(instance, monkeypatch, tmp_path, content, message):
    monkeypatch.setattr(software, "link_version", lambda *_: None)
    if content is not None:
        (tmp_path / "file").write_bytes(content)
    with pytest.raises(Refusal, match=message):
        prepare.run(run("restore-prepare", file=str(tmp_path / "file"), quota=MIB))
    assert not instance.paths.restore_prepared.exists()


@pytest.mark.parametrize("is_done", [False, True])
def test_the_source_cannot_change_after_the_switch(instance, is_done):
    instance.paths.restore_request.write_text("2 first\n")
    markers.note_prepared_restore(instance.paths, Prepared(2, "a backup", 7, 0, is_switching=True))
    if is_done:
        markers.note_restore_done(instance.paths, 2)
    prepare.run(run("restore-prepare", request="first"))
    with pytest.raises(Refusal, match="set number: 3"):
        prepare.run(run("restore-prepare", request="second"))


def test_the_former_data_of_an_unfinished_restore_is_not_deleted(instance):
    copies = [
        instance.real / f"member.before-restore-{number}-20260101-000000" for number in (1, 2, 3)
    ]
    for copy in copies:
        copy.mkdir(parents=True)
    markers.note_restore_done(instance.paths, 1)
    with pytest.raises(Refusal, match="restore 2 is not done here"):
        steps.clean(run("restore-clean"))
    assert all(copy.exists() for copy in copies)
    markers.note_restore_done(instance.paths, 2)
    steps.clean(run("restore-clean"))
    assert [copy.exists() for copy in copies] == [False, False, True]


# ---- the whole command

PREPARE = "restore-prepare --number 1"
FROM_FILE, KEPT = f"{PREPARE} --file upload", "member.left-1"
ROOT = {"certificate": "certificate", "key": "key", "password": "desired"}
SECRETS = json.dumps({"root": ROOT, "identities": ["identity"], "targets": {}})
ENCRYPTED = b"age-encryption.org/v1"


@pytest.fixture
def node(joined, etcd, programs, monkeypatch):
    """A member with an upload and kept data. The temporary etcd answers as the cluster does."""
    run_program = prepare.run_program

    def etcdutl(*words, **options):
        databases.write_member(joined.data / "restore-1/member", keys={"/pg/leader": "db0"})
        return run_program(*words, **options)

    monkeypatch.setattr(prepare, "run_program", etcdutl)
    (joined.home / "upload").write_bytes(databases.snapshot())
    databases.write_member(joined.data / KEPT)
    own_data.record(joined.paths, joined.data)
    etcd.answer("auth/authenticate", {"token": "token"})
    etcd.answer("auth/user/changepw", {})
    return joined


@pytest.mark.parametrize("source", ["--file upload", f"--source {KEPT}"])
def test_a_sound_source_is_prepared_while_the_member_serves(node, etcd, source):
    node.run(f"{PREPARE} {source}", SECRETS)
    assert (etcd.state.prepared_restore.revision, etcd.changes) == (7, [])
    assert json.loads((node.data / "restore-1/old-keys.json").read_text()) == {"/pg/leader": "db0"}


def test_a_refused_restore_leaves_the_directory_of_another(node):
    node.write(node.data / "restore-1/notes", "theirs")
    node.refuses(FROM_FILE, "not the JSON that is expected", SECRETS[:-1])


def test_data_that_cannot_be_scanned_is_refused_while_the_member_serves(node, etcd, monkeypatch):
    monkeypatch.setattr(databases, "database", lambda **_: b"damaged")
    node.refuses(FROM_FILE, "upload cannot be restored", SECRETS)
    assert etcd.changes == []


def test_a_restore_that_the_others_could_not_join_is_refused(node):
    node.refuses(
        f"{FROM_FILE} --version 3.7.1 --peers {PEERS}",
        Code("version-with-restore").saying("could not join it"),
        SECRETS,
    )


def test_truncated_secrets_are_refused(node):
    node.refuses(FROM_FILE, "not the JSON that is expected", SECRETS[:-1])


@pytest.mark.parametrize(
    ("status", "message"),
    [({"version": "3.7.0"}, "Set etcd_version to 3.7 or"), ({"totalSize": 5000 * MIB}, "needs 10")],
)
def test_a_snapshot_that_is_too_new_or_too_large_is_not_restored(node, programs, status, message):
    programs.describe(**status)
    node.refuses(FROM_FILE, message, SECRETS)
    assert not node.has_run("snapshot restore")


def test_a_program_with_arguments_is_told_the_quota_in_its_own_words(node):
    with pytest.raises(Refusal) as refused:
        node.run(f"{FROM_FILE} --quota {MIB}", SECRETS)
    output.use_terms("arguments")
    assert "quota=" in output.render_for_reader(str(refused.value))


@pytest.mark.parametrize("step", ["snapshot status", "verification", "--bump-revision", "passwd"])
def test_nothing_is_prepared_if_a_program_fails(node, step):
    node.answer(step, status=1)
    node.refuses(FROM_FILE, "upload cannot be restored", SECRETS)


@pytest.mark.parametrize(("crash", "message"), [(None, "cannot be set"), (3, "does not start")])
def test_data_that_would_lock_root_out_is_not_prepared(node, etcd, programs, crash, message):
    etcd.fail("auth/user/changepw")
    programs.crashes_at_start = crash
    node.refuses(FROM_FILE, message, SECRETS)


def test_data_without_root_is_prepared_without_a_login(node, etcd):
    node.answer("passwd", status=1, error="Error: etcdserver: user name not found")
    etcd.fail("auth/authenticate")
    node.run(FROM_FILE, SECRETS)
    assert etcd.state.prepared_restore


@pytest.mark.parametrize("held", ["pg", "another"])
def test_a_backup_keeps_an_interim_user_only_for_an_open_rotation(node, etcd, monkeypatch, held):
    node.run("hold", json.dumps({"users": [held], "roles": [], "serials": []}))
    monkeypatch.setattr(prepare.logins.accounts, "users", lambda _: {"pg": (), "pg+interim-1": ()})
    monkeypatch.setattr(prepare.root, "open_session", session := MagicMock())
    node.run(FROM_FILE, SECRETS)
    calls = [each.args[:2] for each in session().__enter__().call_with_retries.call_args_list]
    assert calls == [("auth/user/delete", {"name": "pg+interim-1"})] * (held != "pg")


def test_data_whose_users_cannot_be_read_is_not_restored(node, monkeypatch):
    damaged = Mock(side_effect=database_file.Damaged("it is damaged at byte 8"))
    monkeypatch.setattr(prepare.logins, "former_interim_users", damaged)
    node.refuses(FROM_FILE, "cannot be restored: it is damaged at byte 8", SECRETS)


def test_a_surplus_role_is_revoked_and_a_removed_user_is_left_to_the_switch(node, monkeypatch):
    monkeypatch.setattr(prepare.logins.accounts, "users", lambda _: {"app": ("root",), "old": ()})
    monkeypatch.setattr(prepare.root, "open_session", session := MagicMock())
    rules = {"users": {"app": []}, "removed": {"users": {"old": 5}}}
    node.run(FROM_FILE, json.dumps({**json.loads(SECRETS), "access": rules}))
    calls = [each.args[:2] for each in session().__enter__().call_with_retries.call_args_list]
    assert calls == [("auth/user/revoke", {"name": "app", "role": "root"})]
    assert prepare.removed_access.decide(node.data / "restore-1", None).deleted.users == ("old",)


def test_damaged_kept_data_is_refused(node):
    (node.data / KEPT / "snap/db").write_text("damaged")
    node.refuses(f"{PREPARE} --source {KEPT}", "the copy on another node", SECRETS)


@pytest.mark.parametrize("source", ["--file upload", f"--source {KEPT}", "--source own"])
def test_a_source_is_not_copied_to_a_full_disk(node, etcd, source):
    (node.home / "upload").write_bytes(ENCRYPTED)
    etcd.leader = node.free_mib = 0
    node.refuses(f"{PREPARE} {source}", f"needs .* in {node.paths.backup_work},", SECRETS)


@pytest.mark.parametrize(
    ("step", "message"), [("apt-get", "package cannot be installed"), ("age -d", "cannot decrypt")]
)
def test_a_snapshot_that_cannot_be_decrypted_is_refused(node, step, message):
    (node.home / "upload").write_bytes(ENCRYPTED)
    node.answer(step, status=1)
    node.refuses(FROM_FILE, message, SECRETS)


def test_a_survivor_without_data_is_not_stopped(node, etcd):
    etcd.leader = 0
    (node.data / "member/snap/db").unlink()
    node.refuses(f"{PREPARE} --source own", "etcd-1 has no data", SECRETS)


def test_a_survivor_whose_data_is_refused_is_started_again(node, etcd):
    etcd.leader = 0
    with pytest.raises(Refusal, match="the data of etcd-1 cannot be restored"):
        node.run(f"{PREPARE} --source own", SECRETS)
    assert (etcd.changes, etcd.state.prepared_restore) == (["stop", "start"], None)


def test_a_refused_snapshot_starts_no_member_that_was_stopped(node, etcd):
    etcd.running.clear()
    (node.home / "upload").write_text("damaged")
    node.refuses(FROM_FILE, "uploads it again", SECRETS)


FULL = OSError(errno.ENOSPC, "No space left on device")


@pytest.mark.parametrize("step", ["snapshot status", "verification", "--bump-revision"])
@pytest.mark.parametrize(
    ("status", "error", "fix"),
    [
        (1, "Error: write db: no space left on device", "Free space"),
        (1, "Error: mkdir member: read-only file system", "Mount that file system"),
        (2, "fatal error: runtime: out of memory", "Free memory"),
        (-9, "", "Free memory"),
        (127, "etcdutl: not found", "Install it"),
    ],
)
def test_no_backup_is_blamed_for_a_fault_of_the_machine(node, step, status, error, fix):
    node.answer(step, status=status, error=error)
    node.refuses(FROM_FILE, f"^etcdutl .*this machine.*{fix}", SECRETS)


@pytest.mark.parametrize(
    ("step", "error"),
    [
        ("age -d", "age: error: write snapshot.db: no space left on device"),
        ("apt-get", "E: You don't have enough free space in /var/cache/apt/archives/."),
    ],
)
def test_neither_key_nor_repository_is_blamed_for_a_full_disk(node, step, error):
    (node.home / "upload").write_bytes(ENCRYPTED)
    node.answer(step, status=1, error=error)
    node.refuses(FROM_FILE, "age has failed because of this machine.*Free space", SECRETS)


def test_kept_data_is_not_blamed_for_a_full_disk(node, monkeypatch):
    monkeypatch.setattr(database_file, "copy_as_snapshot", Mock(side_effect=FULL))
    node.refuses(f"{PREPARE} --source {KEPT}", "was not copied: No space.*Free space", SECRETS)


def test_discarded_data_does_not_stay_marked_as_prepared(node, etcd, monkeypatch):
    """The switch would take the former data for the restored data."""
    monkeypatch.setattr(prepare, "say", Mock(side_effect=BrokenPipeError))
    with pytest.raises(BrokenPipeError):
        node.run(FROM_FILE, SECRETS)
    assert etcd.state.prepared_restore is None


def test_a_survivor_whose_copy_fills_the_disk_is_started_again(node, etcd, monkeypatch):
    etcd.leader = 0
    monkeypatch.setattr("shutil.copyfile", Mock(side_effect=FULL))
    with pytest.raises(OSError, match="No space"):
        node.run(f"{PREPARE} --source own", SECRETS)
    assert etcd.changes == ["stop", "start"]
