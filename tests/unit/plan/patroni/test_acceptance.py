"""`etcd_accept_demotion` names scopes."""

import pytest

from etcd_component.model.errors import InvalidInventory
from etcd_component.plan.patroni.judge import may_harm
from tests.unit.inventory.samples import load


@pytest.mark.parametrize("entry", ["main", "/pg/main/", "/pg/main", "pg/main"])
def test_an_entry_names_a_scope_with_its_groups(entry):
    assert may_harm("/pg/main/", [entry])
    assert may_harm("/pg/main/1/", [entry])
    assert not may_harm("/pg/main2/", [entry])


@pytest.mark.parametrize("entry", ["pg", "/pg/", "/main/", "/other/main/", "ain"])
def test_a_namespace_or_another_scope_accepts_nothing(entry):
    assert not may_harm("/pg/main/", [entry])
    assert not may_harm("/pg/15/", [entry])


def test_a_group_can_be_named_alone():
    assert may_harm("/pg/main/1/", ["main/1"])
    assert not may_harm("/pg/main/0/", ["main/1"])


def test_it_warns_while_it_is_set():
    warnings = load({"etcd_accept_demotion": "main"}).warnings
    assert any("demote the primary of main" in each for each in warnings)


@pytest.mark.parametrize("value", [True, "true", ["*"], ["/"], [{"a": 1}], ["a\x1b"]])
def test_only_names_are_valid(value):
    with pytest.raises(InvalidInventory, match="etcd_accept_demotion"):
        load({"etcd_accept_demotion": value})
