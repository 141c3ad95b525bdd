"""The files that `make docs` generates from the declared parameters, and the declarations."""

import functools
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml
from jsonschema import Draft7Validator
from referencing import Registry, Resource

from dev.authority import Authority, unlocked
from dev.reference import example_stack
from dev.reference.files import ROOT, generated
from etcd_component import render
from etcd_component.inventory import stack_config, values
from etcd_component.inventory.building import monitor
from etcd_component.inventory.schema import access_fields, delivery_fields
from etcd_component.inventory.schema.declarations import Declaration, Effect, Level, Parameter
from etcd_component.inventory.schema.parameters import PARAMETERS, RETIRED
from etcd_component.model import Cluster
from etcd_component.model.errors import InvalidValue
from tests.unit.conftest import PRIVATE_KEY

SAMPLES = sorted((ROOT / "tests" / "unit" / "inventory" / "data" / "pigsty").iterdir())
STACKS = sorted((ROOT / "stacks").iterdir())


@pytest.mark.parametrize("file", generated(), ids=lambda file: file.name)
def test_a_generated_file_is_up_to_date(file: Path) -> None:
    assert file.read_text() == generated()[file], "run `make docs`"


# --- JSON Schemas


@functools.cache
def validator(name: str) -> Draft7Validator:
    schemas = {
        file.name: json.loads(file.read_text()) for file in (ROOT / "docs" / "schema").iterdir()
    }
    registry: Registry[Any] = Registry().with_resources(
        (file, Resource.from_contents(schema)) for file, schema in schemas.items()
    )
    Draft7Validator.check_schema(schemas[name])
    return Draft7Validator({"$id": name, **schemas[name]}, registry=registry)


def accepted(value: Any, name: str = "inventory.json") -> bool:
    return validator(name).is_valid(value)


def stack(**settings: Any) -> dict[str, Any]:
    return {"config": {f"etcd:{name}": value for name, value in settings.items()}}


def group(host: dict[str, Any] | None = None, **vars_: Any) -> dict[str, Any]:
    return {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1, **(host or {})}}, "vars": vars_}}


@pytest.mark.parametrize("file", SAMPLES, ids=lambda file: file.name)
def test_the_schema_accepts_a_pigsty_inventory(file: Path) -> None:
    assert [*validator("inventory.json").iter_errors(yaml.safe_load(file.read_text()))] == []


@pytest.mark.parametrize("file", STACKS, ids=lambda file: file.name)
def test_the_schema_accepts_a_committed_stack_file_that_links_to_it(file: Path) -> None:
    text = file.read_text()
    assert [*validator("stack.json").iter_errors(yaml.safe_load(text))] == []
    schema = text.partition("$schema=")[2].splitlines()[0]
    assert (file.parent / schema).resolve() == ROOT / "docs" / "schema" / "stack.json"


def test_the_schema_accepts_the_example_with_all_settings_uncommented() -> None:
    names = {*PARAMETERS, *monitor.FIELDS, *(f"etcd:{key}" for key in stack_config.KEYS)}
    names |= {"pg-main", "pg-vip", *(field.name for field in access_fields.OF_CLIENT)}
    text = re.sub(
        r"^( *)# ( *)([\w:-]+):( |$)",
        lambda match: (
            f"{match[1]}{match[2]}{match[3]}:{match[4]}" if match[3] in names else match[0]
        ),
        (ROOT / "stacks" / "Pulumi.example.yaml.txt").read_text(),
        flags=re.MULTILINE,
    )
    stack_file = yaml.safe_load(text)
    assert [*validator("stack.json").iter_errors(stack_file)] == []
    assert {*stack_file["config"]} == {f"etcd:{key}" for key in stack_config.KEYS}
    etcd = stack_file["config"]["etcd:inventory"]["etcd"]
    assert {*etcd["vars"], *etcd["hosts"]["10.10.10.12"]} == {*PARAMETERS}
    assert {*stack_file["config"]["etcd:etcd_monitor"]} == {*monitor.FIELDS}


