"""Which tests pytest selects, in a small repository with the plugin of the quick suite."""

import os
import shutil
import subprocess
import sys
import tomllib

import pytest

from tests.support.plugins import quick

FILES = {
    "pytest.ini": "[pytest]\ntestpaths = tests\nmarkers =\n core\n root",
    "etcd_component/plan/__init__.py": "",
    "tests/unit/plan/test_a.py": (
        "import pytest\n@pytest.mark.root\ndef test_root(): ...\n"
        "def test_first(): ...\ndef test_second(): ..."
    ),
    "tests/unit/plan/test_b.py": (
        "import pytest\npytestmark = pytest.mark.core\ndef test_one(): ...\ndef test_two(): ..."
    ),
    "tests/unit/plan/test_c.py": "import not_installed",
    "tests/unit/dev/test_d.py": "def test_second_tool(): ...",
    "tests/docs/test_g.py": "def test_page(): ...",
    "tests/backup/test_e.py": "def test_second_server(): ...",
    "tests/live/test_f.py": "def test_node(): ...\ndef test_second_node(): ...",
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
        ("", "first one two"),
        (".", "first one two"),
        ("tests/live/test_f.py tests/", "node second_node first one two"),
        ("tests/unit/plan/test_a.py", "root first second"),
        ("tests/unit/plan/test_a.py::test_second", "second"),
        ("-k second", "second_tool second"),
        ("-k test_second_server", "second_server"),
        ("-k test_second_node", ""),
        ("tests/live -k second", "second_node"),
    ],
)
def test_the_arguments_select_these_tests(collect, arguments, names):
    done = collect(*arguments.split())
    lines = done.stdout.splitlines()
    assert [line.partition("::test_")[2] for line in lines if "::" in line] == names.split()
    assert done.returncode == (0 if names else pytest.ExitCode.NO_TESTS_COLLECTED)


def test_a_missing_module_of_the_project_is_an_error(collect, tmp_path):
    (tmp_path / "tests/unit/plan/test_c.py").write_text("import etcd_component.mistyped")
    assert collect().returncode == pytest.ExitCode.INTERRUPTED


def test_the_default_group_of_uv_equals_the_extra():
    file = tomllib.loads((quick.ROOT / "pyproject.toml").read_text())
    assert file["tool"]["uv"] == {"package": False, "default-groups": ["test"]}
    assert file["dependency-groups"]["test"] == file["project"]["optional-dependencies"]["test"]
