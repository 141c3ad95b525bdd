"""Any inventory results in clusters or configuration errors, never in a traceback."""

import contextlib
import math
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from etcd_component.inventory.building.monitor import FIELDS
from etcd_component.inventory.reading.logins import needs_ansible
from etcd_component.inventory.schema.declarations import Level
from etcd_component.inventory.schema.parameters import PARAMETERS, read
from etcd_component.inventory.stack_config import KEYS, BuildContext
from etcd_component.inventory.values import Foreign
from etcd_component.model.errors import ConfigurationError, InvalidInventory, InvalidValue
from tests.unit.helpers.model.loading import load_clusters

ODD: list[Any] = [
    *(None, True, False, 0, -1, 1, 10**20, 1.5, 2000.0, math.inf, math.nan, Foreign("!vault")),
    *(
        "",
        " ",
        "yes",
        "010",
        "0x10",
        "1_000",
        "1e3",
        "1" * 5000,
        "١",
        "8GiB",
        "24h",
        "9" * 30 + "h",
    ),
    *("10.10.10.10", "fd00::1", "[fd00::1]", "fe80::1%eth0", "a:1", "a[1:3]", "a[1:99999999]"),
    *(
        "/",
        "/data/etcd",
        "../x",
        "~nobody/x",
        "a\0b",
        "a\nb",
        "{{ x }}",
        "{",
        "é",
        "external",
        "new",
    ),
    *("http://[x", "https://[::1", "https://x/{version}", "http://a:b@c", "https://x:99999"),
    *("me@host:22", "[::1]:22", "host:99999", ":", "@", "127.0.0.1:99999", "[::g]:80", "1d", "3.6"),
]


def load(parameters: dict[str, Any], context: BuildContext) -> tuple[ConfigurationError, ...]:
    """Load an inventory that sets these parameters. Returns its errors."""
    host: dict[str, Any] = {"etcd_seq": 1}
    vars_: dict[str, Any] = {}
    for name, value in parameters.items():
        (host if PARAMETERS[name].level is Level.INSTANCE else vars_)[name] = value
    try:
        load_clusters({"etcd": {"hosts": {"a": host}, "vars": vars_}}, context=context)
    except InvalidInventory as invalid:
        return invalid.errors
    return ()


def is_accepted(name: str, value: Any) -> bool:
    try:
        read(PARAMETERS[name], value)
    except InvalidValue:
        return False
    return True


@pytest.mark.parametrize("name", PARAMETERS)
def test_no_accepted_value_of_a_parameter_causes_a_traceback(
    context: BuildContext, name: str
) -> None:
    for value in ODD:
        for shape in (value, [value], {"amd64": value}):
            if is_accepted(name, shape):
                load({name: shape}, context)


@pytest.mark.parametrize("value", ODD, ids=str)
def test_no_refused_value_causes_a_traceback(context: BuildContext, value: Any) -> None:
    """All errors are reported together, so one inventory can have all parameters."""
    for shape in (value, [value], {"amd64": value}):
        refused = [name for name in PARAMETERS if not is_accepted(name, shape)]
        others = {name: shape for name in refused if name != "etcd_seq"}
        # The context has a private key, which replaces a key file that needs Ansible.
        assert len(load(others, context)) >= len(others) - needs_ansible(shape)
        load({"etcd_seq": shape}, context)


@pytest.mark.parametrize("reader", [*KEYS.items(), *FIELDS.items()], ids=lambda item: item[0])
def test_no_value_of_a_setting_causes_a_traceback(reader: Any) -> None:
    for value in ODD:
        for shape in (value, [value], {"a": value}):
            with contextlib.suppress(InvalidValue):
                reader[1](shape)


@pytest.mark.parametrize("key", ODD, ids=str)
def test_no_name_of_a_host_or_group_causes_a_traceback(context: BuildContext, key: Any) -> None:
    for tree in (
        {"etcd": {"hosts": {key: {"etcd_seq": 1}}}},
        {"etcd": {"hosts": {key: {}, "a": {"etcd_seq": 1}}}},
        {key: {"hosts": {"a": {"etcd_seq": 1}}}},
        {"all": {"children": {key: {"hosts": {"a": {"etcd_seq": 1}}}}}},
        {"etcd": {"hosts": {"a": {"etcd_seq": 1, key: 1}}, "vars": {key: 1}}},
        {"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": {"etcd_options": {key: 1}}}},
        {"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": {"etcd_users": {key: {key: key}}}}},
    ):
        with contextlib.suppress(InvalidInventory):
            load_clusters(tree, context=context)


NAMES = st.sampled_from([*PARAMETERS, "hosts", "vars", "children", "all", "ungrouped", "etcd", "a"])
TREES = st.recursive(
    st.sampled_from([value for value in ODD if not isinstance(value, float)]),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(NAMES, inner, max_size=3),
    max_leaves=6,
)


@settings(max_examples=60)
@given(st.dictionaries(NAMES, TREES, max_size=3))
def test_no_inventory_causes_a_traceback(context: BuildContext, tree: dict[Any, Any]) -> None:
    with contextlib.suppress(InvalidInventory):
        load_clusters(tree, context=context)