@pytest.mark.parametrize(
    "wrong",
    [
        group(etcd_qouta="8GiB"),
        group({"etcd_datadir": "/data/etcd"}),
        group(etcd_port="many"),
        group(etcd_port=70000),
        group(etcd_safeguard="maybe"),
        group(etcd_metrics="all"),
        group(etcd_seq=1),
        group(etcd_roles={"app": [{"permission": "read"}]}),
        group(etcd_clients={"app": {"kind": "patron", "prefix": "/a/"}}),
        {"etcd": {"host": {}}},
    ],
    ids=str,
)
def test_the_schema_refuses_what_the_program_refuses(
    wrong: dict[str, Any], errors: Callable[..., Any]
) -> None:
    assert errors(wrong)
    assert not accepted(wrong)
    assert not accepted(stack(inventory=wrong), "stack.json")


def test_the_schema_accepts_variables_of_other_tools() -> None:
    assert accepted(group({"pg_seq": 1}, ansible_python_interpreter="/usr/bin/python3"))
    assert accepted(group(ansible_user="{{ admin }}", **dict.fromkeys(RETIRED)))
    assert accepted({"all": {"children": {"a": None}}})


def test_the_schema_checks_the_settings_of_a_stack() -> None:
    encrypted = {"secure": "v1:abc"}
    assert accepted(stack(sshPort="22", sshPrivateKey=encrypted), "stack.json")
    assert accepted(stack(inventory=group(etcd_root_password=encrypted)), "stack.json")
    assert accepted({"encryptionsalt": "v1:a", "config": {"aws:region": "x"}}, "stack.json")
    for wrong in (
        stack(sshPrt=22),
        stack(sshPort=0),
        stack(etcd_monitor={}),
        stack(etcd_monitor={"host": "10.10.10.20", "retnetion": "90d"}),
    ):
        assert not accepted(wrong, "stack.json"), wrong


def test_the_schema_checks_the_settings_of_a_site_file() -> None:
    monitor = {"host": "10.10.10.20", "listen": "10.10.10.20:8428"}
    assert accepted({"sshUser": "root", "sshPort": 22, "etcd_monitor": monitor}, "site.json")
    invalid: list[dict[str, object]] = [
        {"sshUsr": "root"},
        {"sshPort": 0},
        {"etcd_monitor": {}},
        {"inventory": []},
    ]
    for wrong in invalid:
        assert not accepted(wrong, "site.json"), wrong


# --- declarations


DECLARED: dict[str, Declaration] = {
    f"{owner} {declaration.name}": declaration
    for owner, declarations in (
        ("parameter", PARAMETERS.values()),
        ("setting", stack_config.SETTINGS),
        ("monitor", monitor.DECLARATIONS),
        ("permission", access_fields.PERMISSION_FIELDS),
        ("user", (*access_fields.USER_FIELDS, *access_fields.PASSWORD_FIELDS)),
        ("client", (*access_fields.CLIENT_FIELDS, *delivery_fields.FIELDS[1:])),
    )
    for declaration in declarations
}

VALUES = [
    *(True, False, 0, 1, 5, 16, 2379, 70000, 10**9, 5.0, 1.5, "", " ", "0", "1", "2379", " 7 "),
    *("yes", "No", "ON", "off", "true", "FALSE", "a", "/data/etcd", " /srv/etcd ", "/a/", "3.6.14"),
    *("24h", "90d", "8GiB", "127.0.0.1:8428", "::1", "https://a/b", "0" * 64, "x" * 73, "given"),
    *([], [1], ["1"], ["a"], ["/a", "/b"], ["0A:1B"], ["http://a:1"], [1, "given"], ["read"]),
    *({}, {"a": 1}, {"amd64": "0" * 64}, {"a": {}}, {"app": []}),
]


