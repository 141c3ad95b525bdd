"""The package on a workstation with the newest Python, with the locked dependencies."""

import os
import subprocess

import pytest

from tests.scripts.host import ROOT
from tests.support.instructions import documented
from tests.support.packages.conda import NEWEST_PYTHON, conda

pytestmark = pytest.mark.slow

IMPORT_ALL = """
import importlib, pkgutil, warnings, etcd_component
warnings.filterwarnings("error", module="etcd_component")
for module in pkgutil.walk_packages(etcd_component.__path__, "etcd_component."):
    if not module.name.endswith("__main__"):
        importlib.import_module(module.name)
        print(module.name)
"""
WITH_SET_MOCKS = """
mocks = EtcdMocks()
pulumi.runtime.set_mocks(mocks)
pulumi.runtime.test(program)()
assert mocks.inputs("etcd-3-member")
"""


def output(*argv, **options):
    environment = os.environ | {"UV_SYSTEM_CERTS": "true"}
    return subprocess.check_output(argv, cwd=ROOT, env=environment, text=True, **options)


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    prefix, venv = conda(f"python={NEWEST_PYTHON}"), tmp_path_factory.mktemp("venv")
    output("uv", "venv", "--quiet", "--python", prefix / "bin/python", venv)
    locked = output("uv", "export", "--quiet", "--frozen", "--no-emit-project")
    output("uv", "pip", "sync", "--quiet", "--python", venv, "-", input=locked)
    assert NEWEST_PYTHON in output(venv / "bin/python", "--version")
    return venv / "bin/python"


@pytest.mark.parametrize(
    "call",
    [
        pytest.param("test_endpoints()", id="as written"),
        pytest.param(WITH_SET_MOCKS, id="with set_mocks"),
        pytest.param(
            "import asyncio; test_endpoints(); asyncio.run(asyncio.sleep(0)); test_endpoints()",
            id="after another test has removed the event loop",
        ),
    ],
)
def test_the_documented_unit_test_passes(python, call, tmp_path):
    save, _ = documented.unit_test_of_a_declared_cluster()
    subprocess.check_call(["bash", "-c", save.command], cwd=tmp_path)
    source = (tmp_path / "test_program.py").read_text()
    assert output(python, "-c", f"{source}\n{call}", stderr=subprocess.STDOUT) == ""


def test_every_module_loads_without_a_warning(python):
    assert "etcd_component.cli.main" in output(python, "-c", IMPORT_ALL).split()


def test_the_command_line_starts(python):
    assert "--json" in output(python, "-m", "etcd_component", "status", "--help")
