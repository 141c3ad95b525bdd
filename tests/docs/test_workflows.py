"""The workflow runs all slow tests, and tries the official archives that users get."""

import re
import urllib.request
from pathlib import Path

import yaml

from etcd_component.model import releases

ROOT = Path(__file__).parents[2]
WORKFLOW = ROOT / ".github/workflows/ci.yml"


def test_it_runs_each_of_the_documented_shards():
    commands = yaml.safe_load(WORKFLOW.read_text())["jobs"]["test"]["strategy"]["matrix"]["command"]
    page = (Path(__file__).parents[1] / "README.md").read_text()
    count = int(re.search(r"dev/test release --shard 1/(\d+)", page)[1])
    assert [command for command in commands if "release" in command] == [
        f"dev/test release --shard {number}/{count}" for number in range(1, count + 1)
    ]


def test_it_downloads_the_default_release(monkeypatch, tmp_path):
    steps = yaml.safe_load(WORKFLOW.read_text())["jobs"]["official-pulumi"]["steps"]
    (script,) = (step["run"] for step in steps if "official archive" in step.get("name", ""))
    program = re.search(r"<<'END'\n(.*)\nEND", script, re.DOTALL)[1]
    urls = []
    monkeypatch.setattr(urllib.request, "urlretrieve", lambda url, _: urls.append(url))
    monkeypatch.setenv("ETCD_SITE", "/dev/null")

    exec(program.replace('"/tmp/', f'"{tmp_path}/'), {})

    assert [url.split("/")[-2] for url in urls] == [f"v{releases.default()}"]


def test_it_can_be_started_by_hand_as_the_steps_of_a_release_demand():
    # YAML 1.1 reads the key `on` as a boolean.
    assert "workflow_dispatch" in yaml.safe_load(WORKFLOW.read_text())[True]
    assert "`official-pulumi`" in (ROOT / "docs/contributing/recipes.md").read_text()


def test_nothing_names_a_release_of_debian_that_is_leaving_the_mirrors():
    patterns = ("dev/**/*.py", "dev/get-*", "dev/container/*", "tests/**/*.py", ".github/**/*.yml")
    files = {file for pattern in patterns for file in ROOT.glob(pattern) if file.is_file()}
    retired = re.compile(r"\b(buster|bullseye|oldoldstable)\b")
    assert [file for file in files - {Path(__file__)} if retired.search(file.read_text())] == []
