"""A kill between two changes of marker files leaves no operation under way for good."""

import shutil
from unittest.mock import patch

import pytest

from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.member.installation import config_file
from etcd_component.agent.runtime import markers
from etcd_component.shared.io import files
from tests.unit.helpers.etcd import databases


class Killed(BaseException):
    pass


def kill(action, *, when):
    """End the action at its first flush after which the condition holds."""

    def flush(*_):
        if when():
            raise Killed

    with patch.object(files, "synchronize", flush), pytest.raises(Killed):
        action()


@pytest.mark.parametrize(
    "line", ["restore-switch --number 1", "restore-reset --number 1", "join --restored 1"]
)
@pytest.mark.parametrize(("marker", "exists"), [("restored", True), ("restore-stopped", False)])
def test_the_end_of_a_restore(joined, etcd, line, marker, exists):
    shutil.copytree(joined.data / "member", joined.data / "restore-1/member")
    databases.write_member(joined.data / "restore-1/member")
    markers.note_prepared_restore(joined.paths, Prepared(1, "a backup", 7, 0))
    joined.run("restore-stop --number 1")
    kill(lambda: joined.run(line), when=lambda: (joined.paths.etc / marker).exists() == exists)
    joined.run(line)
    assert (etcd.state.restore_done, etcd.state.under_way) == (1, set())
    assert not [*joined.paths.etc.glob("restore-*")]


@pytest.mark.parametrize("line", ["restore-switch --number 1", "join --restored 1"])
def test_the_markers_that_release_0_7_has_left_end(joined, etcd, line):
    markers.note_restore_done(joined.paths, 1)
    markers.note_prepared_restore(joined.paths, Prepared(1, "a backup", 7, 0, is_switching=True))
    joined.paths.restore_stopped.touch()
    assert not etcd.state.under_way
    joined.run(line)
    assert not [*joined.paths.etc.glob("restore-*")]


@pytest.mark.parametrize("of_release_0_7", [False, True])
def test_the_stop_for_the_next_restore_counts(joined, etcd, of_release_0_7):
    markers.note_restore_done(joined.paths, 1)
    markers.note_stopped_for_restore(joined.paths)
    if of_release_0_7:
        joined.paths.restore_stopped.write_text("")
        etcd.enabled.clear()
    joined.run("restore-reset --number 1")
    assert etcd.state.is_stopped_for_restore


def test_the_end_of_a_rejoin(etcd):
    markers.begin_rejoin(etcd.paths, 1, etcd.data / "copy")
    kill(lambda: markers.note_rejoin_done(etcd.paths, 1), when=etcd.paths.rejoined.exists)
    etcd.lose_data()
    assert not etcd.state.under_way


def test_a_takeover_while_the_former_stack_has_the_claim(joined, etcd):
    markers.begin_takeover(joined.paths)
    assert not etcd.state.under_way


def test_the_end_of_a_departure(joined):
    kill(
        lambda: joined.run("leave --owner ours"), when=lambda: not joined.paths.membership.exists()
    )
    joined.run("leave --owner ours")
    assert "left" in data_owner.read(joined.data)


def test_the_return_of_the_check_of_peer_names(joined, etcd):
    paths = joined.paths
    check = "peer-transport-security:\n  allowed-hostname:\n  - etcd\n"
    joined.write(paths.settings, paths.settings.read_text() + check)
    markers.accept_any_peer_name(paths)
    config_file.compose(paths)
    assert "allowed-hostname" not in paths.configuration.read_text()
    kill(lambda: config_file.require_peer_names(paths, etcd.state), when=lambda: True)
    config_file.require_peer_names(paths, etcd.state)
    assert config_file.is_final(paths, etcd.state)
