"""The checkout in the working directory: its guards, their excuses, and its unit tests."""

from __future__ import annotations

import ast
import hashlib
import os
import tomllib
from pathlib import Path
from typing import TYPE_CHECKING

from dev.guards import rule
from dev.guards.functions import imports

if TYPE_CHECKING:
    from collections.abc import Iterable

AGENT = "etcd_component/agent"
SHARED = "etcd_component/shared"
GUEST = "etcd_component/guest"
DELIVERY = ("etcd_component/plan/delivery", "etcd_component/resources/delivery")
SOURCES = (AGENT, SHARED, GUEST, *DELIVERY)
DECISIONS = (
    f"{AGENT}/decide",
    *(f"{SHARED}/{room}" for room in ("access", "members", "operations", "space")),
    *map(str, Path(SHARED).glob("adoption/adoption*.py")),
)
UNIT_TESTS = "tests/unit"
OWN_TESTS = (
    *(folder.replace("etcd_component", UNIT_TESTS) for folder in SOURCES),
    f"{UNIT_TESTS}/plan/patroni",  # These checks are the main callers of plan/delivery.
)
SWEEP = f"{UNIT_TESTS}/sweep"
"""Its cases run in processes of their own, where no trial sees which guards they reach."""
EXCUSES = "dev/guards/excuses.toml"


class Project:
    """Reads each file once, so that an edit during a run leaves that run's results stale."""

    def __init__(self) -> None:
        self._texts = {
            str(path): path.read_text()
            for folder in (*SOURCES, "tests", "dev")
            for path in sorted(Path(folder).rglob("*.py"))
        }
        self._imports: dict[str, set[str]] = {}
        self._digests: dict[str, str] = {}
        self.trees = {
            file: ast.parse(text, file)
            for file, text in self._texts.items()
            if is_below(file, SOURCES)
        }
        delivery = {file: tree for file, tree in self.trees.items() if is_below(file, DELIVERY)}
        actions = {file: tree for file, tree in self.trees.items() if file not in delivery}
        self.guards = [g for g in rule.find(actions) if not is_below(g.file, DECISIONS)]
        self.guards += rule.find_in_decisions(delivery)
        self.excuses: dict[str, str] = {
            f"{source_path(file)} {name}": reason
            for file, reasons in tomllib.loads(Path(EXCUSES).read_text()).items()
            for name, reason in reasons.items()
        }
        """The reason why no test can miss a guard, by its key."""

    def stale_excuses(self) -> list[str]:
        """The excuses that name no guard."""
        return sorted(self.excuses.keys() - {guard.key for guard in self.guards})

    def test_files(self, below: Iterable[str]) -> list[str]:
        """The sources' own test files, and the other unit tests that import a file with guards."""
        guarded = {guard.file for guard in self.guards}
        return [
            file
            for file in self._texts
            if Path(file).name.startswith("test_")
            and is_below(file, below)
            and not is_below(file, [SWEEP])
            and (is_below(file, OWN_TESTS) or guarded & self._imported(file))
        ]

    def nearest_first(self, source: str, tests: Iterable[str]) -> list[str]:
        """Test files by the folders, the import and the name that they share with a source file."""
        mirror = source.replace("etcd_component", UNIT_TESTS, 1)

        def nearness(test: str) -> tuple[int, bool, bool]:
            folders = os.path.commonpath([mirror, test]).count("/")
            return folders, Path(source).stem in Path(test).stem, source in self._imported(test)

        return sorted(tests, key=nearness, reverse=True)

    def inputs(self, test: str) -> set[str]:
        """A test file, its conftest files and helpers, and the sources that they import."""
        found: set[str] = set()
        left = {test, *(str(folder / "conftest.py") for folder in Path(test).parents)}
        while left:
            found.add(file := left.pop())
            if file not in self.trees:
                left |= self._imported(file) - found
        return found

    def digest(self, file: str) -> str:
        """Changes with a file and with its guards, which also depend on other files."""
        if file not in self._digests:
            guards = [(guard.name, guard.instead) for guard in self.guards if guard.file == file]
            content = f"{self._texts.get(file)}{guards}"
            self._digests[file] = hashlib.sha256(content.encode()).hexdigest()[:16]
        return self._digests[file]

    def _imported(self, file: str) -> set[str]:
        if file not in self._imports:
            names = imports(ast.parse(self._texts.get(file, ""), file)).values()
            self._imports[file] = self._texts.keys() & {
                module.replace(".", "/") + ending
                for name in names
                for module in (name, name.rpartition(".")[0])
                for ending in (".py", "/__init__.py")
            }
        return self._imports[file]


def source_path(name: str) -> str:
    """The path of a file or a folder of the agent, unless it is in another of the sources."""
    path = f"etcd_component/{name}"
    return path if is_below(path, SOURCES) else f"{AGENT}/{name}"


def is_below(file: str, paths: Iterable[str]) -> bool:
    """Whether a file is one of these paths or inside one."""
    return any(f"{file}/".startswith(f"{path}/") for path in paths)
