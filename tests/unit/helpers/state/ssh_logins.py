"""Clusters whose SSH login differs from the one in their state."""

import dataclasses
from typing import Any
from unittest import mock

from etcd_component.inventory import Configuration
from etcd_component.model import Cluster, Login
from etcd_component.state import last_update
from etcd_component.state.last_update import LastUpdate
from tests.unit.cli.stacks import run
from tests.unit.helpers.program.recording import Recording, recorded
from tests.unit.helpers.state.exported import export

OTHER_KEY = "-----BEGIN OPENSSH PRIVATE KEY----- of a colleague"
COMMAND, COPY = REMOTE = ("command:remote:Command", "command:remote:CopyToRemote")
LOGINS: list[dict[str, Any]] = [
    {"private_key": OTHER_KEY},
    {"private_key": OTHER_KEY, "private_key_passphrase": "a passphrase"},
    {"private_key": None, "agent": True},
    {"user": "colleague"},
    {"user": "root", "sudo": False},
    {"bastion": Login("10.0.0.1", 22, "hop", False, OTHER_KEY, None, False, "ssh-ed25519 BBBB")},
    {"host_key": "ecdsa-sha2-nistp256 AAAA"},
    {"host_key": None},
]


def state_of(recording: Recording, *, revealed: bool = True, silent: str = "") -> LastUpdate:
    """The state after this update. The Command `silent` has no output that proves its run."""
    return last_update.parse(export(recording, stdout={silent: ""}, revealed=revealed))


def as_logged_in(model: Cluster, **login: Any) -> Cluster:
    """The same cluster with another SSH login."""
    instances = [
        dataclasses.replace(
            instance,
            node=dataclasses.replace(
                instance.node, login=dataclasses.replace(instance.node.login, **login)
            ),
        )
        for instance in model.instances
    ]
    return dataclasses.replace(model, instances=tuple(instances))


def again(model: Cluster, before: LastUpdate, **more: Any) -> Recording:
    """Registers a cluster on a stack with a state."""
    return recorded(model, before=before, **more)


def dialling(recording: Recording) -> set[str]:
    """Names of the resources that connect to a machine when they are updated."""
    return {*recording.node_commands, *(name for kind, name in recording.resources if kind == COPY)}


def relogin_result(exported: Any, model: Cluster) -> tuple[int, list[dict[str, Any]]]:
    """The exit status, and the states that were imported."""
    with mock.patch(
        "etcd_component.cli.stack.Stack.configuration", return_value=Configuration((model,), ())
    ):
        return run("relogin", "prod", state=exported)
