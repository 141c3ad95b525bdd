"""A reset of root's password that is killed leaves nothing, and the next run finishes it."""

from dev.waiting import eventually
from tests.node.members import killed_at

NEW = "that of the new stack"
_LEFT = "find /run /run/systemd/system -maxdepth 1 -name 'etcd?reset*'"


def test_killed_reset_restarts_the_member_and_is_repeated(cluster):
    members = cluster(3).bootstrap(access=True)
    members.make_leader(1)
    (cluster_id,), others = members.cluster_ids(), members.pids()[1:]
    adopt = ("--adopt", f"{int(cluster_id):x}")
    former, members.owner = members.owner, "f" * 16
    members.claim(1, *adopt)

    members.inject = killed_at("connection.call", "changepw")
    members.send_program(1)
    before = members.pid(1)
    assert members.join(1, *adopt, password=NEW, check=False).returncode != 0
    eventually("it runs again", lambda: members.is_active(1) and members.pid(1) != before)
    eventually("the former password works", members.is_healthy)
    assert members.shell(1, _LEFT) == ""

    members.inject = ""
    members.send_program(1)
    assert "reset with a restart" in members.join(1, *adopt, password=NEW).stdout
    assert members.token(2, NEW)
    assert members.pids()[1:] == others
    assert members.shell(1, _LEFT) == ""

    members.owner = former
    assert "another stack has adopted" in members.claim(1, *adopt, check=False).stderr
