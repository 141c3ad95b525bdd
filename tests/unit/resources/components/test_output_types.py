"""What mypy accepts of a cluster's attributes works, and what it refuses would fail."""

import contextlib

import pulumi
import pytest

from dev import output_types
from etcd_component import ClientArgs, EtcdClusterArgs, NodeArgs
from etcd_component.testing import EtcdMocks

ADDRESS = "10.10.10.10"
CLIENTS = {"pg": {"kind": "patroni", "prefix": "/pg/"}}
ARGS = EtcdClusterArgs(
    nodes=[NodeArgs(seq=1, address=ADDRESS)], clients={"pg": ClientArgs(**CLIENTS["pg"])}
)


@pytest.fixture
def made(cluster):
    model = cluster({ADDRESS: {"etcd_seq": 1}}, etcd_clients=CLIENTS)
    return {"model": model, "arguments": ARGS}


@pytest.mark.parametrize("origin", ["model", "arguments"])
def test_what_mypy_accepts_works(made, origin):
    uses = getattr(output_types, f"of_{origin}")
    found = EtcdMocks().run(lambda: pulumi.export("all", uses(made[origin])))["all"]
    assert found["endpoint"] == found["joined"] == f"{ADDRESS}:2379"
    assert found["urls"] == [f"https://{ADDRESS}:2379"]
    assert found["names"] == found["users"] == [found["user"]] == ["pg"]
    assert (found["name"], found["ip"]) == ("etcd", ADDRESS)
    assert all(isinstance(found[key], str) for key in ("password", "key", "serial", "certificate"))


@pytest.mark.parametrize("origin", ["model", "arguments"])
def test_what_mypy_refuses_fails(made, origin):
    failed, uses = [], {}

    async def attempt(name):
        try:
            await pulumi.Output.from_input(uses[name]()).future()
        except (TypeError, AttributeError):
            failed.append(name)

    def program():
        uses.update(getattr(output_types, f"refused_of_{origin}")(made[origin]))
        pulumi.export("attempts", [*map(attempt, uses)])

    # The SDK raises the error of a failed Output again when the program ends.
    with contextlib.suppress(AttributeError):
        EtcdMocks().run(program)
    assert sorted(failed) == sorted(uses) != []
