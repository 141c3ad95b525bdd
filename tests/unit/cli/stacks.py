"""States with what the command line needs of a real export, and a way to run it on one."""

import copy
from unittest import mock

from etcd_component.cli.main import main
from etcd_component.model.resource_types import CLUSTER, PRIVATE_KEY
from etcd_component.state import backend
from etcd_component.state.values import as_secret
from tests.unit.helpers.state.exported import _revealed, export

FOREIGN = {
    "urn": "urn:pulumi:test::etcd::command:remote:Command::etcd-1-config",
    "type": "command:remote:Command",
    "custom": True,
    "inputs": {"connection": {"host": "127.0.0.1", "port": 1}, "delete": "true"},
}
"""A resource of the user's own, with the name of one of the cluster's."""


def state_of(recording, *others):
    """Return a state without outputs of the stack."""
    exported = export(recording, revealed=True)
    resources = exported["deployment"]["resources"]
    for resource, registered in zip(resources, recording.resources.values(), strict=True):
        types = "$".join(dict.fromkeys([CLUSTER, registered.type]))
        resource["urn"] = f"urn:pulumi:test::etcd::{types}::{registered.name}"
        resource["dependencies"] = [f"urn::{name}" for name in registered.depends_on]
        if registered.type == PRIVATE_KEY:
            key = f"privateKeyPem of {registered.name}\n"
            resource["outputs"]["privateKeyPem"] = as_secret(key)
        elif registered.type == CLUSTER:
            resource["outputs"] = _revealed("", registered.outputs)
    resources += others
    return copy.deepcopy(exported)


def run(*words, state=None):
    """The exit status, and the states that were imported. The stack has no configuration."""
    with (
        mock.patch("sys.argv", ["etcd-cluster", *map(str, words)]),
        mock.patch("signal.signal"),
        mock.patch.dict("os.environ", PULUMI_BACKEND_URL="mem://", ETCD_SITE=""),
        mock.patch.object(backend, "configuration", return_value={}),
        mock.patch.object(
            backend, "export_state", side_effect=lambda *_, **__: copy.deepcopy(state)
        ),
        mock.patch.object(backend, "import_state") as put,
    ):
        return main(), [call.args[1] for call in put.call_args_list]
