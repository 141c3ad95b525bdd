"""Unsafe `--replace` options are refused."""

from __future__ import annotations

from typing import Any

import pytest

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.plan.engine import replace_option
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of

CLUSTER_URN = "urn:pulumi:prod::etcd::etcd-component:index:Cluster$"
INSTANCE = f"{CLUSTER_URN}etcd-component:index:Instance$command:remote:Command::"
CA = f"{CLUSTER_URN}etcd-component:index:Pki$tls:index"


def resource(urn: str, **more: Any) -> dict[str, Any]:
    resource_type = urn.split("::")[2].rpartition("$")[2]
    return {"urn": urn, "type": resource_type, "inputs": {"create": "sudo etcd-node"}, **more}


def state(*more: dict[str, Any]) -> LastUpdate:
    steps = ("node", "config", "member", "rollout")
    commands = [f"{INSTANCE}etcd-{seq}-{step}" for seq in (1, 2, 3) for step in steps]
    resources = [
        *map(resource, commands),
        resource(
            f"{CLUSTER_URN}command:remote:Command::etcd-bootstrap", inputs={"triggers": ["a"]}
        ),
        resource(f"{CLUSTER_URN}pulumi:index:Stash::etcd-owner", outputs={"output": ["0123"]}),
        resource(f"{CA}/privateKey:PrivateKey::etcd-ca"),
        resource(f"{CA}/selfSignedCert:SelfSignedCert::etcd-ca"),
        resource(
            f"{CLUSTER_URN}etcd-component:index:Instance$tls:index/privateKey:PrivateKey::etcd-1"
        ),
        resource(
            "urn:pulumi:prod::etcd::etcd-component:index:Monitor$command:remote:Command::monitor-1.2.3.4-node"
        ),
        resource(f"{CLUSTER_URN}command:remote:Command::etcd-user-node"),
        resource(
            "urn:pulumi:prod::etcd::etcd-component:index:Monitor$tls:index/selfSignedCert:SelfSignedCert::"
            "monitor-ca"
        ),
        *more,
    ]
    return parse({"deployment": {"resources": resources}})


@pytest.mark.parametrize(
    ("pattern", "problem"),
    [
        (f"{INSTANCE}etcd-1-node", Code("replacement-uninstalls-member", name="etcd-1")),
        ("**etcd-2-node", Code("replacement-uninstalls-member", name="etcd-2")),
        ("**monitor-1.2.3.4-node", Code("replacement-uninstalls-monitor")),
        ("**etcd-bootstrap", Code("replacement-of-permanent-value")),
        ("**::etcd-owner", Code("replacement-of-permanent-value")),
        (f"{CA}/privateKey:PrivateKey::etcd-ca", Code("replacement-of-ca")),
        ("**SelfSignedCert::etcd-ca", Code("replacement-of-ca")),
        ("**-member", Code("replacement-of-several-members", cluster="etcd")),
    ],
)
def test_an_unsafe_replacement_is_refused_with_a_fix(pattern: str, problem: Code) -> None:
    (error,) = replace_option.refuse_unsafe(in_run(stack_plan_of(state()), replaced=[pattern]))
    assert error == problem
    assert error.remedy.steps


WORDS = {
    "**etcd-2-node": (
        "--replace etcd-2-node: this would uninstall etcd-2 with its data, while it is a member of"
        " the cluster; raise etcd_repair on its host to reinstall its files, or etcd_rejoin to have"
        " it join again if other voters have the data"
    ),
    "**monitor-1.2.3.4-node": (
        "--replace monitor-1.2.3.4-node: this would uninstall the monitor and not install it again;"
        " delete etcd_monitor, run `pulumi up`, then add it again"
    ),
    "**::etcd-owner": (
        "--replace etcd-owner: this value is permanent: the nodes identify the stack or the cluster"
        " by it; omit the option"
    ),
    "**SelfSignedCert::etcd-ca": (
        "--replace etcd-ca: with a new CA at once, members and clients would reject each other's"
        " certificates; omit the option; rotate the CA in steps: `etcd-cluster help certificates`"
    ),
    "**-member": (
        "--replace of etcd-1, etcd-2, etcd-3: these members of cluster etcd would leave it at the"
        " same time; replace one member per update"
    ),
}


@pytest.mark.parametrize("pattern", WORDS)
def test_the_words_of_each_refusal(pattern: str) -> None:
    (error,) = replace_option.refuse_unsafe(in_run(stack_plan_of(state()), replaced=[pattern]))
    assert str(error) == WORDS[pattern]


@pytest.mark.parametrize(
    "pattern",
    [
        f"{INSTANCE}etcd-1-member",
        "**etcd-1-config",
        "**-rollout",
        "**PrivateKey::etcd-1",
        # As in Pulumi, a single star matches no colon.
        "*etcd-1-node",
        f"{INSTANCE}etcd-9-node",
        "**etcd-user-node",
        "**monitor-ca",
    ],
)
def test_a_safe_replacement_is_not_refused(pattern: str) -> None:
    assert replace_option.refuse_unsafe(in_run(stack_plan_of(state()), replaced=[pattern])) == ()


def test_a_tainted_resource_is_refused_without_a_replace_option() -> None:
    (error,) = replace_option.refuse_unsafe(
        in_run(stack_plan_of(state(resource(f"{INSTANCE}etcd-4-node", taint=True))), replaced=[])
    )
    assert error.place == "`taint` of etcd-4-node"


def test_the_urn_of_a_tainted_key_is_not_taken_for_a_secret() -> None:
    urn = f"{CA}/privateKey:PrivateKey::etcd-ca"
    errors = replace_option.refuse_unsafe(
        in_run(stack_plan_of(state(resource(urn, taint=True))), replaced=[])
    )
    assert f"run `pulumi state untaint '{urn}'`" in str(
        InvalidInventory(ConfigurationError(e.place, e.text, e.remedy) for e in errors)
    )


def test_replace_options_are_read_from_arguments_and_environment() -> None:
    argv = ["pulumi", "up", "--replace", "one", "--target-replace=two", "--yes", "--replace"]
    assert PulumiCommandLine.parse(argv, {}).replaced == ("one", "two")
    environment = {"PULUMI_OPTION_TARGET_REPLACE": "three,four"}
    assert PulumiCommandLine.parse([], environment).replaced == ("three", "four")
