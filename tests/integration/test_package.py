"""The package as somebody installs it, in an environment without this checkout.

`make dist` names a file in ETCD_PACKAGE, which gets its dependencies from PyPI. Otherwise the tests
build a wheel, which uses those of the lock file.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import sysconfig
import venv
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from etcd_component.cli import installation
from etcd_component.manual import pages
from etcd_component.remote_agent import agent_file

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "examples" / "own-program"

RUN_EXAMPLE = """\
import asyncio, json, runpy, sys
import pulumi
from pulumi.runtime import mocks

class Provider(mocks.Mocks):
    def new_resource(self, args):
        resources.append([args.typ, args.name])
        outputs = dict(args.inputs)
        if args.typ == "pulumi:index:Stash":
            outputs["output"] = args.inputs["input"]
        return str(len(resources)), outputs

    def call(self, args):
        raise AssertionError(args.token)

resources, exports = [], {}
pulumi.export = lambda name, value: value.apply(lambda known: exports.update({name: known}))
asyncio.set_event_loop(asyncio.new_event_loop())
mocks.set_mocks(Provider(), project="own-program", stack="dev", preview=True)

@pulumi.runtime.test
def run():
    runpy.run_path("__main__.py", run_name="__main__")

run()
import etcd_component
from etcd_component.remote_agent import agent_file
print(json.dumps({
    "package": etcd_component.__file__,
    "path": sys.path,
    "agent": agent_file.sha256(),
    "resources": resources,
    "exports": exports,
}))
"""


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A fresh environment with the package."""
    folder = tmp_path_factory.mktemp("package")
    uv_dir = subprocess.check_output([ROOT / "scripts" / "python", "--uv-dir"], text=True)
    path = os.pathsep.join(filter(None, [uv_dir.strip(), os.environ["PATH"]]))
    uv = ["env", f"PATH={path}", "UV_SYSTEM_CERTS=true", "uv", "--quiet"]
    made = folder / "venv"
    venv.create(made, with_pip=False)
    install = [*uv, "pip", "install", "--python", made / "bin" / "python"]
    if package := os.environ.get("ETCD_PACKAGE"):
        subprocess.run([*install, package], cwd=folder, check=True)
        return made
    # This builds the sdist, and the wheel from it.
    build = ["build", "--offline", "--no-build-isolation", "--python", sys.executable]
    subprocess.run([*uv, *build, "--out-dir", folder, ROOT], check=True)
    (wheel,) = folder.glob("etcd_component-*.whl")
    (packages,) = made.glob("lib/python*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib") + "\n")
    subprocess.run([*install, "--offline", "--no-deps", wheel], check=True)
    return made


@pytest.fixture(scope="module")
def outside(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory that is not in the checkout, with a copy of the example."""
    folder = tmp_path_factory.mktemp("own-program")
    for file in EXAMPLE.iterdir():
        if file.is_file():
            (folder / file.name).write_bytes(file.read_bytes())
    return folder


@pytest.fixture
def result(environment: Path, outside: Path, make_key: Callable[..., Path]) -> dict[str, Any]:
    """What the example registers and exports."""
    key = make_key("id_ed25519")
    home = key.parent
    (home / ".ssh").mkdir()
    host_key = " ".join(key.with_suffix(".pub").read_text().split()[:2])
    addresses = [f"10.10.10.{last}" for last in (10, 11, 12)]
    (home / ".ssh" / "known_hosts").write_text(
        "".join(f"{address} {host_key}\n" for address in addresses)
    )
    key.rename(home / ".ssh" / key.name)
    done = subprocess.run(
        [environment / "bin" / "python", "-I", "-c", RUN_EXAMPLE],
        cwd=outside,
        env={"HOME": str(home), "PATH": "/usr/bin:/bin"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    found: dict[str, Any] = json.loads(done.stdout.splitlines()[-1])
    return found


def test_the_example_runs_a_cluster_from_the_installed_package(
    result: dict[str, Any], environment: Path
) -> None:
    assert Path(result["package"]).is_relative_to(environment)
    assert str(ROOT) not in result["path"]
    assert result["exports"] == {
        "endpoints": ["10.10.10.10:2379", "10.10.10.11:2379", "10.10.10.12:2379"]
    }
    for seq in (1, 2, 3):
        assert ["command:remote:Command", f"etcd-{seq}-member"] in result["resources"]
    # The installed package has the same agent as the checkout, so a node needs no other one.
    assert result["agent"] == agent_file.sha256()


def test_the_package_has_its_data_types_and_command(environment: Path) -> None:
    (package,) = environment.glob("lib/python*/site-packages/etcd_component")
    for file in (ROOT / "etcd_component").rglob("*"):
        if file.suffix in {".json", ".yml", ".typed"}:
            path = file.relative_to(ROOT / "etcd_component")
            assert (package / path).read_bytes() == file.read_bytes()
    assert (package / "py.typed").is_file()
    command = environment / "bin" / "etcd-cluster"
    help_text = subprocess.check_output([command, "--help"], text=True)
    assert help_text.startswith("usage: etcd-cluster ")


def test_every_module_is_installed_with_what_it_imports(environment: Path) -> None:
    files = (file.relative_to(ROOT) for file in ROOT.glob("etcd_component/**/[!_]*.py"))
    imports = "\n".join(f"import {'.'.join(file.with_suffix('').parts)}" for file in sorted(files))
    subprocess.run([environment / "bin/python", "-I"], input=imports, text=True, check=True)


def test_the_command_knows_its_version_and_source(environment: Path, tmp_path: Path) -> None:
    def run(*words: str) -> str:
        command = [environment / "bin/etcd-cluster", *words]
        return subprocess.check_output(command, cwd=tmp_path, env={"HOME": tmp_path}, text=True)

    version = installation.version()
    assert run("--version") == f"etcd-cluster {version}\n"
    run("init", "project", "--files-only")
    assert f"/etcd_component-{version}" in (tmp_path / "project/requirements.txt").read_text()


def test_the_package_has_the_manual_and_the_schemas(environment: Path, tmp_path: Path) -> None:
    (files,) = environment.glob("lib/python*/site-packages/etcd_component/manual/files")
    for file in (*ROOT.glob("docs/**/*.*"), *(ROOT / path for path in pages.GENERAL)):
        assert (files / file.relative_to(ROOT)).read_bytes() == file.read_bytes()

    def shown(*words: str) -> str:
        command = [environment / "bin/etcd-cluster", "help", *words]
        return subprocess.check_output(command, cwd=tmp_path, env={}, text=True)

    assert str(files) in shown()
    assert "etcd_restore" in shown("docs/emergencies/restore.md")
    assert shown("stack.json") == (ROOT / "docs/schema/stack.json").read_text()
