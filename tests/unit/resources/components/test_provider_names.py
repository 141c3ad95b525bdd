"""The package's schema, and the way from its names to Python's."""

import json

import pytest

from dev.reference.files import ROOT
from etcd_component.inventory.arguments.table import CLUSTER, MONITOR, SHAPES
from etcd_component.resources.components.provider_names import (
    camel_case,
    in_schema_terms,
    to_python_arguments,
)


def test_fields_are_renamed_and_the_keys_of_maps_are_not():
    given = {
        "nodes": [{"hostKey": "hostKey", "hostKye": 1}],
        "clients": {"certGeneration": {"certGeneration": 2}},
        "roles": {"rmData": [{"prefix": "/"}]},
        "backup": {"targets": {"secretKey": {"secretKey": "s"}}},
        "options": {"logLevel": {"peerPort": 1}},
        "restore": {"from": "latest"},
        "archiveSha256": "0",
    }
    assert to_python_arguments(given, CLUSTER) == {
        "nodes": [{"host_key": "hostKey", "hostKye": 1}],
        "clients": {"certGeneration": {"cert_generation": 2}},
        "roles": {"rmData": [{"prefix": "/"}]},
        "backup": {"targets": {"secretKey": {"secret_key": "s"}}},
        "options": {"logLevel": {"peerPort": 1}},
        "restore": {"from": "latest"},
        "archive_sha256": "0",
    }


@pytest.mark.parametrize(
    ("python", "other"),
    [
        ("nodes[1].host_key: it is empty", "nodes[1].hostKey: it is empty"),
        ("set `rm_data=False`, `peer_port=1`", "set `rmData: false`, `peerPort: 1`"),
        ('`install="upload"`', '`install: "upload"`'),
        ('~/.ssh/private_key "ca_key" --port=1', '~/.ssh/private_key "ca_key" --port=1'),
    ],
)
def test_messages_name_the_properties_of_the_schema(python, other):
    assert in_schema_terms(python) == other


def test_passwords_and_private_keys_are_the_secret_inputs():
    schema = json.loads((ROOT / "plugin" / "schema.json").read_text())
    inputs = [each["inputProperties"] for each in schema["resources"].values()]
    inputs += [
        each.get("properties", {}) for name, each in schema["types"].items() if "Bundle" not in name
    ]
    secret = (
        "password",
        "passphrase",
        "privatekey",
        "secretkey",
        "cakey",
        "identity",
        "proxylogin",
    )
    for properties in inputs:
        for name, each in properties.items():
            assert each.get("secret", False) == name.lower().endswith(secret), name
            assert each["description"]


def test_the_schema_takes_outputs_exactly_where_a_preview_can_do_without_their_values():
    schema = json.loads((ROOT / "plugin" / "schema.json").read_text())
    declared = {
        name.rpartition(":")[2]: each.get("properties") for name, each in schema["types"].items()
    }
    for shape, resource in ((CLUSTER, "Cluster"), (MONITOR, "Monitor")):
        inputs = schema["resources"][f"etcd-component:index:{resource}"]["inputProperties"]
        declared[shape.name.removesuffix("Args")] = inputs
    for shape in SHAPES:
        for name, argument in shape.arguments.items():
            described = declared[shape.name.removesuffix("Args")][camel_case(name)]
            assert described.get("plain", False) != argument.is_input, (shape.name, name)


def test_every_enum_also_takes_a_string_as_in_release_0_3():
    schema = json.loads((ROOT / "plugin" / "schema.json").read_text())
    enums = {f"#/types/{name}" for name, each in schema["types"].items() if "enum" in each}

    def uses(type_, beside=()):
        if type_.get("$ref") in enums:
            yield type_["$ref"], any(each.get("type") == "string" for each in beside)
        for choice in type_.get("oneOf", ()):
            yield from uses(choice, [each for each in type_["oneOf"] if "$ref" not in each])
        for key in type_.keys() & {"items", "additionalProperties"}:
            yield from uses(type_[key])

    inputs = [each["inputProperties"] for each in schema["resources"].values()]
    inputs += [each.get("properties", {}) for each in schema["types"].values()]
    found = {use for properties in inputs for each in properties.values() for use in uses(each)}
    assert found == {(name, True) for name in enums}
