"""A plugin that runs the quick suite where pytest would run the whole repository.

The quick suite is the first test of each file that tests a layer of the package. A file that is
marked `core` runs whole. Any path below tests/ on the command line runs as usual.
"""

from importlib.util import find_spec
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parents[2]
ROOT = TESTS.parent
ON_NODES = {"lab", "live", "node", "vm"}
EXTRA = ("hypothesis", "jsonschema", "pytest_timeout", "xdist")
"""The modules that the extra `test` adds to pytest."""


def layers():
    """The folders of unit tests that are named after a folder of the package."""
    names = sorted(file.parent.name for file in ROOT.glob("etcd_component/*/__init__.py"))
    return [folder for name in names if (folder := TESTS / "unit" / name).is_dir()]


def searched_for(keyword):
    """Where `-k` looks. Other parts install programs, so their tests need their whole name."""
    parts = ("unit", "docs")
    return [TESTS / part for part in parts] + [
        file
        for file in sorted(TESTS.rglob("test_*.py"))
        if file.relative_to(TESTS).parts[0] not in {*parts, *ON_NODES}
        and f"def {keyword}(" in file.read_text(encoding="utf-8")
    ]


class OptionalModule(pytest.Module):
    """A file that has no tests if it imports a package that is not installed."""

    def collect(self):
        try:
            return super().collect()
        except self.CollectError as error:
            cause = error.__cause__
            if not isinstance(cause, ModuleNotFoundError) or find_spec(cause.name.split(".")[0]):
                raise
            self.config.pluginmanager.get_plugin("quick").missing.add(cause.name)
            return []


class Quick:
    def __init__(self, named, keyword):
        self._named, self._keyword = named, keyword
        self.missing = set()

    def _is_named(self, file):
        return any(file.is_relative_to(path) for path in self._named)

    def pytest_pycollect_makemodule(self, module_path, parent):
        kind = pytest.Module if self._is_named(module_path) else OptionalModule
        return kind.from_parent(parent, path=module_path)

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_modifyitems(self, config, items):
        if self._keyword:
            return
        kept, others, files = [], [], set()
        for item in items:
            markers = {marker.name for marker in item.iter_markers()}
            is_wanted = "core" in markers or item.path not in files
            is_quick = is_wanted and markers.isdisjoint({"root", "sampled", "slow"})
            if is_quick or self._is_named(item.path):
                kept.append(item)
                files.add(item.path)
            else:
                others.append(item)
        config.hook.pytest_deselected(items=others)
        items[:] = kept

    def closing_lines(self):
        if self.missing:
            yield f"Left out: the files that import {', '.join(sorted(self.missing))}."
        if self._keyword:
            yield "-k searched tests/unit and tests/docs. For others: pytest tests/live -k NAME"
        else:
            yield "This was the quick suite. `pytest PATH` runs all tests of a file or a folder."
        yield "For the rest: `make test-unit` (minutes, no root), `make test-all` (hours, as root)."


def pytest_configure(config):
    here = config.invocation_params.dir
    paths = {each: (here / each.partition("::")[0]).resolve() for each in config.args}
    named = {each: path for each, path in paths.items() if path not in {ROOT, TESTS}}
    if named != paths:
        keyword = config.option.keyword
        config.args = [*named, *map(str, searched_for(keyword) if keyword else layers())]
        config.pluginmanager.register(Quick([*named.values()], keyword), "quick")


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    yield
    if quick := config.pluginmanager.get_plugin("quick"):
        for line in quick.closing_lines():
            terminalreporter.write_line(line)
    if not all(map(find_spec, EXTRA)):
        terminalreporter.write_line("Some tests need the extra `test`: pip install -e '.[test]'")
