"""The work of a load is linear below the limits, and small past them. `make bench` times it."""

import contextlib
import sys
import textwrap

import pytest

from dev.bench.inventories import FILE, SHAPES, TOO_LARGE, load, write
from etcd_component import inventory
from etcd_component.inventory.reading import limits
from etcd_component.model.errors import InvalidInventory
from etcd_component.text import yaml_nodes

ONE = "etcd: {hosts: {a: {etcd_seq: 1}}}\n"


def executed_lines(file):
    count = 0

    def trace(frame, event, _):
        nonlocal count
        count += 1
        return trace

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        with contextlib.suppress(InvalidInventory):
            load(file)
    finally:
        sys.settrace(previous)
    return count


@pytest.mark.parametrize("shape", SHAPES)
def test_the_work_for_one_more_does_not_grow_with_the_size(tmp_path, shape):
    sizes = 60, 20, 40, 60  # The first load fills the caches.
    _, small, middle, large = (
        executed_lines(write(tmp_path / str(size), SHAPES[shape](size))) for size in sizes
    )
    assert 0 < large - middle < 1.03 * (middle - small)


@pytest.mark.parametrize("limit", TOO_LARGE)
def test_an_inventory_past_a_limit_is_refused_before_any_cluster_is_built(
    tmp_path, monkeypatch, limit
):
    monkeypatch.delattr(inventory, "build_cluster")
    with pytest.raises(InvalidInventory, match="the limit of") as invalid:
        load(write(tmp_path, TOO_LARGE[limit]()))
    assert len(invalid.value.errors) == 1


def groups(count):
    return {f"g{number}": None for number in range(count)}


@pytest.mark.parametrize(
    ("limit", "tree"),
    [
        (limits.MAX_GROUPS, groups),
        (limits.MAX_NAME, lambda size: {"g" * size: None}),
        (limits.MAX_HOSTS, lambda size: {"g": {"hosts": f"n[1:{size}]"}}),
        (
            limits.MAX_INSTANCES,
            lambda size: {"g": {"hosts": {name: {"etcd_seq": 1} for name in groups(size)}}},
        ),
    ],
    ids=["groups", "name", "hosts", "instances"],
)
def test_a_limit_itself_is_allowed(limit, tree):
    assert limits.find_violation(tree(limit)) is None
    assert f"limit of {limit}" in limits.find_violation(tree(limit + 1))[0]


def test_an_inventory_in_the_stack_has_the_limit_of_nesting():
    tree = {}
    for _ in range(2000):
        tree = {"g": {"children": tree}}
    with pytest.raises(InvalidInventory, match="the limit of 40 levels"):
        inventory.load({"inventory": tree}.get, {}, offline=True)


def test_files_of_variables_share_the_limit_of_values(tmp_path):
    text = "ansible_user: a\na: &a [" + "x" * 99_999 + "]\nb: [" + "*a, " * 600 + "]"
    assert load(write(tmp_path, {FILE: ONE, "group_vars/all/1": text})).clusters
    with pytest.raises(InvalidInventory, match=r"all/2, line 3: .* the limit of 1000000"):
        load(write(tmp_path, {"group_vars/all/2": text}))


def test_a_fleet_may_repeat_its_defaults_by_an_alias(tmp_path):
    text = "pg: {vars: &pg {rules: [" + "x, " * 600 + "]}}\n"
    text += "".join(f"pg{number}: {{vars: *pg}}\n" for number in range(500))
    assert load(write(tmp_path, {FILE: ONE + text})).clusters


def test_a_name_is_compared_with_the_parameters_once_at_most(tmp_path, monkeypatch):
    compared = []
    monkeypatch.setattr(
        "etcd_component.inventory.schema.parameters.closest",
        lambda name, *_, **__: compared.append(name),
    )
    names = ", ".join(f"app_setting{number}: 1, pg_setting{number}: 1" for number in range(5000))
    assert load(write(tmp_path, {FILE: f"{ONE}a: {{vars: &a {{{names}}}}}\nb: {{vars: *a}}"}))
    assert len(compared) == 5000


