"""Only the directories that the agent has made in the data directory count as its own."""

import pytest

from etcd_component.agent.member.data import data_directory
from etcd_component.agent.runtime import markers, own_data, restore_progress
from etcd_component.agent.runtime.instance import Instance

COPY = "member.before-restore-1-20990101-120000"


def own(node):
    return [path.name for path in own_data.directories(node.paths, node.data)]


def test_a_copy_with_a_name_like_ours_outlasts_the_cleanup_and_the_destroy(joined):
    own_data.record(joined.paths, joined.data)
    theirs = [joined.data / name / "db" for name in (COPY, "restore-1", "lost+found")]
    for file in theirs:
        joined.write(file, "keys")
    ours = data_directory.set_aside(joined.data, joined.paths, "before-restore-1")
    markers.note_restore_done(joined.paths, 1)
    joined.run("restore-clean --number 1")
    assert not ours.exists()
    joined.run("uninstall --name etcd-1 --yes --remove-data --no-final-snapshot")
    assert all(file.exists() for file in theirs)
    assert not joined.paths.own_data.exists()


def test_a_restore_avoids_the_directory_of_another_and_frees_its_own_name(joined):
    instance = Instance.load(joined.paths)
    joined.write(joined.data / "restore-1/member/snap/db", "keys")
    scratch = restore_progress.reserve_scratch(instance, 1)
    scratch.mkdir()
    assert restore_progress.scratch(instance, 1) == scratch
    restore_progress.discard_scratch(instance)
    scratch.mkdir()
    assert own(joined) == []
    assert (joined.data / "restore-1/member/snap/db").exists()


@pytest.mark.parametrize(("done", "prepared"), [(2, ["restore-3"]), (3, [])])
def test_the_list_begins_with_what_an_earlier_release_has_left(joined, done, prepared):
    for name in (f"{COPY}/db", "restore-1/member/db", "restore-2/root/server.key", "restore-3/db"):
        joined.write(joined.data / name, "content")
    markers.note_restore_request(joined.paths, 3, "digest")
    markers.note_restore_done(joined.paths, done)
    own_data.record(joined.paths, joined.data)
    assert own(joined) == [COPY, "restore-2", *prepared]


def test_nothing_is_ours_where_we_have_never_run(joined):
    for file in (joined.paths.configuration, joined.data / ".etcd-node"):
        file.unlink(missing_ok=True)
    (joined.data / COPY).mkdir()
    assert own(joined) == []
