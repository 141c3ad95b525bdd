"""A cluster has the same attributes, whether an inventory or arguments declare it."""

import contextlib

import pulumi
import pytest

from dev import output_types
from etcd_component import ClientArgs, EtcdCluster, EtcdClusterArgs, Monitor, MonitorArgs, NodeArgs
from etcd_component.model import Monitor as MonitorModel
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program import recording
from tests.unit.resources.programs import record

ADDRESS = "10.10.10.10"
CLIENTS = {"pg": {"kind": "patroni", "prefix": "/pg/"}}
ARGS = EtcdClusterArgs(
    nodes=[NodeArgs(seq=1, address=ADDRESS)], clients={"pg": ClientArgs(**CLIENTS["pg"])}
)
SELF_SIGNED = "tls:index/selfSignedCert:SelfSignedCert"
VALUES = [
    *("endpoints", "client_urls", "ca_cert", "client", "root_password"),
    *("clients", "passwords", "client_bundles", "monitoring"),
]


@pytest.fixture(params=["model", "arguments"])
def declare(request, cluster):
    model = cluster({ADDRESS: {"etcd_seq": 1}}, etcd_clients=CLIENTS)
    return lambda: EtcdCluster("etcd", model if request.param == "model" else ARGS)


def test_what_mypy_accepts_works(declare):
    found = EtcdMocks().run(lambda: pulumi.export("all", output_types.accepted(declare())))["all"]
    assert found["endpoint"] == found["joined"] == f"{ADDRESS}:2379"
    assert found["urls"] == [f"https://{ADDRESS}:2379"]
    assert (found["names"], found["user"]) == (["etcd-backup", "pg"], "pg")
    assert (found["name"], found["ip"]) == ("etcd", ADDRESS)
    assert all(isinstance(found[key], str) for key in ("password", "key", "serial"))


def test_what_mypy_refuses_fails(declare):
    failed, uses = [], {}

    async def attempt(name):
        try:
            await pulumi.Output.from_input(uses[name]()).future()
        except (TypeError, AttributeError):
            failed.append(name)

    def program():
        uses.update(output_types.refused(declare()))
        pulumi.export("attempts", [*map(attempt, uses)])

    # The SDK raises the error of a failed Output again when the program ends.
    with contextlib.suppress(AttributeError):
        EtcdMocks().run(program)
    assert sorted(failed) == sorted(uses) != []


def test_a_resource_that_uses_any_value_depends_on_the_last_step(declare):
    names = []

    def program():
        cluster = declare()
        values = {name: getattr(cluster, name) for name in VALUES}
        values |= {f"output-{name}": value for name, value in cluster.outputs.items()}
        for name, value in values.items():
            names.append(name)
            pulumi.Stash(name, input=pulumi.Output.from_input(value).apply(bool))

    result = record(program)
    assert [name for name in names if "etcd-ready" not in result.stash(name).depends_on] == []
    assert "etcd-1-rollout" in result.stash("etcd-ready").depends_on


def test_no_attribute_holds_the_key_of_the_ca(declare):
    def program():
        pulumi.Stash("all", input=pulumi.runtime.stack.massage(declare(), []))

    result = record(program)
    exported = result.stash("all").inputs["input"]
    for identity in (exported["client"], exported["clients"]["pg"]):
        assert identity.keys() == {"certificate", "key", "serial"}
        assert recording.SECRET in identity["key"]
    ca_key = result.resources[SELF_SIGNED, "etcd-ca"].inputs["privateKeyPem"]["value"].strip()
    assert f"{ca_key}\\n" not in str(exported)


def test_a_resource_that_uses_the_url_of_an_inventorys_monitor_waits_for_it(cluster):
    def program():
        clusters = [EtcdCluster("etcd", cluster())]
        args = MonitorArgs(MonitorModel(recording.node("10.10.10.20")), clusters)
        pulumi.Stash("url", input=Monitor("monitor", args).outputs["monitor_url"])

    result = record(program)
    steps = {name for name, each in result.commands.items() if each.parent == "monitor"}
    assert steps
    assert steps <= result.stash("url").depends_on
