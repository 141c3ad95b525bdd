"""Keeping the last whole state, and choosing the copy that replaces a damaged one."""

import errno
import gzip
import io
import json
import os
import pwd
import stat
from pathlib import Path

import pytest

from dev.waiting import eventually
from etcd_component.model.errors import ReportedError
from etcd_component.state import repair
from etcd_component.state.local import damage, files, room, truncation
from etcd_component.state.local.files import StackFiles
from etcd_component.state.local.last_copy import CutOffError, Keeper

# A frame with a checksum: a raw block, a block that repeats one byte, and a last raw block.
ZSTD = bytes.fromhex("28b52ffd 04 58 100000 7b22 220000 61 210000 223a317d 00000000")


def state(day, *names, stack="prod"):
    resources = [{"urn": f"urn:pulumi:{stack}::etcd::a:b:C::{name}"} for name in names]
    manifest = {"time": f"2026-01-{day:02}T00:00:00.123456789Z"}
    latest = {"manifest": manifest, "resources": resources, "metadata": {}}
    return json.dumps({"version": 3, "checkpoint": {"latest": latest}}).encode()


def save(file, content):
    """Replace a file as Pulumi does."""
    file.parent.mkdir(parents=True, exist_ok=True)
    file.with_name("new").write_bytes(content)
    file.with_name("new").replace(file)


def failing(number):
    def fail(*_, **__):
        raise OSError(number, os.strerror(number))

    return fail


@pytest.fixture
def stack(tmp_path):
    found = StackFiles(tmp_path / ".pulumi", "etcd", "prod")
    save(found.directory / "prod.json", state(1, "first"))
    return found


@pytest.fixture(params=["links", "no links"])
def any_disk(request, monkeypatch):
    if request.param == "no links":
        monkeypatch.setattr(os, "link", failing(errno.EPERM))


def test_the_copy_outlasts_a_failed_save_and_is_put_back(stack, any_disk):
    file, keeper = stack.state(), Keeper(stack)
    keeper.keep()
    save(file, state(2, "password"))
    keeper.keep()
    save(file, state(3, "password", "next")[:100])
    with pytest.raises(CutOffError):
        keeper.keep()
    assert [each.name for each in stack.history.iterdir()] == ["prod-last.json"]

    done = repair.repair(stack)

    assert file.read_bytes() == state(2, "password")
    assert done.damaged.read_bytes() == state(3, "password", "next")[:100]
    assert [*stack.directory.iterdir()] == [file]
    assert repair.repair(stack) is None


@pytest.mark.parametrize("mode", [0o600, 0o640])
def test_the_copy_has_the_permissions_of_the_state(stack, any_disk, mode):
    stack.state().chmod(mode)
    Keeper(stack).keep()
    assert stat.S_IMODE((stack.history / "prod-last.json").stat().st_mode) == mode


def test_a_copy_in_another_group_is_private(stack, monkeypatch):
    stack.state().chmod(0o660)
    for name in "link", "fchown":
        monkeypatch.setattr(os, name, failing(errno.EPERM))
    Keeper(stack).keep()
    assert stat.S_IMODE((stack.history / "prod-last.json").stat().st_mode) == 0o600


def test_a_state_is_not_parsed_and_an_unchanged_one_is_not_opened(stack, monkeypatch):
    keeper = Keeper(stack)
    monkeypatch.setattr(json, "load", None)
    keeper.keep()
    monkeypatch.setattr(truncation, "is_complete", None)
    keeper.keep()


def test_a_new_format_leaves_one_copy(stack):
    Keeper(stack).keep()
    stack.state().unlink()
    save(stack.directory / "prod.json.gz", gzip.compress(state(2, "packed")))
    Keeper(stack).keep()
    assert [each.name for each in stack.history.iterdir()] == ["prod-last.json.gz"]


def test_saves_are_kept_while_watching_and_a_failed_one_is_reported(stack):
    reports, copy = [], stack.history / "prod-last.json"
    with Keeper(stack, lambda: reports.append("cut off")).watching():
        save(stack.state(), state(2, "deleted"))
        eventually("it is kept", lambda: copy.exists() and b"deleted" in copy.read_bytes())
        save(stack.state(), b"")
        eventually("it is reported", lambda: reports)
    assert copy.read_bytes() == state(2, "deleted")


@pytest.mark.parametrize(
    "whole",
    [state(1, "a"), b'{"a": {"b": {"c": {}}}}', gzip.compress(state(1, "a"), mtime=0), ZSTD],
    ids=["usual", "unusual", "gzip", "zstd"],
)
def test_every_cut_is_seen(whole):
    sizes = range(len(whole) + 1)
    assert [n for n in sizes if truncation.is_complete(io.BytesIO(whole[:n]))] == [len(whole)]


COPY, BAK = "history/etcd/prod/prod-last.json", "stacks/etcd/prod.json.bak"
OLD, NEW = (f"history/etcd/prod/prod-{number * 10**17}.checkpoint.json" for number in (1, 2))


