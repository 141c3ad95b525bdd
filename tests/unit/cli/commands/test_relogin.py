"""The current login is written into the state, without a connection to a node."""

import dataclasses
import json
from typing import Any

import pytest

from etcd_component.cli.commands.relogin import declared_login_lookup
from etcd_component.inventory import Configuration
from etcd_component.model import User
from etcd_component.state import editing, last_update
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.steps import login_of
from etcd_component.state.values import reveal
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.program.recording import Recording, cluster
from tests.unit.helpers.state.ssh_logins import (
    COMMAND,
    LOGINS,
    OTHER_KEY,
    again,
    as_logged_in,
    dialling,
    relogin_result,
)


def deployment_of(recording: Recording) -> Any:
    return state_of(recording)["deployment"]


def logins_of(recording: Recording, deployment: Any) -> dict[str, Any]:
    """By Command that runs on a node, the logins in its inputs and in its outputs."""
    return {
        resource["urn"].rpartition("::")[2]: (
            login_of(resource["inputs"]),
            login_of(resource["outputs"]),
        )
        for resource in deployment["resources"]
        if resource["type"] == COMMAND
        and (
            resource["urn"].rpartition("::")[2] in recording.node_commands
            or "delete" in resource["inputs"]
        )
    }


def inputs_of(recording: Recording, deployment: Any) -> dict[str, Any]:
    """The inputs of all Commands that connect to a node, in plain text, but for ignored ones."""
    return {
        resource["urn"]: reveal(resource["inputs"])
        | dict.fromkeys(recording.resources[resource["type"], name].ignore_changes)
        for resource in deployment["resources"]
        if (name := resource["urn"].rpartition("::")[2]) in dialling(recording)
    }


@pytest.mark.parametrize("login", LOGINS, ids="-".join)
def test_relogin_changes_the_login_of_all_commands_and_nothing_else(
    login: dict[str, Any],
) -> None:
    model = as_logged_in(cluster(1), **login)
    today = model.instances[0].node.login
    first = again(cluster(1), LastUpdate())
    deployment = deployment_of(first)

    done = editing.rewrite_logins(deployment, lambda _: today)

    logins = logins_of(first, deployment)
    former = logins.pop("etcd-1-login")
    assert set(logins.values()) == {(today, today)}
    assert {(each.user, each.private_key) for each in former} == {("admin", today.private_key)}
    # The step `login` and the upload change only for a key.
    assert done == (len(logins) + 2 * ("private_key" in login), [])
    after = again(model, last_update.parse({"deployment": deployment}))
    assert inputs_of(after, deployment_of(after)) == inputs_of(after, deployment)


def test_relogin_supports_a_user_called_login_and_skips_lost_nodes() -> None:
    model = cluster(1, users=(User("app-login", ()),))
    today = dataclasses.replace(model.instances[0].node.login, private_key=OTHER_KEY)
    deployment = deployment_of(again(model, LastUpdate()))
    editing.rewrite_logins(deployment, lambda _: today)
    user = "etcd-user-app-login"
    (of_user,) = (each for each in deployment["resources"] if each["urn"].endswith(f"::{user}"))
    assert login_of(of_user["inputs"]) == today
    for resource in deployment["resources"]:
        resource["retainOnDelete"] = True
    assert editing.rewrite_logins(deployment, lambda _: None) == (0, [])


def test_a_host_that_is_not_in_the_inventory_is_reported() -> None:
    model = cluster(2)
    deployment = deployment_of(again(model, LastUpdate()))
    before = json.dumps(deployment)
    done = editing.rewrite_logins(
        deployment, declared_login_lookup(Configuration((cluster(1),), ()))
    )
    assert done == (0, ["10.10.10.11"])
    assert json.dumps(deployment) == before


def test_the_state_is_imported_only_if_a_login_has_changed() -> None:
    model = cluster(1)
    exported = {"version": 3, "deployment": deployment_of(again(model, LastUpdate()))}
    assert relogin_result(exported, model) == (0, [])
    status, (state,) = relogin_result(exported, as_logged_in(model, private_key=OTHER_KEY))
    assert status == 0
    assert state["version"] == 3
    former = exported["deployment"]["resources"]
    current = state["deployment"]["resources"]
    assert [resource["urn"] for resource in current] == [resource["urn"] for resource in former]


def test_the_state_of_an_interrupted_update_is_not_changed() -> None:
    model = cluster(1)
    exported = {"version": 3, "deployment": deployment_of(again(model, LastUpdate()))}
    exported["deployment"]["pending_operations"] = [{"type": "creating"}]
    assert relogin_result(exported, as_logged_in(model, private_key=OTHER_KEY)) == (1, [])
