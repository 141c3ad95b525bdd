"""With `hosts`, updates keep a real Patroni connected, and nobody works on its servers."""

import pytest
import yaml

from dev.clients.patroni_layouts import AUTOBASE, DEBIAN, PIGSTY
from dev.lab import base
from dev.nodes.inspection import FIRST, logins, shell
from tests.live.conftest import NODES
from tests.live.delivery_story import Story
from tests.live.patroni_pair import (
    client_with_hosts,
    pair,
    same_primary,
    start_as_installed,
    start_with_hosts,
)
from tests.live.person import person

__all__ = ["pair", "person"]

pytestmark = [
    pytest.mark.usefixtures("sixth_node"),
    pytest.mark.timeout(1800),  # Eleven updates, and the wait until Patroni knows a new member.
]


@pytest.fixture
def sixth_node(nodes):
    try:
        nodes.up_with_system(base.NODES, FIRST + NODES)
        yield
    finally:
        nodes.remove(FIRST + NODES)


def change_everything(story):
    # Patroni needs five minutes to learn of a member. They pass during the edits that follow.
    story.replace_member(1)
    story.change_password()
    story.rename()
    story.renew()
    story.rotate_ca()
    story.replace_member(2)
    story.replace_member(3)
    story.change_nothing()
    story.assert_idle(lambda: story.stack.action("up", "--yes"))
    assert story.findings() == []
    story.pair.restart_in_a_pause()


def what_installers_own(pair, layouts):
    """Return their settings outside `etcd3`, their comments, links and certificates."""
    found = []
    for number, layout in zip(pair.numbers, layouts, strict=True):
        settings = yaml.safe_load(shell(pair.lab, number, f"cat {layout.file}"))
        script = (
            f"grep '^#' {layout.file}; realpath {layout.argument};"
            f" find {layout.certificates} -name 'server.*' | sort | xargs -r sha256sum"
        )
        found.append((settings | {"etcd3": None}, shell(pair.lab, number, script)))
    return found


def assert_ran_with_openssh_and_sudo(story):
    """Read it from the state, and from the journals of all members and database servers."""
    state, lab = story.stack.state_file.read_text(), story.pair.lab
    assert ("command:local:Command" in state, "command:remote:" in state) == (True, False)
    for number in (*range(FIRST, FIRST + NODES + 1), *story.pair.numbers):
        assert {user for user, _ in logins(lab, number)} == {"admin"}, number
        assert "USER=root ; COMMAND=" in shell(lab, number, "journalctl -q -t sudo -o cat"), number


@pytest.mark.parametrize(
    ("layouts", "has_openssh"),
    [
        pytest.param((PIGSTY, AUTOBASE), True, id="Pigsty-Autobase"),
        pytest.param((DEBIAN, DEBIAN), False, id="Debian", marks=pytest.mark.slow),
    ],
)
def test_a_running_patroni_with_one_file(
    pair, project, connect, tmp_path, person, layouts, has_openssh
):
    stack = start_as_installed(project, pair, layouts, tmp_path, person if has_openssh else None)
    story, before = Story(stack, pair, connect, tmp_path), what_installers_own(pair, layouts)
    with same_primary(pair):
        connected = story.up(**story.changed(**client_with_hosts(pair, layouts[0])))
        if layouts[0].stem == "server":
            # The client's certificate cannot have that name, and Patroni keeps its paths.
            assert "pause" in connected, connected
            pair.restart_in_a_pause()
        change_everything(story)

    if has_openssh:
        assert_ran_with_openssh_and_sudo(story)
    assert what_installers_own(pair, layouts) == before
    with_passwords = "grep -Rls of-the-lab /etc/patroni /pg/conf"
    assert story.read(f"runuser -u nobody -- {with_passwords} || :") == ""
    for layout, files in zip(layouts, pair.run_on_both(f"{with_passwords} || :"), strict=True):
        readable_as_settings = {each for each in files.split() if each.endswith(".yml")}
        assert readable_as_settings == {layout.argument, layout.file}


@pytest.mark.slow
def test_a_new_patroni_with_a_directory(pair, project, connect, tmp_path):
    stack = start_with_hosts(project, pair)
    with same_primary(pair):
        change_everything(Story(stack, pair, connect, tmp_path))
