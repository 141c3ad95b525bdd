"""Which tests pytest selects, in a small repository with the plugin of the quick suite."""

import os
import shutil
import subprocess
import sys
import tomllib

import pytest

from tests.support.plugins import quick

FILES = {
    "pytest.ini": "[pytest]\ntestpaths = tests/unit/test_a.py",
    "tests/unit/test_a.py": "def test_first(): ...\ndef test_second(): ...",
    "tests/unit/test_b.py": "def test_second_tool(): ...",
    "tests/live/test_c.py": "def test_second_node(): ...",
}


@pytest.fixture
def collect(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "tests/support/plugins").mkdir(parents=True)
    plugin = shutil.copy(quick.__file__, tmp_path / "tests/support/plugins")
    (tmp_path / "tests/conftest.py").symlink_to(plugin)
    return lambda *arguments: subprocess.run(
        [sys.executable, "-m", "pytest", "--collect-only", "-q", *arguments],
        cwd=tmp_path,
        env=os.environ | {"PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize(
    ("arguments", "names"),
    [
        ("", "first second"),
        (".", "first second"),
        ("tests/live tests/", "second_node first second"),
        ("-k second", "second"),
        ("tests/unit -k second", "second second_tool"),
        ("tests/unit --without-quick-suite", "second_tool"),
    ],
)
def test_the_arguments_select_these_tests(collect, arguments, names):
    done = collect(*arguments.split())
    lines = done.stdout.splitlines()
    assert [line.partition("::test_")[2] for line in lines if "::" in line] == names.split()
    assert ("This was the quick suite" in done.stdout) == ("tests/unit" not in arguments)


def test_the_quick_suite_names_only_unit_tests_that_exist(pytestconfig):
    """pytest ignores a missing path, so a renamed file would silently leave the suite."""
    paths = pytestconfig.getini("testpaths")
    assert "tests/unit/resources/test_stacks.py" in paths
    assert [path for path in paths if not path.startswith("tests/unit/")] == []
    assert [path for path in paths if not (quick.ROOT / path).exists()] == []


def test_the_default_group_of_uv_equals_the_extra():
    file = tomllib.loads((quick.ROOT / "pyproject.toml").read_text())
    assert file["tool"]["uv"] == {"package": False, "default-groups": ["test"]}
    assert file["dependency-groups"]["test"] == file["project"]["optional-dependencies"]["test"]
