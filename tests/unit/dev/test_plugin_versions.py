"""The package, the installer and the documentation have the versions of uv.lock."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path

import pytest

from etcd_component.model import tested_versions

ROOT = Path(__file__).parents[3]
LOCKED = {
    package["name"]: package["version"]
    for package in tomllib.loads((ROOT / "uv.lock").read_text())["package"]
}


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
