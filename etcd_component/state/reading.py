"""Read the state from within a running program.

The engine returns the outputs of all resources, whatever the backend and however the passphrase was
entered. It does not return the resources' options, so our components record the usual options in
their output `options`. Where `pulumi stack export` works, it also shows the options set by release
0.2 or by `pulumi state`. Only the export has the order of the resources, and the secrets provider.
"""

import os
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any, Final

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend, formats, former_inputs, secrets_provider
from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.former_inputs import FormerInputs
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.records.secrets_provider import SecretsProvider
from etcd_component.state.records.stack import StackRecord
from etcd_component.state.values import as_secret, is_secret, reveal

_SECONDS: Final = 60.0
"""The timeout of the export."""
_OPTIONS: Final = ("protect", "retainOnDelete", "deletedWith", "taint")
_ENGINE_VARIABLES: Final = ("PULUMI_CONFIG", "PULUMI_CONFIG_SECRET_KEYS")
"""The engine's variables that must not reach another `pulumi`: they hold secrets."""

Past = tuple[StackRecord, FormerInputs, SecretsProvider | None]
_Resources = Sequence[dict[str, Any]]


class IncompleteAnswerError(Exception):
    """The engine shows none of our resources, but the export of the same stack does."""


def read(
    stack: str,
    ask_engine: Callable[[str], Mapping[str, Any]],
    *,
    may_export: bool,
    verify: bool = False,
) -> Past:
    """Return the stack's record, its steps' inputs and its secrets provider. Raises UnknownFormat.

    `stack` is the full name. `ask_engine` returns the type and the outputs of each resource of a
    stack, by URN. Pass `verify` only if an export is known to use the engine's backend.
    IncompleteAnswerError is then raised if the engine's answer would make a running cluster look
    new.
    """
    with ThreadPoolExecutor(1) as pool:
        exported = pool.submit(lambda: _try_export(stack) if may_export else {})
        resources = [_resource(urn, each) for urn, each in sorted(ask_engine(stack).items())]
    deployment = exported.result()
    listed = [each for each in deployment.get("resources") or () if not each.get("delete")]
    formats.require_known({"resources": resources})
    # Keep only our resources, because the program's other resources may have any name.
    resources = [each for each in resources if resource_types.PACKAGE in each["urn"]]
    if verify and _has_our_outputs(listed) and not _has_our_outputs(resources):
        raise IncompleteAnswerError
    same = _index_if_same_stack(resources, listed)
    _add_options(resources, same)
    _link_keys(resources)
    state = replace(parse({"deployment": {"resources": resources}}), order=tuple(same))
    return _decode(state, deployment if same else {})


def read_export(stack: str) -> Past:
    """Read the last update from an export, without the engine.

    Raises ReportedError and OSError.
    """
    exported = export(stack, secrets=True)
    return _decode(parse(exported), exported["deployment"])


def _decode(state: LastUpdate, deployment: Mapping[str, Any]) -> Past:
    return stack_record(state), former_inputs.read(state), secrets_provider.read(deployment)


def export(stack: str, *, secrets: bool) -> dict[str, Any]:
    """Run `pulumi stack export` from within a program. Raises ReportedError and OSError."""
    environment = {key: text for key, text in os.environ.items() if key not in _ENGINE_VARIABLES}
    return backend.export_state(stack, secrets=secrets, seconds=_SECONDS, environment=environment)


def _try_export(stack: str) -> Mapping[str, Any]:
    """Return the exported deployment without secrets; empty if the export fails here."""
    try:
        state = export(stack, secrets=False)
    except (ReportedError, OSError):
        log_ignored()
        return {}
    return dict(state["deployment"])


def _has_our_outputs(resources: _Resources) -> bool:
    return any(resource_types.PACKAGE in each["urn"] and each.get("outputs") for each in resources)


def _resource(urn: str, answer: Mapping[str, Any]) -> dict[str, Any]:
    outputs = _as_exported(answer.get("outputs") or {})
    # The engine returns no inputs. Use the outputs instead, which for our resources repeat the
    # inputs.
    resource = {"urn": urn, "type": answer["type"], "inputs": outputs, "outputs": outputs}
    if answer["type"] == resource_types.INSTANCE:
        resource["parent"] = urn.replace(f"${resource_types.INSTANCE}", "").rpartition("-")[0]
    return resource


def _as_exported(value: Any) -> Any:
    if is_secret(value):
        return as_secret(_as_exported(value.get("value")))
    if isinstance(value, Mapping):
        return {key: _as_exported(value[key]) for key in sorted(value)}
    if isinstance(value, list):
        return [_as_exported(item) for item in value]
    return int(value) if isinstance(value, float) and value.is_integer() else value


def _index_if_same_stack(resources: _Resources, exported: _Resources) -> dict[str, dict[str, Any]]:
    """Return the exported resources by URN, or none if the export is of another stack."""
    by_urn = {each["urn"]: each for each in exported}
    # The export may come from another backend that has a stack of the same name. Such a stack has
    # other keys, so compare the public keys.
    is_same = all(
        _public_key(by_urn.get(each["urn"], {})) == _public_key(each) for each in resources
    )
    return by_urn if is_same else {}


def _add_options(resources: _Resources, exported: Mapping[str, Mapping[str, Any]]) -> None:
    recorded = {
        (option, name)
        for each in resources
        if each["type"] in {resource_types.CLUSTER, resource_types.MONITOR}
        for option, names in each["outputs"].get("options", {}).items()
        for name in names
    }
    for resource in resources:
        urn = resource["urn"]
        for option in _OPTIONS:
            is_recorded = (option, resource_names.of_urn(urn)) in recorded
            resource[option] = exported.get(urn, {}).get(option) if exported else is_recorded


def _public_key(resource: Mapping[str, Any]) -> str:
    pem = (resource.get("outputs") or {}).get("publicKeyPem")
    return pem.strip() if isinstance(pem, str) else ""


def _link_keys(resources: _Resources) -> None:
    """Make each certificate depend on its private key, as it does in an export."""
    keys = {_public_key(each): [each["urn"]] for each in resources}
    for each in resources:
        if each["type"] == resource_types.CERTIFICATE and "certPem" in each["outputs"]:
            pem = reveal(each["outputs"]["certPem"])
            key = x509.load_pem_x509_certificate(pem.encode()).public_key()
            public = key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
            each["dependencies"] = keys.get(public.decode().strip(), [])
