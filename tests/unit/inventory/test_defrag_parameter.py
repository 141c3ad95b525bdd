"""`etcd_defrag`: the rule that it configures, and the errors in it."""

import pytest

from etcd_component.model import Defrag


def test_true_uses_the_defaults_and_adds_a_user(cluster):
    model = cluster(etcd_defrag=True, etcd_backup=False)
    assert model.settings.defrag == Defrag()
    assert [(user.name, user.roles) for user in model.all_users] == [("etcd-defrag", ("root",))]
    assert cluster(etcd_defrag=False).settings.defrag is cluster().settings.defrag is None


def test_fields_are_read_as_people_write_them(cluster):
    fields = {"min_free_percent": "30 %", "min_free_size": "1GiB", "window": "9:00 - 24:00"}
    model = cluster(etcd_defrag=fields | {"time_zone": "Europe/Berlin", "compact": "yes"})
    assert model.settings.defrag == Defrag(30, 2**30, "09:00-00:00", "Europe/Berlin", compact=True)


@pytest.mark.parametrize(
    ("field", "value", "text"),
    [
        ("min_free_percent", 0, "1"),
        ("min_free_percent", 100, "99"),
        ("min_free_percent", 0.5, "0.5"),
        ("min_free_size", 100, "1MiB"),
        ("window", "night", "22:00-04:00"),
        ("window", "22:00-24:30", "22:00-04:00"),
        ("window", "02:00-02:00", "delete window"),
        ("window", "02:00-04:00 CET", "time_zone"),
        ("time_zone", "Europe/Berln", "Europe/Berlin"),
        ("time_zone", "../passwd", "not a time zone"),
        ("windows", "02:00-04:00", "window"),
    ],
)
def test_a_bad_field_gets_one_error_with_its_place(errors, field, value, text):
    group = {"hosts": {"a": {"etcd_seq": 1}}, "vars": {"etcd_defrag": {field: value}}}
    (error,) = errors({"etcd": group})
    assert error.location == f"etcd.vars.etcd_defrag.{field}"
    assert text in f"{error.problem} {error.fix}"


def test_the_name_of_its_user_is_reserved_only_while_it_is_set(cluster, errors):
    users = {"etcd_users": {"etcd-defrag": {"roles": ["root"]}}}
    assert len(cluster(**users, etcd_backup=False).all_users) == 1
    group = {"hosts": {"a": {"etcd_seq": 1}}, "vars": users | {"etcd_defrag": True}}
    assert [error.location for error in errors({"etcd": group})] == ["etcd.vars.etcd_defrag"]
