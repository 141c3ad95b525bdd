"""The schema of the Pulumi package, from the source of the typed arguments."""

import ast
import re
from collections.abc import Iterator
from typing import Any, Final

from dev.reference import argument_classes
from etcd_component.inventory.arguments.table import CLUSTER, MONITOR, SHAPES
from etcd_component.model import resource_types
from etcd_component.resources.components.provider_names import camel_case, in_schema_terms

Schema = dict[str, Any]

_MODULE: Final = resource_types.CLUSTER.rpartition(":")[0]
_SCALARS: Final = {
    "str": {"type": "string"},
    "int": {"type": "integer"},
    "bool": {"type": "boolean"},
    "Any": {"$ref": "pulumi.json#/Any"},
}
_SECRET: Final = {"secret": True}
_NPM_SCOPE: Final = "@pulumi-etcd"
"""The default is Pulumi's own scope."""
_ENUMS: Final = {
    "Architecture": ("amd64", "arm64"),
    "AuthToken": ("simple", "jwt"),
    "BackupTargetKind": ("directory", "s3", "sftp"),
    "BucketStyle": ("path", "virtual"),
    "CredentialSource": ("keys", "instance_role", "process"),
    "CertLogins": ("prepare",),
    "ClientKind": ("patroni", "vip-manager", "generic", "kubernetes"),
    "ClientLogin": ("password", "certificate"),
    "ExternalCa": ("external",),
    "InstallMethod": ("archive", "upload", "package", "preinstalled"),
    "LogLevel": ("debug", "info", "warn", "error", "panic", "fatal"),
    "MetricsLevel": ("basic", "extensive"),
    "PermissionType": ("read", "write", "readwrite"),
    "SshTransport": ("builtin", "openssh"),
    "UnmanagedAccess": ("report", "remove"),
}
"""The name of each choice of words. Programs use these names, so they never change."""


def schema(project: dict[str, Any]) -> Schema:
    """The whole schema; `project` is that table of pyproject.toml."""
    classes = ast.parse(argument_classes.text()).body
    types = {each.name: _class(each) for each in classes if isinstance(each, ast.ClassDef)}
    cluster, monitor = types.pop(CLUSTER.name), types.pop(MONITOR.name)
    monitor["required"].append("clusters")
    monitor["properties"]["clusters"] = {
        "type": "array",
        "items": {"$ref": f"#/resources/{resource_types.CLUSTER}", "plain": True},
        "plain": True,
        "description": "The clusters to monitor.",
    }
    return {
        **{key: project[key] for key in ("name", "version", "description", "license")},
        "meta": {"supportPack": True},  # Otherwise the hyphen breaks the imports of a Go SDK.
        "language": {
            **{name: {"respectSchemaVersion": True} for name in ("csharp", "python")},
            "nodejs": {
                "respectSchemaVersion": True,
                "packageName": f"{_NPM_SCOPE}/{project['name']}",
            },
            "go": {"respectSchemaVersion": True, "generateResourceContainerTypes": True},
        },
        "resources": {
            resource_types.CLUSTER: _component(cluster, _cluster_outputs()),
            resource_types.MONITOR: _component(monitor, _monitor_outputs()),
        },
        "types": {
            _token(name): each for name, each in (types | _enums() | _output_types()).items()
        },
    }


def _token(name: str) -> str:
    """The generators of SDKs append `Args` themselves."""
    return f"{_MODULE}:{name.removesuffix('Args')}"


def _component(inputs: Schema, outputs: Schema) -> Schema:
    return outputs | {
        "isComponent": True,
        "inputProperties": inputs["properties"],
        "requiredInputs": inputs["required"],
    }


def _class(node: ast.ClassDef) -> Schema:
    """After its docstring, the class has fields and their docstrings in turn."""
    body: list[Any] = node.body
    properties = {}
    for field, docstring in zip(body[1::2], body[2::2], strict=True):
        annotation, text = ast.unparse(field.annotation), _prose(docstring.value.value)
        if choices := re.match(r"(?:Input\[)?Literal\[(.*?)\]", annotation):
            text += " One of: " + choices[1].replace("'", "") + "."
        described = _property(annotation, text)
        if not _takes_outputs(node.name, field.target.id):
            described = _plain(described)
        # A repr also omits the objects that contain secrets.
        is_secret = described.get("type") == "string" and "repr=False" in ast.unparse(field)
        properties[field.target.id] = described | (_SECRET if is_secret else {})
    return _object(_prose(body[0].value.value), **properties)


def _takes_outputs(class_name: str, field: str) -> bool:
    (shape,) = (each for each in SHAPES if each.name == class_name)
    return shape.arguments[field.removesuffix("_")].is_input


def _plain(type_: Schema) -> Schema:
    """The type without Outputs, also as its items. The fields of an object have their own types."""
    result = type_ | {"plain": True}
    for key in type_.keys() & {"items", "additionalProperties"}:
        result[key] = _plain(type_[key])
    if "oneOf" in type_:
        result["oneOf"] = [*map(_plain, type_["oneOf"])]
    return result


def _enums() -> dict[str, Schema]:
    return {
        name: {"type": "string", "enum": [{"value": word} for word in words]}
        for name, words in _ENUMS.items()
    }