OF_A_RESTORE = DECLARED["parameter etcd_restore"].type.read
OF_BACKUPS = DECLARED["parameter etcd_backup"].type.read
READ_LATER = {values.by_name, values.switch_or_mapping, OF_BACKUPS, OF_A_RESTORE}
"""The readers that do not check the contents of a mapping; that happens later."""

# Schemas with references are tested above.
WITH_A_SCHEMA = [
    name
    for name, declaration in DECLARED.items()
    if "$ref" not in declaration.type.schema and declaration.type.read not in READ_LATER
]


@pytest.mark.parametrize("name", WITH_A_SCHEMA)
def test_a_schema_accepts_what_the_reader_accepts(name: str) -> None:
    declaration = DECLARED[name]
    schema = Draft7Validator(declaration.schema)
    accepted = [value for value in [*VALUES, declaration.example] if reads(declaration, value)]
    assert accepted
    assert [value for value in accepted if not schema.is_valid(value)] == []


def reads(declaration: Declaration, value: Any) -> bool:
    try:
        declaration.type.read(value)
    except InvalidValue:
        return False
    return True


@pytest.mark.parametrize("name", DECLARED)
def test_an_example_is_valid_and_not_the_default(name: str) -> None:
    declaration = DECLARED[name]
    if declaration.default is not None:
        declaration.type.read(declaration.default)
        assert declaration.type.read(declaration.example) != declaration.type.read(
            declaration.default
        )
    declaration.type.read(declaration.example)


@pytest.mark.parametrize("name", DECLARED)
def test_a_summary_fits_on_a_line(name: str) -> None:
    assert len("Key.") < len(f"{example_stack.summary(DECLARED[name])}.") <= 100


def restarted_by(cluster: Cluster) -> tuple[Any, ...]:
    """The values whose change restarts the last member, see `render.fingerprint`."""
    instance, settings = cluster.instances[-1], cluster.settings
    return (
        settings.version,
        render.etcd_config(cluster, instance),
        render.unit(cluster, instance),
        [settings.label_of(authority) for authority in settings.authorities],
        settings.auth_token_generation if settings.auth_token == "jwt" else None,
    )


NEEDED: dict[str, dict[str, Any]] = {
    "etcd_install": {"etcd_archive_file": "etcd.tar.gz"},
    "etcd_users": {"etcd_roles": PARAMETERS["etcd_roles"].example},
    "etcd_ca_trusted": {"etcd_ca_signing": 1},
    "etcd_auth_token_generation": {"etcd_auth_token": "jwt"},
    "etcd_restore": {"etcd_backup": True},
}
"""Other parameters that the example of a parameter needs."""

# A CA's key never changes alone, and so never restarts a member by itself.
CHANGEABLE = [
    parameter
    for parameter in PARAMETERS.values()
    if parameter.effect is not Effect.REFUSED and parameter.name != "etcd_ca_key"
]


@pytest.mark.parametrize("parameter", CHANGEABLE, ids=lambda parameter: parameter.name)
def test_a_change_restarts_members_if_the_reference_says_so(
    parameter: Parameter, cluster: Callable[..., Cluster], tmp_path: Path
) -> None:
    (tmp_path / "etcd.tar.gz").touch()
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh" / "id_ed25519").write_text(PRIVATE_KEY)

    def made(changed: dict[str, Any]) -> Cluster:
        vars_ = {**NEEDED.get(parameter.name, {})}
        last: dict[str, Any] = {"etcd_seq": 2}
        (vars_ if parameter.level is Level.CLUSTER else last).update(changed)
        return cluster({"10.10.10.10": {"etcd_seq": 1}, "10.10.10.11": last}, **vars_)

    changed = {parameter.name: parameter.example}
    if parameter.name == "etcd_ca_cert":
        ca = Authority()
        changed = {"etcd_ca_cert": ca.pem, "etcd_ca_key": unlocked(ca.key)}
    before, after = made({}), made(changed)
    assert (restarted_by(after) != restarted_by(before)) is (parameter.effect is Effect.RESTART)
