"""A credential rotation that is killed, or lacks a server, leaves a Patroni that works."""

from pathlib import Path
from unittest import mock

import pytest
import yaml

from dev.clients.rows import writing_rows
from etcd_component.advice.database_servers import FIND_CONFIGURATION, TRY_LOGIN
from tests.live.delivery_story import Story
from tests.live.patroni_operator import UNTOUCHED
from tests.live.patroni_pair import (
    leader_and_replica,
    pair,
    postgres_processes,
    same_primary,
    start_with_hosts,
)

__all__ = ["pair"]

pytestmark = pytest.mark.slow

SWITCH = ("written", "reloaded", "reloaded")
STEPS = ("outdated", "admit_interim", *SWITCH, "set_passwords", *SWITCH, "release")


@pytest.fixture
def story(pair, project, connect, tmp_path):
    return Story(start_with_hosts(project, pair), pair, connect, tmp_path)


def kill_after(story, step):
    stack, main = story.stack, story.stack.project.program / "__main__.py"
    program = main.read_text()
    main.write_text(Path(__file__).with_name("halting_delivery.py").read_text() + program)
    try:
        with mock.patch.dict(stack.environment, HALT_AFTER=step):
            stack.kill_up_when("the delivery has halted")
    finally:
        main.write_text(program)
    story.pair.run_on_both(f"{FIND_CONFIGURATION}; {TRY_LOGIN}")
    story.pair.wait_for_contact()


def written_login(story, directory):
    story.stack.client(story.client, directory)
    settings = yaml.safe_load((directory / "patroni.yml").read_text())["etcd3"]
    return settings["username"], settings["password"]


def output_login(story):
    client = story.stack.output("clients")[story.client]
    return client["user"], client["password"]


def assert_settled(story):
    assert story.users == {"root", story.client}
    assert output_login(story) == story.login
    assert story.is_accepted(story.login)
    story.stack.pulumi("up", "--yes", "--expect-no-changes")


def test_a_kill_at_each_step_of_a_password_change(story, tmp_path):
    former = story.login
    with same_primary(story.pair):
        story.stack.edit(**story.changed(password_generation=2))
        for step in STEPS:
            kill_after(story, step)
            login = written_login(story, tmp_path / "files")
            assert (login[0], story.is_accepted(login)) == (story.client, True), step
        story.up()
        story.assert_replaced(former)
        assert_settled(story)


def test_after_a_kill_patroni_restarts_and_the_edit_changes(story):
    former = story.login
    with same_primary(story.pair):
        for generation, step in ((2, "set_passwords"), (3, "written")):
            story.stack.edit(**story.changed(password_generation=generation))
            kill_after(story, step)
            story.pair.restart_in_a_pause()
        story.up(**story.changed(password_generation=1))
        assert story.login == former
        assert_settled(story)

        story.stack.edit(**story.renamed())
        kill_after(story, "reloaded")
        story.undo()
        story.up()
        assert_settled(story)
        story.pair.restart_in_a_pause()


def test_a_server_that_is_down_keeps_its_login_and_certificate(story):
    stack, lab, former = story.stack, story.pair.lab, story.login
    replica = int(leader_and_replica(story.pair)[1].removeprefix("node"))
    address = story.pair.addresses[story.pair.numbers.index(replica)]
    leader, before = story.pair.leader, postgres_processes(story.pair)
    with writing_rows(story.pair) as rows:
        lab.kill(replica)
        story.pair.eventually(
            "the expiry of its key", lambda: len(story.pair.members_in_etcd()) == 1
        )
        stack.edit(**story.changed(password_generation=2, cert_generation=2, revoked=[1]))
        stack.save_plan()
        failed = stack.up(check=False)
        output = failed.text
        assert (failed.status != 0, "access that was to end still works" in output) == (True, True)
        assert "the old password and the old certificate stay valid" in output
        assert f"{address} does not answer" in output
        assert output_login(story) == former

        lab.start(replica)
        lab.exec(replica, "systemctl", "start", "patroni")
        story.pair.eventually("the return of the replica", lambda: story.pair.is_replicating)
        stack.save_plan()
        output = story.up()
        assert output.rindex("; the old password and") < output.rindex(UNTOUCHED)
        story.assert_replaced(former)
        assert_settled(story)
    assert {*rows.values()} == {leader}
    assert [role for role, *_ in {*before} & {*postgres_processes(story.pair)}] == ["primary"]


def test_a_targeted_update_begins_a_rotation_that_a_whole_one_finishes(story):
    stack, former = story.stack, story.login
    password = "given-in-a-targeted-update"
    with same_primary(story.pair):
        stack.set_secret("inventory.etcd.vars.etcd_clients.pg-main.password", password, nested=True)
        targets = ("--target", "**::etcd-declared", "--target", "**::etcd-user-pg-main")
        assert "stay valid" in stack.pulumi("up", "--yes", "--skip-preview", *targets).text
        assert (story.login, story.is_accepted(former)) == (former, True)
        story.up()
        assert story.login == (story.client, password)
        assert_settled(story)