@pytest.mark.parametrize(
    ("best", "others"),
    [
        ((COPY, state(5, "a")), {BAK: state(4, "b"), NEW: state(3, "c")}),
        ((BAK, state(5, "a")), {COPY: state(4, "b"), NEW: state(3, "c")}),
        ((NEW, state(5, "a")), {COPY: state(4, "b"), BAK: b"", OLD: state(3, "c")}),
        ((OLD, state(3, "a")), {NEW: state(5, "b")[:-1], COPY: b"[]"}),
        ((f"{NEW}.gz", gzip.compress(state(5, "a"))), {OLD: state(4, "b")}),
        ((NEW, state(5)), {COPY: state(4, "destroyed"), BAK: state(4, "destroyed")}),
        ((COPY, state(5)), {BAK: state(4, "of-a-removed-stack")}),
        ((COPY, state(3, "imported")), {BAK: state(5)}),
        ((COPY, state(3, "renamed")), {NEW: state(4, "a", stack="former")}),
    ],
    ids="copy bak history older-history gzip destroyed removed imported renamed".split(),  # noqa: SIM905
)
def test_the_newest_state_of_this_stack_wins_if_the_files_have_lost_their_times(
    stack, best, others
):
    for name, content in (best, *others.items()):
        save(stack.root / name, content)
    os.utime(stack.root / best[0], (0, 0))
    save(stack.state(), b"")
    repair.repair(stack)
    assert [each.read_bytes() for each in stack.states()] == [best[1]]


@pytest.mark.parametrize("imported", [COPY, BAK])
def test_an_earlier_state_that_was_imported_wins_over_the_one_it_replaced(stack, imported):
    second = 10**9
    last_update = f"history/etcd/prod/prod-{1000 * second}.checkpoint.json"
    for name in last_update, COPY, BAK:
        is_imported = name == imported
        save(stack.root / name, state(3, "imported") if is_imported else state(5, "discarded"))
        os.utime(stack.root / name, ns=(0, (2000 if is_imported else 1000) * second))
    save(stack.state(), b"")
    repair.repair(stack)
    assert stack.state().read_bytes() == state(3, "imported")


def test_a_bak_file_alone_may_be_of_a_removed_stack_and_is_only_named(stack):
    save(stack.root / BAK, state(4, "a"))
    save(stack.state(), b"{")
    with pytest.raises(ReportedError, match=r"prod\.json\.bak may be from a removed stack"):
        repair.repair(stack)
    assert stack.state().read_bytes() == b"{"


def test_a_state_that_was_imported_during_the_repair_stays(stack, monkeypatch):
    Keeper(stack).keep()
    save(stack.state(), b"")
    find = repair._find_newest

    def import_meanwhile(*arguments):
        save(stack.state(), state(9, "imported"))
        return find(*arguments)

    monkeypatch.setattr(repair, "_find_newest", import_meanwhile)
    with pytest.raises(ReportedError, match="has just replaced"):
        repair.repair(stack)
    assert stack.state().read_bytes() == state(9, "imported")


@pytest.mark.parametrize(
    ("url", "directory"),
    [
        ("file:///srv/a%20b?no_tmp_dir=true", "/srv/a b"),
        ("file://~", "{home}"),
        ("file://~/state", "{home}/state"),
        ("file://../state", "/work/state"),
        ("file:///srv?prefix=team/", "/srv/team"),
    ],
)
def test_a_url_is_read_as_pulumi_reads_it(url, directory):
    found = files.locate("organization/etcd/prod", Path("/work/a"), {"PULUMI_BACKEND_URL": url})
    home = pwd.getpwuid(os.getuid()).pw_dir
    assert found == StackFiles(Path(directory.format(home=home), ".pulumi"), "etcd", "prod")


@pytest.mark.parametrize(("shell", "directory"), [("link", "state"), (".", "real/state")])
def test_a_relative_url_starts_at_the_shells_path_of_the_directory(tmp_path, shell, directory):
    start = tmp_path / "real/project"
    start.mkdir(parents=True)
    (tmp_path / "link").symlink_to(start)
    variables = {"PULUMI_BACKEND_URL": "file://../state", "PWD": str(tmp_path / shell)}
    found = files.locate("organization/etcd/prod", start, variables)
    assert found.root == tmp_path / directory / ".pulumi"


def test_another_backend_has_no_files():
    assert not files.locate("organization/etcd/prod", Path("/"), {"PULUMI_BACKEND_URL": "s3://a"})


@pytest.mark.parametrize(("number", "is_short"), [(errno.EDQUOT, True), (errno.EROFS, False)])
def test_a_quota_is_a_shortage_although_the_disk_has_room(stack, monkeypatch, number, is_short):
    assert not room.find_shortage(stack)
    monkeypatch.setattr(os, "posix_fallocate", failing(number), raising=False)
    assert bool(room.find_shortage(stack)) is is_short


def test_only_the_errors_of_this_state_are_explained(stack):
    unparsable, full = "unexpected end of JSON input", ": no space left on device"
    assert not damage.explain(stack, "prod", unparsable)
    assert not damage.explain(stack, "prod", f"write /var/lib/etcd/db{full}")
    assert str(stack.root.parent) in damage.explain(stack, "prod", f"write {stack.state()}{full}")
    save(stack.state(), b"")
    assert "`etcd-cluster recover prod`" in damage.explain(stack, "prod", unparsable)
