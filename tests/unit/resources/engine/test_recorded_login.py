"""Another SSH login to the same machine does not run the Commands on it again."""

import dataclasses
from typing import Any

import pytest

from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.program.recording import (
    PASSWORD,
    PRIVATE_KEY,
    Recording,
    Registered,
    cluster,
)
from tests.unit.helpers.state.ssh_logins import (
    COMMAND,
    COPY,
    LOGINS,
    OTHER_KEY,
    REMOTE,
    again,
    as_logged_in,
    dialling,
    state_of,
)


def changed(before: Recording, after: Recording) -> set[str]:
    """Names of the resources that an update would run again on machines."""
    return {
        name
        for (kind, name), resource in after.resources.items()
        if kind in REMOTE and _compared(resource) != _compared(before.resources[kind, name])
    } & dialling(after)


def _compared(resource: Registered) -> dict[str, Any]:
    return {
        key: value for key, value in resource.inputs.items() if key not in resource.ignore_changes
    }


def connection(recording: Recording, name: str, kind: str = COMMAND) -> Any:
    return recording.resources[kind, name].inputs["connection"]["value"]


@pytest.mark.parametrize("login", LOGINS, ids="-".join)
def test_another_login_runs_no_command_again(login: dict[str, Any]) -> None:
    first = again(cluster(1), LastUpdate())
    after = again(as_logged_in(cluster(1), **login), state_of(first))
    assert changed(first, after) == set()


def test_only_changed_commands_use_the_current_login() -> None:
    first = again(cluster(2), LastUpdate())
    model = as_logged_in(cluster(2, snapshot_count=5000), private_key=OTHER_KEY, user="colleague")
    after = again(model, state_of(first))
    rows = {f"etcd-{n}-{step}" for n in (1, 2) for step in ("config", "rollout")}
    assert changed(first, after) == rows
    for name in rows:
        assert connection(after, name)["user"] == "colleague"
        assert after.command(name).script.startswith("sudo -n /usr/local/sbin/etcd-node")
        assert after.command(name).is_secret("connection")
    assert connection(after, "etcd-1-tls")["user"] == "admin"


def test_changed_commands_of_root_need_no_sudo_and_others_keep_it() -> None:
    first = again(cluster(1), LastUpdate())
    model = as_logged_in(cluster(1, snapshot_count=5000), user="root", sudo=False)
    after = again(model, state_of(first))
    assert after.command("etcd-1-config").script.startswith("/usr/local/sbin/etcd-node config")
    assert after.command("etcd-1-tls").script.startswith("sudo -n /usr/local/sbin/etcd-node tls")
    assert not after.command("etcd-1-tls").is_secret("create")


def test_a_changed_claim_first_uploads_the_agent_with_the_current_login() -> None:
    first = again(cluster(1), LastUpdate())
    model = as_logged_in(cluster(1, rm_data=False), user="colleague", private_key=OTHER_KEY)
    after = again(model, state_of(first))
    group = {"etcd-1-login", "etcd-1-agent", "etcd-1-node", "etcd-1-guard"}
    assert changed(first, after) == group
    path = after.resources[COPY, "etcd-1-agent"].inputs["remotePath"]
    assert "-colleague-" in path
    assert path in after.command("etcd-1-node").inputs["update"]
    assert path in after.command("etcd-1-node").inputs["delete"]
    assert connection(after, "etcd-1-login")["user"] == "colleague"
    assert connection(after, "etcd-1-agent", COPY)["user"] == "colleague"
    # The same user with another key finds the uploaded agent.
    same = again(as_logged_in(cluster(1, rm_data=False), private_key=OTHER_KEY), state_of(first))
    assert changed(first, same) == {"etcd-1-node", "etcd-1-guard"}


def test_the_agent_is_not_uploaded_again_if_the_claim_has_the_current_login() -> None:
    first = again(cluster(1), LastUpdate())
    model = as_logged_in(cluster(1), user="colleague", private_key=OTHER_KEY)
    state = state_of(first)
    ours = state_of(again(model, LastUpdate())).commands["etcd-1-node"]
    theirs = state.commands["etcd-1-node"]
    claim = dataclasses.replace(theirs, secrets=ours.secrets)
    state = dataclasses.replace(state, commands={**state.commands, "etcd-1-node": claim})
    after = again(model, state)
    assert changed(first, after) == {"etcd-1-node"}  # as the test changed it in the state
    assert "-admin-" in after.resources[COPY, "etcd-1-agent"].inputs["remotePath"]


