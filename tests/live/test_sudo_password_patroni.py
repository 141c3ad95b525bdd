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
from tests.live.sudo_site import CORE, PASSWORD, REFUSED, stack_of
from tests.live.sudo_user import program

__all__ = ["pair", "person"]

pytestmark = [pytest.mark.feature("openssh"), pytest.mark.slow]


def test_a_new_login_waits_for_the_servers_and_a_rolling_restart_does_not(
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
    former = story.login

    def restart(count, wrong=()):
        before = processes(nodes, 3)
        stack.environment |= program(nodes, tmp_path, wrong)
        said = story.up(etcd_snapshot_count=count, **story.changed(password_generation=2))
        assert (REFUSED in said, CORE in said) == (bool(wrong), False), said
        assert "if it is gone" not in said
        assert {*before}.isdisjoint(processes(nodes, 3))
        return take_attempts(nodes, *NODES), take_attempts(nodes, *pair.numbers)

    with same_primary(pair):
        assert restart(20000, wrong=pair.numbers) == (0, 1)
        assert (story.login, story.is_accepted(former)) == (former, True)
        assert restart(30000) == (0, 0)
        story.assert_replaced(former)
    assert [number for number in pair.numbers if CORE in logs(nodes, number)] == []
