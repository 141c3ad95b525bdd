"""The code on the page about programs of one's own runs."""

import os
import re
import runpy
import sys
from pathlib import Path

import pulumi
import pytest
import yaml

from etcd_component import EtcdCluster
from etcd_component.inventory.arguments.table import CLUSTER
from etcd_component.resources.components.provider_names import to_python_arguments
from etcd_component.testing import EtcdMocks
from tests.docs.pages import ROOT
from tests.live.readme import follow
from tests.support.instructions import documented
from tests.unit.cli.stacks import run

PAGE = (Path(__file__).parents[2] / "docs/programs/own-program.md").read_text()


def follow_the_unit_test(project):
    """Use the Python of this run, which has the package and pytest, as that of the project."""
    (project / "venv").symlink_to(sys.prefix)
    save, _install, test = documented.unit_test_of_a_project("10.10.10")
    follow([save, test], project, {"PYTHONPATH": str(ROOT), "HOME": str(project)})


def test_a_project_from_init_passes_its_test(tmp_path):
    assert run("init", tmp_path, "--files-only", "--node", "10.10.10.10")[0] == 0
    file = tmp_path / "stacks/Pulumi.prod.yaml"
    secret = f"etcd_backup:\n{'':10}passphrase:\n{'':12}secure: v1:c2FsdC9z+WxA:Y2lwaGVy/GV4dA=="
    file.write_text(file.read_text().replace("etcd_backup: true", secret))
    follow_the_unit_test(tmp_path)


def test_the_test_of_a_project_names_a_mistake_in_its_inventory(tmp_path):
    assert run("init", tmp_path, "--files-only", "--node", "10.10.10.10")[0] == 0
    file = tmp_path / "stacks/Pulumi.prod.yaml"
    file.write_text(file.read_text().replace("etcd_defrag: true", "etcd_port: many"))
    with pytest.raises(AssertionError, match=r"(?s)etcd_port.*1 failed"):
        follow_the_unit_test(tmp_path)


def test_the_test_of_a_declared_cluster_passes_in_a_clone(tmp_path):
    for name in "etcd_component", "pyproject.toml", "__main__.py":
        (tmp_path / name).symlink_to(ROOT / name)
    save, test = documented.unit_test_of_a_declared_cluster()
    follow([save, test], tmp_path, {"PATH": f"{sys.prefix}/bin:{os.defpath}"})


def test_the_program_with_its_monitor_passes_its_test(tmp_path, monkeypatch):
    test, program, _, monitor = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
    (tmp_path / "__main__.py").write_text(program + monitor)
    (tmp_path / "test.py").write_text(re.sub(r'(?m)^.*config.*|\["etcd"\]', "", test))
    monkeypatch.chdir(tmp_path)
    runpy.run_path("test.py")["test_project"]()


def test_the_documented_outputs_exist():
    page = (ROOT / "docs/reference/component.md").read_text()
    table = page.partition("## Outputs")[2].partition("##")[0]
    cells = re.findall(r"^\| (`[^|]*)", table, re.MULTILINE)
    names = set(re.findall(r"\w+", "".join(cells)))
    assert {"endpoints"} < names <= {*dir(EtcdCluster), *EtcdCluster.__annotations__}


def test_the_page_on_other_languages_shows_the_typescript_program_that_is_compiled():
    root = Path(__file__).parents[2]
    page = (root / "docs/programs/other-languages.md").read_text()
    shown = re.findall(r"```typescript\n(.*?)```", page, re.DOTALL)
    assert shown == [(root / "examples/typescript/index.ts").read_text()]


def test_the_program_in_the_readme_of_the_package_is_valid():
    readme = (Path(__file__).parents[2] / "plugin/README.md").read_text()
    (program,) = re.findall(r"```yaml\n(.*?)```", readme, re.DOTALL)
    args = to_python_arguments(yaml.safe_load(program)["resources"]["etcd"]["properties"], CLUSTER)
    exports = EtcdMocks().run(lambda: pulumi.export("all", EtcdCluster("etcd", args).endpoints))
    assert len(exports["all"]) == 3