def test_the_current_login_is_used_if_no_agent_was_uploaded_yet() -> None:
    first = again(cluster(1), LastUpdate())
    state = dataclasses.replace(state_of(first), copies={})
    after = again(as_logged_in(cluster(1), user="colleague"), state)
    assert connection(after, "etcd-1-login")["user"] == "colleague"


def test_a_new_agent_is_uploaded_with_the_current_login(monkeypatch: pytest.MonkeyPatch) -> None:
    first = again(cluster(1), LastUpdate())
    state = state_of(first)
    (copy,) = state.copies.values()
    source = {**copy.inputs["source"], "hash": "0" * 64}
    older = dataclasses.replace(copy, inputs={**copy.inputs, "source": source})
    state = dataclasses.replace(state, copies={copy.name: older})
    after = again(as_logged_in(cluster(1), private_key=OTHER_KEY), state)
    assert changed(first, after) == {"etcd-1-agent"}


@pytest.mark.parametrize(
    "machine",
    [
        {"host": "10.10.10.99"},
        {"port": 2222},
        {"host_key": "ssh-ed25519 BBBB"},
        {"host": "10.10.10.99", "private_key": OTHER_KEY},
    ],
    ids="-".join,
)
def test_another_host_port_or_host_key_runs_all_commands_again(machine: dict[str, Any]) -> None:
    first = again(cluster(1), LastUpdate())
    after = again(as_logged_in(cluster(1), **machine), state_of(first))
    assert changed(first, after) == dialling(first)


def test_pinning_a_host_key_runs_commands_again() -> None:
    first = again(as_logged_in(cluster(1), host_key=None), LastUpdate())
    after = again(cluster(1), state_of(first))
    assert "etcd-1-config" in changed(first, after)


def test_a_command_without_output_runs_again_with_the_current_login() -> None:
    first = again(cluster(1), LastUpdate())
    state = state_of(first, silent="etcd-1-tls")
    after = again(as_logged_in(cluster(1), private_key=OTHER_KEY), state)
    assert changed(first, after) == {"etcd-1-tls"}
    assert connection(after, "etcd-1-tls")["privateKey"] == OTHER_KEY


def test_an_unknown_value_in_a_preview_counts_as_a_difference() -> None:
    first = again(cluster(1), LastUpdate())
    # Certificates are unknown in a preview of these tests.
    after = again(as_logged_in(cluster(1), private_key=OTHER_KEY), state_of(first), preview=True)
    assert connection(after, "etcd-1-tls")["privateKey"] == OTHER_KEY
    assert connection(after, "etcd-1-config")["privateKey"] == PRIVATE_KEY
    assert (
        after.command("etcd-1-tls").inputs["create"] == first.command("etcd-1-tls").inputs["create"]
    )


def test_without_the_secrets_of_the_state_the_current_login_is_used() -> None:
    first = again(cluster(1), LastUpdate())
    after = again(as_logged_in(cluster(1), private_key=OTHER_KEY), state_of(first, revealed=False))
    assert connection(after, "etcd-1-config")["privateKey"] == OTHER_KEY


def test_the_repr_of_a_state_contains_no_secrets() -> None:
    state = state_of(again(cluster(1), LastUpdate()))
    assert PRIVATE_KEY in str(state.commands["etcd-1-config"].secrets)
    for secret in (PRIVATE_KEY, PASSWORD):
        assert secret not in repr(state)
        assert secret not in repr(state.commands["etcd-1-member"].login)


def test_the_desired_state_does_not_depend_on_the_login() -> None:
    first = again(cluster(1), LastUpdate())
    after = again(as_logged_in(cluster(1), user="root", sudo=False), state_of(first))
    before, today = (
        recording.resources["etcd-component:index:Instance", "etcd-1"].outputs
        for recording in (first, after)
    )
    assert before == today
