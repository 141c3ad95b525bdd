"""The package, the installer and the documentation have the versions of uv.lock."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from etcd_component.toolchain import tested_versions

ROOT = Path(__file__).parents[3]
PACKAGES = tomllib.loads((ROOT / "uv.lock").read_text())["package"]
LOCKED = {package["name"]: package["version"] for package in PACKAGES}


def test_the_tested_versions_are_those_of_the_tests() -> None:
    assert tested_versions.PACKAGES.items() <= LOCKED.items()
    assert f"engine_version=v{tested_versions.ENGINE}\n" in (ROOT / "dev/engine/get").read_text()


def test_every_project_requires_the_oldest_supported_engine() -> None:
    oldest = tested_versions.OLDEST_ENGINE
    assert f"oldest_official=v{oldest} " in (ROOT / "dev/engine/get").read_text()
    for file in (ROOT / "Pulumi.yaml", *ROOT.glob("examples/*/Pulumi.yaml")):
        assert f'requiredPulumiVersion: ">={oldest}"' in file.read_text(), file


@pytest.mark.parametrize("name", ["command", "tls"])
@pytest.mark.parametrize(
    ("file", "pattern"),
    [
        ("dev/plugins/install", r"install_plugin {} (\S+)"),
        ("docs/plan/closed-networks.md", r"install resource {} v(\S+)"),
        ("docs/plan/closed-networks.md", r"pulumi-resource-{}-v([0-9.]+)-linux"),
    ],
)
def test_a_plugin_has_the_version_of_its_sdk(name: str, file: str, pattern: str) -> None:
    versions = re.findall(pattern.format(name), (ROOT / file).read_text())
    assert versions == [LOCKED[f"pulumi-{name}"]]


def test_the_lock_has_only_providers_that_the_program_imports() -> None:
    """Some engines download the plugin of each provider in uv.lock, whatever its group."""
    providers = {
        package["name"]
        for package in PACKAGES
        if package["name"].startswith("pulumi-")
        or "pulumi" in [needed["name"] for needed in package.get("dependencies", ())]
    }
    source = "".join(file.read_text() for file in (ROOT / "etcd_component").rglob("*.py"))
    imported = re.findall(r"(?m)^ *(?:import|from) (pulumi_\w+)", source)
    assert providers - {"etcd-component"} == {name.replace("_", "-") for name in imported}


@pytest.mark.parametrize("cloud", ["aws", "hetzner"])
def test_an_example_requires_the_provider_that_its_tests_pin(cloud: str) -> None:
    lines = (ROOT / "examples" / cloud / "requirements.txt").read_text().splitlines()
    (required,) = (Requirement(line) for line in lines if not line.startswith("#"))
    pins = (ROOT / "tests/clouds/requirements.txt").read_text()
    (pinned,) = re.findall(rf"(?m)^{required.name}==(\S+)", pins)
    assert pinned in required.specifier
