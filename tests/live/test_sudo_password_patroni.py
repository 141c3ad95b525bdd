"""A wrong password for sudo on the database servers costs PostgreSQL nothing."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.nodes.inspection import processes
from dev.nodes.sudo_passwords import logs, require_password, take_attempts
from tests.live.conftest import inventory
from tests.live.delivery_story import Story
from tests.live.hosts import NODES
from tests.live.patroni_pair import client_with_hosts, pair, same_primary
from tests.live.person import person
from tests.live.runs import assert_refused
from tests.live.sudo_site import CORE, PASSWORD, REFUSED, stack_of
from tests.live.sudo_user import program

__all__ = ["pair", "person"]

pytestmark = pytest.mark.slow


def test_a_new_login_and_a_restart_wait_for_the_right_password(
    nodes, pair, project, person, connect, tmp_path
):
    for number in *NODES, *pair.numbers:
        require_password(nodes, number, PASSWORD)
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    clients = {"pg-main": client_with_hosts(pair)}
    stack = stack_of(project, person, inventory(nodes, 3, etcd_clients=clients))
    stack.environment |= program(nodes, tmp_path)
    stack.up()
    pair.start_patroni()
    story = Story(stack, pair, connect, tmp_path)
    former, before = story.login, processes(nodes, 3)
    stack.edit(etcd_snapshot_count=20000, **story.changed(password_generation=2))

    def take_all_attempts():
        return take_attempts(nodes, *NODES), take_attempts(nodes, *pair.numbers)

    with same_primary(pair):
        stack.environment |= program(nodes, tmp_path, pair.numbers)
        refusal = stack.up(check=False)
        assert_refused(refusal, REFUSED)
        assert "could not be tried" in refusal.text
        assert "if it is gone" not in refusal.text
        assert CORE not in refusal.text
        assert take_all_attempts() == (0, 1)
        assert processes(nodes, 3) == before
        assert (story.login, story.is_accepted(former)) == (former, True)

        stack.environment |= program(nodes, tmp_path)
        said = story.up()
        assert REFUSED not in said
        assert CORE not in said
        assert take_all_attempts() == (0, 0)
        assert {*before}.isdisjoint(processes(nodes, 3))
        story.assert_replaced(former)
    assert [number for number in pair.numbers if CORE in logs(nodes, number)] == []