def test_no_name_is_remembered_after_its_load(tmp_path, monkeypatch):
    """Without a space after the colon, a password is part of a name."""
    compared = []
    monkeypatch.setattr(
        "etcd_component.inventory.schema.parameters.closest",
        lambda name, *_, **__: compared.append(name),
    )
    line = "{ansible_password:secret}"
    files = {FILE: f"{ONE}a: {{vars: {line}}}", "group_vars/a": line}
    load(write(tmp_path, files))
    assert "ansible_password:secret" in compared
    first = compared.copy()
    load(tmp_path / FILE)
    assert compared == first * 2


def test_files_of_variables_are_counted(tmp_path, monkeypatch):
    monkeypatch.setattr("etcd_component.inventory.reading.vars_folders.MAX_FILES", 2)
    files = {f"host_vars/{name}": "" for name in ("a/1", "b", "c", "d")}
    assert load(write(tmp_path, {FILE: ONE, **files})).clusters
    with pytest.raises(InvalidInventory, match=r"the limit of 2 files.* set etcd:varsFolders"):
        load(write(tmp_path, {"host_vars/a/2": ""}))


def test_files_of_other_hosts_and_groups_count_against_no_limit(tmp_path, monkeypatch):
    monkeypatch.setattr("etcd_component.inventory.reading.vars_folders.MAX_FOLDER_BYTES", 100)
    monkeypatch.setattr(inventory, "Budget", lambda: yaml_nodes.Budget(50, 50))
    large = "ansible_user: a\ndcs: etcd\nrules: [" + "x, " * 100 + "]"
    files = {
        FILE: ONE + "web: {hosts: {w: }}\nsite: {children: {etcd: }}",
        **dict.fromkeys(["host_vars/w", "group_vars/web", "host_vars/unlisted"], large),
        "group_vars/site": "ansible_user: dba",
    }
    assert load(write(tmp_path, files)).nodes["etcd-1"].login.user == "dba"
    with pytest.raises(InvalidInventory, match="the limit of"):
        load(write(tmp_path, {"host_vars/a": large}))


def test_variables_of_other_programs_only_count_as_expanded_values(tmp_path):
    line = ", ".join(f"pg_{number}: [1, 2]" for number in range(50))
    text = f"{ONE}all: {{children: {{web: {{vars: {{{line}}}, hosts: {{w: {{{line}}}}}}}}}}}"
    budget = yaml_nodes.Budget()
    inventory.read_file(write(tmp_path, {FILE: text}), budget)
    assert yaml_nodes.MAX_VALUES - budget.values < 30
    assert yaml_nodes.MAX_EXPANDED - budget.expanded > 400


def test_parsing_stops_at_too_many_values_of_other_programs_and_blames_no_alias(
    tmp_path, monkeypatch
):
    monkeypatch.setattr(inventory, "Budget", lambda: yaml_nodes.Budget(expanded=1000))
    line = "  - { name: user0 ,password: pw0 ,pgbouncer: true ,roles: [ reader ] }\n"
    users = "pg_users:\n" + line * 200
    text = f"{ONE}all:\n  vars:\n    pg_a: [&a 1, *a]\n{textwrap.indent(users, '    ')}"
    file = write(tmp_path, {FILE: text})
    with pytest.raises(InvalidInventory, match="into files of their own in group_vars") as refused:
        load(file)
    assert "alias" not in str(refused.value).replace(str(tmp_path), "")
    work = executed_lines(file)
    longer = text + textwrap.indent(line, "    ") * 2000
    assert executed_lines(write(tmp_path, {FILE: longer})) < 1.5 * work
    assert load(write(tmp_path, {FILE: ONE, "group_vars/all/pg.yml": users})).clusters


def test_only_the_first_errors_are_printed(tmp_path):
    with pytest.raises(InvalidInventory) as invalid:
        load(write(tmp_path, SHAPES["members with one number"](151)))
    assert str(invalid.value).splitlines()[101:] == ["  and 50 more"]
