"""An import points down: the layers of the package."""

import re
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

from tests.unit.helpers.source_code import FLOOR, PACKAGE, imports

ALONE = {
    "advice": set(),
    "shared": {"advice", "etcd_api"},
    "agent": {"advice", "etcd_api", "shared"},
    "guest": {"advice", "etcd_api", "shared"},
    "etcd_api": set(),
    "ssh": FLOOR.keys() - {"remote_agent"},
    "cli": FLOOR.keys() - {"resources"},
}


def test_every_folder_has_its_layer() -> None:
    folders = {path.parent.name for path in PACKAGE.glob("*/__init__.py")}
    assert folders == FLOOR.keys()


@pytest.mark.parametrize("folder", sorted(FLOOR))
def test_an_import_points_down(folder: str) -> None:
    for file in (PACKAGE / folder).rglob("*.py"):
        for name in imports(file):
            parts = name.split(".")
            if parts[0] != PACKAGE.name or parts[1] == folder:
                continue
            assert FLOOR[parts[1]] <= FLOOR[folder], f"{file} imports {name}"
            assert parts[1] in ALONE.get(folder, FLOOR), f"{file} imports {name}"


def test_a_shared_folder_imports_only_from_those_that_the_manual_lists_before_it():
    page = (PACKAGE.parent / "docs/contributing/architecture.md").read_text()
    folders = re.findall(r"^\| `shared/(\w+)` \|", page, re.MULTILINE)
    assert {*folders} == {path.parent.name for path in PACKAGE.glob("shared/*/__init__.py")}
    for number, folder in enumerate(folders, start=1):
        later = (f"etcd_component.shared.{other}" for other in folders[number:])
        assert not importers(f"shared/{folder}", *later), folder


def test_pulumi_is_imported_by_resources_alone() -> None:
    users = {
        file.relative_to(PACKAGE).parts[0]
        for file in PACKAGE.rglob("*.py")
        if any(name.split(".")[0].startswith("pulumi") for name in imports(file))
    }
    assert users == {"resources"}


def test_no_import_goes_in_a_circle() -> None:
    """Count also imports for types only, and those inside a function."""
    sources = {*PACKAGE.rglob("*.py")}

    def imported(source: Path) -> set[Path]:
        found = set()
        for name in imports(source):
            path = PACKAGE.parent / name.replace(".", "/")
            # The last name is that of a module or of something in a module.
            ways = (
                f"{each}{end}" for each in (path, path.parent) for end in (".py", "/__init__.py")
            )
            found.update([Path(way) for way in ways if Path(way) in sources][:1])
        return found

    graph = {source: imported(source) for source in sources}
    assert sum(map(len, graph.values())) > len(sources)
    assert [*TopologicalSorter(graph).static_order()]


def importers(folder, *modules):
    """The names of the files in a folder that import from one of these modules."""
    prefixes = tuple(f"{module}." for module in modules)
    return {
        file.stem
        for file in (PACKAGE / folder).rglob("*.py")
        if any(f"{name}.".startswith(prefixes) for name in imports(file))
    }


def test_only_the_packer_knows_the_agent():
    """`mock_run` stands in for the packed program under mocks, with its parser."""
    found = {
        file.relative_to(PACKAGE).as_posix()
        for file in PACKAGE.rglob("*.py")
        if not file.is_relative_to(PACKAGE / "agent")
        and any(f"{name}.".startswith("etcd_component.agent.") for name in imports(file))
    }
    assert found == {"remote_agent/mock_run.py"}


def test_only_the_steps_of_the_review_observe_or_ask_the_preview():
    parts = {path.stem for path in (PACKAGE / "observe").iterdir()} - {"pulumi_arguments"}
    modules = ["etcd_component.preview", *(f"etcd_component.observe.{part}" for part in parts)]
    review = {"phases", "reporter", "observation", "machines", "login_correction"}
    assert importers("resources", *modules) <= review


@pytest.mark.parametrize("folder", ["plan", "preview"])
def test_plan_and_preview_read_no_file_and_no_machine(folder):
    own = (
        f"etcd_component.{name}" for name in ("ssh.client", "remote_agent.calls", "state.backend")
    )
    assert not importers(folder, "os", "pathlib", "socket", "subprocess", *own)


@pytest.mark.parametrize("folder", sorted(FLOOR.keys() - {"state"}))
def test_the_raw_state_stays_in_its_folder(folder):
    """Other folders get records, either from `reading` or from `from_export`."""
    raw = ("etcd_component.state.last_update", "etcd_component.state.decoding")
    for file in (PACKAGE / folder).rglob("*.py"):
        found = {name for name in imports(file) if name.startswith(raw)}
        assert found <= {"etcd_component.state.decoding.stack.from_export"}, file


@pytest.mark.parametrize("folder", ["state/records", "inventory", "plan", "preview", "observe"])
def test_records_and_decisions_reach_nothing_else_of_the_state(folder):
    rest = {path.stem for path in (PACKAGE / "state").iterdir()} - {"records", "saved_plan"}
    assert "last_update" in rest
    assert not importers(folder, *(f"etcd_component.state.{name}" for name in rest))


def test_only_the_rerun_triggers_ask_for_former_inputs():
    """The run holds them for it."""
    found = {
        file.relative_to(PACKAGE).as_posix()
        for folder in FLOOR.keys() - {"state"}
        for file in (PACKAGE / folder).rglob("*.py")
        if "former_inputs" in file.read_text()
    }
    assert found == {"resources/engine/run.py", "resources/engine/rerun_triggers.py"}


def test_only_the_reader_of_release_0_2_parses_command_lines_or_sentences():
    parses = re.compile(
        r"""shlex\.split
        | "--[a-z-]+"\ (not\ )?in\b
        | \bre\.\w+\(\s*r?f?"[^"]*--[a-z]
        | \.text\("(update|delete)"\)
        | result\ v | \ done\\?\]
        | "\ (not\ )?in\ [\w.]*(stdout|printed|complaint)\b
        | \bre\.\w+\(.*\b(stdout|printed|complaint)\)
        """,
        re.VERBOSE,
    )
    assert parses.search((PACKAGE / "state" / "release_0_2.py").read_text())
    assert importers("", "etcd_component.state.release_0_2") == {"results"}
    for folder in ("plan", "observe", "preview", "status", "resources", "cli"):
        for file in (PACKAGE / folder).rglob("*.py"):
            assert not parses.search(file.read_text()), file


def dev_files(pattern):
    """The Python files of `dev` whose text matches."""
    dev = PACKAGE.with_name("dev")
    files = (file for file in dev.rglob("*.py") if re.search(pattern, file.read_text()))
    return {file.relative_to(dev).as_posix() for file in files}


def test_dev_uses_nothing_of_the_tests():
    """Not by an import, a module's name or a path. The job of `guards` is to run tests."""
    assert not dev_files(r"(?m)^\s*(from|import) (tests|conftest)\b")
    assert dev_files(r"""(["']|-m |\}/)tests["'./]""") == {"guards/project.py"}
    for script in PACKAGE.parent.glob("dev/*/run"):
        assert not re.search(r"\btests[./]\w", script.read_text()), script


def test_nothing_imports_from_a_test_file():
    """Helpers that tests share belong in a module that is named for their subject."""
    files = [file for part in ("tests", "dev") for file in (PACKAGE.parent / part).rglob("*.py")]
    naming = [file for file in files if re.search(r"\btest_(?<!def test_)", file.read_text())]
    found = [(file, name) for file in naming for name in imports(file)]
    assert not [(file, name) for file, name in found if re.search(r"\btest_", name)]
