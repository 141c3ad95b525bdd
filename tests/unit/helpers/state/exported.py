"""Builds an exported state from the resources that the program registers.

So the tests of code that reads a state use what the program writes. Live tests cover real exports.
"""

import functools
import hashlib
import json
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding

from etcd_component.model import resource_types
from etcd_component.remote_agent import mock_run
from etcd_component.state import last_update, steps
from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.stack import UNAVAILABLE
from tests.unit.helpers.program.recording import Recording, Registered, serial

_SECRET_KEY = "4dabf18193072939515e22adb298388d"
ENCRYPTED = {
    _SECRET_KEY: "1b47061264138c4ac30d75fd1eb44270",
    "ciphertext": "v1:bm90OmE6c2VjcmV0",
}


def export(
    recording: Recording,
    *,
    without: Callable[[Registered], bool] = lambda _: False,
    stdout: Mapping[str, str] | None = None,
    revealed: bool = False,
) -> dict[str, Any]:
    """The exported state with these resources.

    Omits resources for which `without` is true. `revealed`: with secrets in plain text.
    """
    resources = [
        _resource(
            resource,
            (stdout or {}).get(resource.name, mock_run.output(resource.inputs)),
            revealed=revealed,
        )
        for resource in recording.resources.values()
        if not without(resource)
    ]
    return {"version": 3, "deployment": {"resources": resources}}


def state_after(
    recording: Recording,
    *,
    without: Callable[[Registered], bool] | str = "",
    stdout: Mapping[str, str] | None = None,
) -> LastUpdate:
    """The exported state, parsed; `without` may also be the end of the names to omit."""
    if isinstance(without, str):
        end = without
        return state_after(
            recording,
            without=lambda resource: bool(end) and resource.name.endswith(end),
            stdout=stdout,
        )
    return last_update.parse(export(recording, without=without, stdout=stdout))


def stack_of(state):
    """The record that the program builds of a parsed state; None stands for no state."""
    return stack_record(state) if state else UNAVAILABLE


def record_of(state):
    """That of its cluster `etcd`."""
    return stack_of(state).cluster("etcd")


def with_client_certificates(state, number=None):
    """The export with real certificates of clients, whose serial numbers a plan reads."""
    key = Ed25519PrivateKey.generate()
    validity = (datetime(2020, 1, 1, tzinfo=UTC), datetime(2120, 1, 1, tzinfo=UTC))
    for each in state["deployment"]["resources"]:
        name = each["urn"].rpartition("::")[2]
        if ":" in name and "certRequestPem" in each["inputs"]:
            request = json.loads(each["inputs"]["certRequestPem"])
            holder = request["common_name"] or request["unit"]
            subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, holder)])
            builder = x509.CertificateBuilder(
                subject, subject, key.public_key(), number or serial(name), *validity
            )
            each["outputs"]["certPem"] = builder.sign(key, None).public_bytes(Encoding.PEM).decode()
    return state


def _resource(resource: Registered, stdout: str, *, revealed: bool) -> dict[str, Any]:
    export_value = _revealed if revealed else _encrypted
    within = f"{resource_types.MONITOR}$" if resource.parent == "monitor" else ""
    exported: dict[str, Any] = {
        "urn": f"urn:pulumi:test::etcd::{within}{resource.type}::{resource.name}",
        "type": resource.type,
        "custom": not resource.type.startswith("etcd-component:"),
        "parent": f"urn:pulumi:test::etcd::parent::{resource.parent}",
        "inputs": {name: export_value(name, value) for name, value in resource.inputs.items()},
    }
    if resource.protect:
        exported["protect"] = True
    if resource.retain_on_delete:
        exported["retainOnDelete"] = True
    if not exported["custom"]:
        exported["outputs"] = _revealed("", resource.outputs) if revealed else resource.outputs
    elif resource.type.startswith("tls:"):
        # The same values as the provider of the recording.
        names = ("privateKeyPem", "publicKeyPem", "certPem")
        pems = {name: f"{name} of {resource.name}\n" for name in names}
        exported["outputs"] = {**exported["inputs"], **pems, "privateKeyPem": ENCRYPTED}
    if steps.kind_of(exported) is steps.StepKind.COMMAND:
        exported["outputs"] = {**exported["inputs"], "stdout": stdout, "stderr": ""}
    elif resource.type == "command:local:Command":
        exported["outputs"] = dict(exported["inputs"])
        if ":serials-" in resource.name:
            # That of a former generation has no command line, and keeps its output.
            line = resource.inputs.get("create", f"echo {serial(resource.name):x}")
            exported["outputs"]["stdout"] = line.removeprefix("echo ")
    if resource.type == "pulumi:index:Stash":
        exported["outputs"] = {**exported["inputs"], "output": exported["inputs"]["input"]}
    return exported


def _encrypted(name: str, value: Any) -> Any:
    secret = isinstance(value, dict) and _SECRET_KEY in value
    return ENCRYPTED if secret or name == "connection" else value


def _revealed(name: str, value: Any) -> Any:
    """A value as exported with `--show-secrets`; an asset has its hash."""
    if not isinstance(value, dict):
        return value
    if value.get(_SECRET_KEY) == ENCRYPTED[_SECRET_KEY]:
        return {
            _SECRET_KEY: value[_SECRET_KEY],
            "plaintext": json.dumps(_revealed(name, value["value"])),
        }
    if _SECRET_KEY in value:
        content = Path(value["path"]).read_bytes()
        return {**value, "hash": _sha256(content)}
    return {key: _revealed(name, each) for key, each in value.items()}


@functools.lru_cache(maxsize=8)
def _sha256(content):
    """Each node of each export has the agent's archive."""
    return hashlib.sha256(content).hexdigest()
