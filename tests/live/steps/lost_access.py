"""Access that is taken away stays away, also for the watches that were open."""

import contextlib

from dev.nodes.inspection import processes
from tests.live.cert_logins import TOOL
from tests.live.conftest import inventory
from tests.live.runs import words
from tests.live.watches import assert_ends, deliver, watch_gateway, watching

WITH_PASSWORD = TOOL | {"login": "password"}
REVOKED = {"cert_generation": 2, "revoked": [1]}


def a_removal_ends_the_open_watches(stack, nodes, connect, client_of, tmp_path):
    """The cluster has logins by certificate. It grows to three members, and keeps its clients."""
    variables = stack.config["inventory"]["etcd"]["vars"]
    earlier = variables["etcd_clients"]
    clients = dict.fromkeys(("stays", "removed", "revoked", "restricted"), TOOL)
    clients |= dict.fromkeys(("removed-user", "password"), WITH_PASSWORD)
    stack.write(inventory(nodes, 3, **variables | {"etcd_clients": earlier | clients}))
    stack.up()
    root, running = connect(stack), processes(nodes, 3)
    logins = {name: client_of(stack, name) for name in clients}
    gateway, thread = watch_gateway(logins["removed-user"], tmp_path / "gateway.log", member=2)
    with contextlib.ExitStack() as watches:
        staying, *others = (
            watches.enter_context(watching(client, tmp_path / f"{name}.log", index % 3))
            for index, (name, client) in enumerate(logins.items())
        )
        deliver(root, "with-access", [staying, gateway, *others])
        edited = {
            "stays": TOOL,
            "revoked": TOOL | REVOKED,
            "restricted": TOOL | {"prefix": "/other/"},
            "password": WITH_PASSWORD | {"password_generation": 2},
        }
        stack.edit(etcd_clients=earlier | edited)
        assert "may still be open" not in words(stack.up())
        deliver(root, "without-access", [staying])
        assert [e.name for e in (gateway, *others) if "without-access" in e.read_text()] == []
    assert_ends(thread)
    assert processes(nodes, 3) == running
