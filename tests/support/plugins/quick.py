"""A plugin that runs the quick suite, the `testpaths` of pyproject.toml, in place of all tests.

Without it, `pytest .` and `pytest tests` would start labs and take hours.
"""

from importlib.util import find_spec
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parents[2]
ROOT = TESTS.parent
EXTRA = ("hypothesis", "jsonschema", "pytest_timeout", "xdist")
"""The modules that the extra `test` adds to pytest."""


def _resolve(config, argument):
    return (config.invocation_params.dir / argument).resolve()


def _suite(config):
    return [ROOT / path for path in config.getini("testpaths")]


def is_quick(config):
    return {*_suite(config)} <= {_resolve(config, argument) for argument in config.args}


def pytest_addoption(parser):
    parser.addoption("--without-quick-suite", action="store_true", help="leave out its files")


def pytest_ignore_collect(collection_path, config):
    is_left_out = config.getoption("without_quick_suite") and collection_path in _suite(config)
    return is_left_out or None


def pytest_configure(config):
    named = [each for each in config.args if _resolve(config, each) not in {ROOT, TESTS}]
    if named != config.args:
        config.args = [*named, *map(str, _suite(config))]


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    yield
    say = terminalreporter.write_line
    if is_quick(config):
        say("This was the quick suite. `pytest PATH` runs any file or folder, also with -k.")
        say("For the rest: `dev/test tests/unit` (minutes, no root), `make test-ci` (as root).")
    if not all(map(find_spec, EXTRA)):
        say("Some tests need the extra `test`: pip install -e '.[test]'")