def _enum(words: ast.expr) -> Schema:
    values = tuple(each.value for each in ast.walk(words) if isinstance(each, ast.Constant))
    for name, known in _ENUMS.items():
        if known == values:
            return {"type": "string", "$ref": f"#/types/{_token(name)}"}
    raise ValueError(f"{values} has no name: add it to _ENUMS in {__file__}")


def _prose(docstring: str) -> str:
    text = in_schema_terms(" ".join(docstring.split()))
    return re.sub(r"\b(True|False)\b", lambda match: match[0].lower(), text)


def _object(description: str, /, **fields: Schema) -> Schema:
    properties = {camel_case(name): each for name, each in fields.items()}
    required = [name for name, each in properties.items() if each.pop("required")]
    return {
        "type": "object",
        "description": description,
        "properties": properties,
        "required": required,
    }


def _property(annotation: str, description: str) -> Schema:
    """For `_object`, which collects the key `required`."""
    node = ast.parse(annotation.removesuffix(" | None"), mode="eval").body
    return _type(node) | {"description": description, "required": not annotation.endswith("None")}


def _type(node: ast.expr) -> Schema:
    choices = list(_choices(node))
    if "$ref" in choices[0]:  # Only Python takes a dict instead of a class.
        choices = [each for each in choices if each.get("type") != "object"]
    if len(choices) == 1:
        return choices[0]
    # A language without unions, such as Go, uses the `type` beside them.
    is_text = all(each.get("type") == "string" for each in choices)
    return (_SCALARS["str"] if is_text else {}) | {"oneOf": choices}


def _choices(node: ast.expr) -> Iterator[Schema]:
    match node:
        case ast.BinOp(left, ast.BitOr(), right):
            yield from _choices(left)
            yield from _choices(right)
        case ast.Subscript(ast.Name("Input"), inner):
            yield from _choices(inner)
        case ast.Subscript(ast.Name("Literal"), ast.Constant(False)):
            pass  # Other languages pass the text `false`, so that the type stays a string.
        case ast.Subscript(ast.Name("Literal"), words):
            yield _SCALARS["str"]  # Programs pass variables, and other spellings such as `WARN`.
            yield _enum(words)
        case ast.Subscript(ast.Name("Sequence"), item):
            yield {"type": "array", "items": _type(item)}
        case ast.Subscript(ast.Name("Mapping"), ast.Tuple([_, item])):
            yield {"type": "object", "additionalProperties": _type(item)}
        case ast.Name(name):
            yield _SCALARS.get(name) or {"$ref": f"#/types/{_token(name)}"}
        case _:
            raise ValueError(f"a Pulumi schema has no type for {ast.unparse(node)}")


def _cluster_outputs() -> Schema:
    return _object(
        "An etcd cluster on Linux machines. It has the name of its resource.",
        endpoints=_property("Sequence[str]", "The voters as host:port."),
        client_urls=_property("str", "Client URLs of the voters, separated by commas."),
        ca_cert=_property("str", "PEM of all trusted CAs."),
        client_cert=_property("str", "The administrator's certificate."),
        client_key=_property("str", "The administrator's private key.") | _SECRET,
        root_password=_property("str", "Password of etcd's user root.") | _SECRET,
        clients=_property("Mapping[str, ClientBundle]", "The declared clients by name.") | _SECRET,
        user_passwords=_property("Mapping[str, str]", "Of users and clients, by name.") | _SECRET,
        monitoring=_property("Mapping[str, Any]", "For your own monitoring system.") | _SECRET,
        members=_property("Sequence[Member]", "The voters and learners."),
    )


def _monitor_outputs() -> Schema:
    return _object(
        "VictoriaMetrics and vmalert on a machine of their own. Name the resource monitor.",
        url=_property("str", "Address of the dashboards."),
        ca=_property("str", "PEM of its CA; empty on a loopback address."),
        user=_property("str", "Login name; empty on a loopback address."),
        password=_property("str", "Password; empty on a loopback address.") | _SECRET,
    )


def _output_types() -> dict[str, Schema]:
    member = _object(
        "A member of the cluster.",
        instance=_property("str", "Its name, such as etcd-1."),
        ip=_property("str", "Its address."),
        client_url=_property("str", "Its URL for clients."),
        peer_url=_property("str", "Its URL for other members."),
    )
    bundle = _object(
        "Everything that a client needs to connect.",
        cluster=_property("str", "Name of the cluster."),
        user=_property("str", "Login name."),
        kind=_property("str", "As declared."),
        keys=_property("str", "The prefix that it may access; for vip-manager, a single key."),
        endpoints=_property("Sequence[str]", "The voters as host:port."),
        password=_property("str", "Its password; empty if it logs in by certificate.") | _SECRET,
        ca=_property("str", "PEM of all trusted CAs."),
        cert=_property("str", "PEM of its certificate."),
        key=_property("str", "PEM of its private key.") | _SECRET,
        etcdctl_env=_property("str", "Variables for etcdctl.") | _SECRET,
        patroni_yml=_property("str | None", "Configuration for Patroni.") | _SECRET,
        vip_manager_yml=_property("str | None", "Configuration for vip-manager.") | _SECRET,
        kubeadm_yaml=_property("str | None", "Configuration for kubeadm."),
        k3s_yaml=_property("str | None", "Configuration for k3s."),
        kube_apiserver_args=_property("str | None", "Arguments of kube-apiserver, one a line."),
    )
    return {"Member": member, "ClientBundle": bundle}
