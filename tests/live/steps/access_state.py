"""With OpenSSH, users and roles cost little in the state, and can still be removed."""

import json

from tests.live.data import back_up
from tests.support.running.stubs import with_unknown_stubs

MAX_BYTES = 12 * 1024
"""What a user with a generated password and a role of its own may add to the state."""


def access(names):
    roles = {f"app-{n}": [{"permission": "readwrite", "prefix": f"/app-{n}/"}] for n in names}
    return {"etcd_roles": roles, "etcd_users": {name: {"roles": [name]} for name in roles}}


def declared(client):
    """Return the letters of the users in etcd, each of which must have its role there too."""
    users, roles = (
        [name for name in client(kind, "list").split() if name.startswith("app-")]
        for kind in ("user", "role")
    )
    assert users == roles
    return "".join(name.removeprefix("app-") for name in users)


def commands(stack):
    """Return the recorded Commands of the users and roles, with the time of their last change."""
    resources = json.loads(stack.state_file.read_text())["checkpoint"]["latest"]["resources"]
    names = ("::etcd-user-app-", "::etcd-role-app-")
    found = (each for each in resources if any(name in each["urn"] for name in names))
    return {each["urn"]: (each["id"], each["modified"]) for each in found}


def a_user_adds_12_kib_at_most_and_a_restore_updates_none(stack, nodes, connect):
    """The stack has `openssh` and backups, and was restored once."""
    earlier = stack.config["inventory"]["etcd"]["vars"]

    def declare(letters):
        stack.edit(**{name: earlier[name] | added for name, added in access(letters).items()})

    declare("a")
    stack.up()
    size = stack.state_file.stat().st_size
    declare("abc")
    stack.up()
    assert stack.state_file.stat().st_size - size <= 2 * MAX_BYTES

    before = commands(stack)
    stack.edit(etcd_restore={"from": back_up(nodes), "number": 2})
    stack.up()
    assert (len(before), commands(stack)) == (6, before)

    declare("ac")
    with with_unknown_stubs(stack.state_file, "etcd-user-app-b"):
        stack.up()
    assert declared(connect(stack)) == "ac"
