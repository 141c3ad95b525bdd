"""A restore brings back no user, role or permission that the stack has removed since the backup."""

from __future__ import annotations

from tests.live.data import back_up

APP, SECRET = ({"permission": "readwrite", "prefix": each} for each in ("/app/", "/secret/"))
BEFORE = {
    "etcd_backup": True,
    "etcd_roles": {"app": [APP, SECRET], "old": [SECRET]},
    "etcd_users": {name: {"roles": ["app", "old"]} for name in ("app", "old", "remade")},
    "etcd_clients": {"tool": {"kind": "generic", "prefix": "/tool/"}},
}
AFTER = {
    "etcd_backup": True,
    "etcd_roles": {"app": [APP]},
    "etcd_users": {"app": {"roles": ["app"]}},
}
WORKS, DENIED, REJECTED = "", "permission denied", "authentication failed"
BY_HAND = "of-the-lab"


def write_as(client, user, password, key="/app/key"):
    """Return WORKS, DENIED or REJECTED."""
    done = client.run("put", key, "1", ETCDCTL_USER=user, ETCDCTL_PASSWORD=password)
    return done.stderr if done.returncode == 0 else error_in(done.stderr)


def error_in(text):
    return next((each for each in (DENIED, REJECTED) if each in text), text or "no message")


def add_by_hand(client, user, role="app", password=BY_HAND):
    client("user", "add", f"{user}:{password}")
    client("user", "grant-role", user, role)


def words(outcome):
    return " ".join(outcome.text.split())


def assert_removed(client, passwords):
    for user in ("old", "remade", "tool"):
        assert write_as(client, user, passwords[user]) == REJECTED, user
    assert not {"old", "tool"} & {*client("role", "list").split()}
    assert write_as(client, "app", passwords["app"], "/secret/key") == DENIED
    assert write_as(client, "app", passwords["app"]) == WORKS
    assert write_as(client, "stranger", BY_HAND) == WORKS


def removed_users_stay_removed_and_unmanaged_ones_stay(stack, nodes, connect):
    """The only member has the users of `BEFORE`."""
    client, passwords = connect(stack), stack.output("user_passwords")
    add_by_hand(client, "stranger")
    backup = back_up(nodes)
    stack.edit(**AFTER, etcd_clients={})
    stack.up()
    add_by_hand(client, "remade")

    stack.edit(etcd_restore={"from": backup, "number": 1})
    previewed = words(stack.save_plan())
    stack.up()

    assert_removed(client, passwords)
    assert write_as(client, "remade", BY_HAND) == WORKS
    assert "Removed again: user old, remade, tool and role old, tool, unless" in previewed
