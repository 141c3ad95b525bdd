"""The workflow tries the official archives that users get."""

import re
import urllib.request
from pathlib import Path

import yaml

from etcd_component.etcd_api import minors
from etcd_component.model import releases

WORKFLOW = Path(__file__).parents[2] / ".github/workflows/ci.yml"


def test_it_downloads_the_default_release_and_that_of_new_projects(monkeypatch, tmp_path, capsys):
    steps = yaml.safe_load(WORKFLOW.read_text())["jobs"]["official-pulumi"]["steps"]
    (script,) = (step["run"] for step in steps if "official archive" in step.get("name", ""))
    program = re.search(r"<<'END'\n(.*)\nEND", script, re.DOTALL)[1]
    urls = []
    monkeypatch.setattr(urllib.request, "urlretrieve", lambda url, _: urls.append(url))
    monkeypatch.setenv("ETCD_SITE", "/dev/null")

    exec(program.replace('"/tmp/', f'"{tmp_path}/'), {})

    wanted = [releases.newest(minor.name) for minor in (minors.DEFAULT, minors.RECOMMENDED)]
    assert capsys.readouterr().out.split() == wanted
    assert [url.split("/")[-2] for url in urls] == [f"v{version}" for version in wanted]
