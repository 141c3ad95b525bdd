"""The advice for a password in Patroni's unit keeps the primary, although its file is wrong."""

import re

import pytest

from dev.clients.patroni_layouts import DEBIAN
from dev.lab import LabError
from tests.live.delivery_story import Story
from tests.live.patroni_pair import client_with_hosts, pair, same_primary, start_as_installed
from tests.live.runs import assert_refused, up, words

__all__ = ["pair"]

pytestmark = pytest.mark.slow

REFUSED = "this update makes Patroni in main log in again"
DROP_IN = "/etc/systemd/system/patroni.service.d/password.conf"


def set_variable(pair, name, password):
    # Patroni before 4.1.6 ignores the password unless another variable for etcd is set.
    variables = f"PATRONI_ETCD3_PROTOCOL=https PATRONI_ETCD3_PASSWORD={password}"
    lines = rf"[Service]\nEnvironment={variables}\n"
    script = f"printf '{lines}' | install -Dm 600 /dev/stdin {DROP_IN} && systemctl daemon-reload"
    pair.run_on(name, script)


def set_login(pair, name, user, password):
    edits = f"s/^  username: .*/  username: {user}/; s/^  password: .*/  password: {password}/"
    pair.run_on(name, f"sed -i '{edits}' {DEBIAN.file}")


def read_advice(outcome):
    advice = words(outcome).partition("which beat the delivered ones. Fix: ")[2]
    print(advice[:1200])
    return advice


def follow_steps(story, name, advice, login):
    """Run the commands in their printed order. The first one must notice the wrong file."""
    pair = story.pair
    trial, _, reread, pause, restart, _, resume = re.findall("`(.*?)`", advice)[1:8]
    with pytest.raises(LabError):
        pair.run_on(name, trial)
    set_login(pair, name, *login)
    assert "Leader" in pair.run_on(name, trial)
    pair.run_on(name, f"rm {DROP_IN} && {reread}")
    assert "Success" in pair.run_on(name, pause)
    pair.run_on(name, restart)
    pair.eventually("the Leader", lambda: "Leader" in pair.run_on(name, trial))
    pair.eventually("the resume", lambda: "Success" in pair.run_on(name, resume))


def test_the_steps_for_a_password_in_the_unit_keep_the_primary(pair, project, connect, tmp_path):
    stack = start_as_installed(project, pair, (DEBIAN, DEBIAN), tmp_path)
    story = Story(stack, pair, connect, tmp_path)
    story.up(**story.changed(**client_with_hosts(pair, DEBIAN)))
    primary, login = pair.leader, story.login
    with same_primary(pair):
        # Patroni starts as root of etcd. Then a playbook writes the client's name into its file.
        set_variable(pair, primary, stack.output("root_password"))
        set_login(pair, primary, "root", "outdated")
        restart_in_pause(pair, primary)
        set_login(pair, primary, login[0], "outdated")
        stack.edit(etcd_snapshot_count=20000)
        assert_refused(refusal := up(stack), REFUSED)
        follow_steps(story, primary, read_advice(refusal), login)

        # A variable that the running process does not have needs no restart.
        set_variable(pair, primary, "stale")
        story.load_outdated_password(primary)
        assert_refused(refusal := up(stack), REFUSED)
        assert "then update again before its next start" in read_advice(refusal)
        pair.run_on(primary, f"rm {DROP_IN} && systemctl daemon-reload")
        assert "first delivered the files of the last update" in words(stack.up())
    assert story.login == login


def restart_in_pause(pair, primary):
    """Use patronictl on the replica, because the primary's file alone has no working login."""
    (replica,) = {each.name for each in pair.members()} - {primary}
    assert "Success" in pair.run_on(replica, "patronictl pause --wait")
    pair.restart_patroni(primary)
    assert "Success" in pair.run_on(replica, "patronictl resume --wait")
