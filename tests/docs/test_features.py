"""What the README promises has a core scenario on nodes, which a build machine runs."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from dev import released
from etcd_component.manual import pages
from tests.support.plugins.features import FEATURES

ROOT = Path(__file__).parents[2]
ON_NODES = ("tests/lab", "tests/live", "tests/node", "tests/vm")
COLLECT = """
import json, pathlib, sys, pytest

class Recorder:
    def pytest_collection_finish(self, session):
        # pytest must be the first to import its plugin.
        from tests.support.plugins.features import features_of

        tests = [
            {
                "name": item.nodeid,
                "features": features_of(item),
                "markers": [marker.name for marker in item.iter_markers()],
            }
            for item in session.items
        ]
        pathlib.Path(sys.argv[1]).write_text(json.dumps(tests))

sys.exit(pytest.main(["--collect-only", "-qq", *sys.argv[2:]], [Recorder()]))
"""


def collect(directory, *arguments):
    """The tests that pytest selects, whatever this run has selected."""
    file = directory / "collected.json"
    environment = os.environ | {"CI": "", "PYTEST_ADDOPTS": ""}
    command = [sys.executable, "-c", COLLECT, file, *arguments]
    subprocess.run(command, cwd=ROOT, env=environment, check=True)
    return [SimpleNamespace(**test) for test in json.loads(file.read_text())]


@pytest.fixture(scope="module")
def on_nodes(tmp_path_factory):
    return collect(tmp_path_factory.mktemp("features"), *ON_NODES)


def test_each_test_on_nodes_declares_known_features(on_nodes):
    wrong = [
        test.name for test in on_nodes if not test.features or set(test.features) - FEATURES.keys()
    ]
    assert wrong == [], (
        "add `pytest.mark.feature` with names from tests/support/plugins/features.py"
    )


def test_each_feature_has_a_core_scenario(on_nodes):
    covered = {name for test in on_nodes if "core" in test.markers for name in test.features}
    assert FEATURES.keys() - covered == set(), "add `pytest.mark.core` to a short test of each"


def test_a_build_machine_leaves_out_no_core_scenario(on_nodes):
    core = [test for test in on_nodes if "core" in test.markers]
    assert [test.name for test in core if {"slow", "skip", "xfail"} & set(test.markers)] == []


def test_each_benefit_of_the_readme_and_task_of_the_index_has_a_feature():
    readme = (ROOT / "README.md").read_text()
    section = readme.partition("\n## ")[0]
    parts = {"clients", "operations", "emergencies", "monitoring"}
    benefits = re.findall(r"(?m)^- (?:\*\*)?([^*.\n]+)", section)
    tasks = [page.topic for page in pages.by_path().values() if page.part in parts]
    covered = {words for feature in FEATURES.values() for words in feature.in_readme}
    assert {*benefits, *tasks} == covered, "update `in_readme` in tests/support/plugins/features.py"


def test_each_release_has_its_commit_and_each_format_has_a_feature():
    releases = re.findall(r"(?m)^## (\d+\.\d+)", (ROOT / "CHANGELOG.md").read_text())
    assert {*releases} == released.COMMITS.keys()
    page = (ROOT / "docs/reference/upgrading.md").read_text()
    formats = re.findall(r"(?m)^\| (\d+\.\d+) \| release ", page)
    assert formats == [*released.FORMATS]
    covered = {name for name in FEATURES if name.startswith("format-")}
    assert {f"format-{each}" for each in formats} == covered


def test_features_select_their_core_scenarios_and_their_slow_tests(on_nodes, tmp_path):
    files = [f"tests/live/test_{name}.py" for name in ("fence", "released", "story")]
    chosen = collect(tmp_path, "--feature=fence,format-0.3", *files)
    fence = [test for test in on_nodes if test.name.startswith(files[0])]
    assert {"core", "slow"} <= {marker for test in fence for marker in test.markers}
    assert all(test in chosen for test in fence)
    assert [test.features for test in chosen if test not in fence] == [["format-0.3"]]


@pytest.mark.parametrize(
    ("names", "problem"), [("fence,fense", "There is no feature fense."), ("", "No feature is")]
)
def test_a_wrong_name_gets_the_list_of_features(names, problem):
    command = [sys.executable, "-m", "tests.support.plugins.features", names]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    first, *rows = done.stderr.splitlines()
    assert (done.returncode, first.startswith(problem)) == (1, True)
    assert [row.split()[0] for row in rows] == sorted(FEATURES)
