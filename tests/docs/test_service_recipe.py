"""The recipe "Add a service of a node" works as it is written."""

import re
import shutil
import subprocess
import sys
from textwrap import dedent

from tests.docs.pages import ROOT

PAGE = (ROOT / "docs/contributing/recipes.md").read_text()
RECIPE = PAGE.partition("\n## Add a service of a node\n")[2].partition("\n## ")[0]
TABLE = "etcd_component/shared/machine/node_services.py"
PYTEST = """
import os, sys, etcd_component, pytest
assert etcd_component.__file__.startswith(os.getcwd())
os.chdir(sys.argv[1])
sys.exit(pytest.main(["-v", "-p", "no:cacheprovider", *sys.argv[2:]]))
"""
"""It imports the copy first, because pytest puts the checkout on the path."""


def apply_recipe(directory):
    """Each block begins with the path of its file."""
    for path, code in re.findall(r"```python\n +# (\S+)\n(.*?) *```", RECIPE, re.DOTALL):
        file, text = directory / path, dedent(code)
        if path == TABLE:
            above, table = file.read_text().split("\nSERVICES")
            listed = table.replace(",\n)", f",\n    {text.split()[0]},\n)", 1)
            text = f"{above}{text}\nSERVICES{listed}"
        file.write_text(text)


def test_the_new_service_is_registered_frozen_installed_removed_and_compared(tmp_path):
    shutil.copytree(ROOT / "etcd_component", tmp_path / "etcd_component")
    apply_recipe(tmp_path)
    (arguments,) = re.findall(r"`\.venv/bin/python -m pytest ([^`]+)`", RECIPE)
    argv = [sys.executable, "-c", PYTEST, ROOT, *arguments.split(), "--basetemp", tmp_path / "tmp"]
    done = subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert {*re.findall(r"::test_(\w+)\[status-log\] PASSED", done.stdout)} >= {
        "a_row_has_all_parts",
        "its_step_is_registered_and_goes_with_the_node",
        "its_step_is_frozen_on_a_lost_machine",
        "the_agent_installs_and_removes_it",
        "the_uninstall_removes_it",
        "the_status_reports_it_if_the_state_lacks_its_step",
    }
