"""The documentation agrees with the code."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component.inventory.building.monitor import FIELDS
from etcd_component.inventory.schema.declarations import Level, Parameter
from etcd_component.inventory.schema.parameters import PARAMETERS, read
from etcd_component.inventory.stack_config import KEYS
from etcd_component.manual import topics
from etcd_component.model import Instance, Monitor, Settings, releases
from etcd_component.model.errors import InvalidValue
from tests.docs.pages import PAGES, ROOT, sources
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.source_code import FLOOR

CONFIGURATION = (ROOT / "docs/reference/configuration.md").read_text()
READMES_BESIDE_CODE = [ROOT / "tests/README.md", *sorted(ROOT.glob("dev/*/README.md"))]
LEVELS = {"cluster": Level.CLUSTER, "host": Level.INSTANCE, "both": Level.EITHER}


def rows(*head: str) -> Iterator[list[str]]:
    """The cells of all tables of the configuration page that begin with these heads."""
    cells: list[str] = []
    inside = False
    for line in CONFIGURATION.splitlines():
        if not line.startswith("|"):
            inside = False
            continue
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if cells[: len(head)] == list(head):
            inside = True
        elif inside and not cells[0].startswith("---"):
            yield cells


def quoted(cell: str) -> list[str]:
    return re.findall(r"`([^`]*)`", cell)


DOCUMENTED = {quoted(row[0])[0]: row[1:4] for row in rows("parameter", "scope")}
SETTINGS = [quoted(row[0])[0] for row in rows("setting")]


def test_every_parameter_is_documented_and_no_other() -> None:
    assert sorted(DOCUMENTED) == sorted(PARAMETERS)


@pytest.mark.parametrize("name", sorted(PARAMETERS))
def test_a_parameter_has_the_documented_scope(name: str) -> None:
    assert LEVELS[DOCUMENTED[name][0]] is PARAMETERS[name].level


def defaults() -> dict[str, Any]:
    """By parameter, its default in the model."""
    of_fields = {
        field.name: field.default
        for model in (Settings, Instance)
        for field in dataclasses.fields(model)
        if field.default not in (dataclasses.MISSING, None, ())
    }
    return {
        name: of_fields[row.field] for name, row in PARAMETERS.items() if row.field in of_fields
    }


@pytest.mark.parametrize("name", sorted(defaults()))
def test_a_documented_default_is_that_of_the_model(name: str) -> None:
    assert read(PARAMETERS[name], quoted(DOCUMENTED[name][1])[0]) == defaults()[name]


def test_the_default_release_is_documented() -> None:
    assert quoted(DOCUMENTED["etcd_version"][1]) == [releases.default()]
    # The table has only some releases of each minor version.
    assert re.findall(r"3\.\d", DOCUMENTED["etcd_archive_sha256"][1]) == []
    assert quoted(DOCUMENTED["etcd_archive_sha256"][1]) == ["etcd-cluster help versions/checksums"]


def accepts(parameter: Parameter, value: object) -> bool:
    try:
        read(parameter, value)
    except InvalidValue:
        return False
    return True


RANGES = {
    name: match.groups()
    for name, (_, _, takes) in DOCUMENTED.items()
    if (match := re.match(r"(\d+)(?:[MG]iB)? to (\d+)(?:[MG]iB)?\b", takes))
}


@pytest.mark.parametrize("name", sorted(RANGES))
def test_a_number_is_accepted_only_in_its_documented_range(name: str) -> None:
    low, high = (int(end) for end in RANGES[name])
    units = ("MiB", "GiB") if "iB" in DOCUMENTED[name][2] else ("", "")
    for value, expected in ((low, True), (low - 1, False)):
        assert accepts(PARAMETERS[name], f"{value}{units[0]}") is expected
    for value, expected in ((high, True), (high + 1, False)):
        assert accepts(PARAMETERS[name], f"{value}{units[1]}") is expected


CHOICES = {
    name: quoted(takes)
    for name, (_, _, takes) in DOCUMENTED.items()
    if takes and not re.sub(r"`[^`]*`", "", takes).strip(", ")
}


@pytest.mark.parametrize("name", sorted(CHOICES))
def test_a_parameter_accepts_exactly_the_documented_choices(name: str) -> None:
    assert all(accepts(PARAMETERS[name], word) for word in CHOICES[name])
    with pytest.raises(InvalidValue) as refusal:
        read(PARAMETERS[name], "nonsense")
    match = re.search(r"is not one of (.*)|is neither (.*)", refusal.value.problem)
    assert match, refusal.value.problem
    choices = re.split(r", | nor ", match[1] or match[2])
    assert sorted(choices) == sorted(CHOICES[name])


def test_every_setting_of_a_stack_is_documented_and_declared_and_no_other() -> None:
    declared = yaml.safe_load((ROOT / "Pulumi.yaml").read_text())["config"]
    assert sorted(SETTINGS) == sorted(KEYS) == sorted(declared)


def test_every_field_of_the_monitor_is_documented_and_no_other() -> None:
    table = {name: row for row in rows("field") for name in quoted(row[0])}
    assert sorted(table) == sorted(FIELDS)
    default: dict[str, Any] = {field.name: field.default for field in dataclasses.fields(Monitor)}
    for name, expected in (
        ("listen", f"{default['listen_address']}:{default['port']}"),
        ("retention", default["retention"]),
        ("data", default["data_dir"]),
        ("alertmanager", str(list(default["alertmanagers"]))),
        ("rm_data", str(default["rm_data"]).lower()),
    ):
        assert quoted(table[name][1]) == [expected]


@pytest.mark.parametrize(
    ("head", "component"), [("output", "etcd"), ("output of a monitor", "monitor")]
)
def test_every_output_is_documented_and_no_other(head: str, component: str) -> None:
    names = recorded(cluster(), monitor=Monitor(node("10.10.10.20"))).outputs[component]
    assert names
    assert sorted(name for row in rows(head) for name in quoted(row[0])) == sorted(names)


def test_inventory_lines_in_the_documentation_have_existing_parameters() -> None:
    pages = [page for page in PAGES if page.parent.name == "operations"]
    for page in [
        *pages,
        ROOT / "README.md",
        *ROOT.glob("docs/emergencies/*.md"),
    ]:
        names = set(re.findall(r"\b(etcd_[a-z_]+): ", page.read_text()))
        assert names <= {*PARAMETERS, *KEYS}, page


def anchors(page: Path) -> set[str]:
    heads = re.findall(r"^#+ (.*)$", page.read_text(), re.MULTILINE)
    plain = [re.sub(r"[^\w\- ]", "", head.lower()) for head in heads]
    return {head.replace(" ", "-") for head in plain}


@pytest.mark.parametrize(
    "page",
    [*PAGES, *READMES_BESIDE_CODE, *sorted(ROOT.glob("examples/*/README.md"))],
    ids=lambda page: str(page.relative_to(ROOT)),
)
def test_every_link_has_an_existing_target(page: Path) -> None:
    for target in re.findall(r"\]\(([^)]+)\)", page.read_text()):
        if "://" in target:
            continue
        file, _, anchor = target.partition("#")
        other = page.parent / file if file else page
        assert other.exists(), target
        assert not anchor or anchor in anchors(other), target


@pytest.mark.parametrize(
    "page",
    [
        ROOT / "CONTRIBUTING.md",
        ROOT / "docs/contributing/architecture.md",
        *(
            ROOT / f"docs/contributing/code-{name}.md"
            for name in ("agent", "map", "messages", "plan", "steps")
        ),
        ROOT / "docs/contributing/recipes.md",
        *READMES_BESIDE_CODE,
    ],
    ids=lambda page: str(page.relative_to(ROOT)),
)
def test_every_source_path_in_the_documentation_exists(page: Path) -> None:
    paths = re.findall(r"`((?:etcd_component|tests|scripts|docs|dev)/[\w./-]+)`", page.read_text())
    assert paths
    assert [path for path in paths if not (ROOT / path).exists()] == []


def test_the_architecture_page_has_every_folder_with_its_layer() -> None:
    page = (ROOT / "docs/contributing/architecture.md").read_text()
    documented = re.findall(r"^\| (\d) \| `(\w+)`", page, re.MULTILINE)
    assert {name: int(layer) - 1 for layer, name in documented} == FLOOR


def test_every_page_that_a_message_mentions_exists() -> None:
    named = set(re.findall(r"docs/[\w/-]+\.md(?:#[\w-]+)?", sources()))
    assert "docs/alerts.md" in named
    assert [link for link in named if not ((place := topics.find(link)) and place.text)] == []
