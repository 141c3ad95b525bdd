"""`make up` builds only the releases of etcd that its stack needs."""

from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml

from dev.lab.__main__ import _act, _arguments
from dev.lab.releases import ASCENDING, DEFAULT, PREVIOUS, VERSIONS
from etcd_component.model import releases

STACKS = Path(__file__).parents[3] / "stacks"
OLD = ASCENDING[0]


def built(*options):
    lab = Mock(nodes=tuple)
    _act(lab, _arguments().parse_args(["up", "3", *options]))
    return lab.up.call_args.kwargs["versions"]


def group(name, **variables):
    return {name: {"hosts": {"10.10.10.10": {"etcd_seq": 1}}, "vars": variables}}


@pytest.mark.parametrize("stack", ["one", "three", "five"])
def test_a_stack_of_the_lab_names_the_release_of_init_and_builds_no_other(stack):
    file = STACKS / f"Pulumi.{stack}.yaml"
    variables = yaml.safe_load(file.read_text())["config"]["etcd:inventory"]["etcd"]["vars"]
    assert variables["etcd_version"] == releases.default()
    assert built(f"--stack-file={file}") == (releases.default(),)


@pytest.mark.parametrize(
    ("inventory", "wanted"),
    [
        (group("etcd", etcd_version=OLD), {OLD}),
        (group("etcd", etcd_version=f"v{OLD}"), {OLD}),
        (group("etcd"), {DEFAULT}),
        (group("etcd", etcd_version=OLD) | group("b", etcd_cluster="b"), {OLD, DEFAULT}),
        (group("a", etcd_version=OLD) | group("b", etcd_version=PREVIOUS), {OLD, PREVIOUS}),
        (group("etcd", etcd_version=f"{OLD}0", etcd_install="package"), {DEFAULT}),
        ({}, {DEFAULT}),
    ],
)
def test_a_stack_gets_the_releases_of_its_clusters(yaml_file, inventory, wanted):
    assert {*built(f"--stack-file={yaml_file(yaml.safe_dump(inventory))}")} == wanted


def test_a_release_in_a_comment_is_not_built(yaml_file):
    assert built(f"--stack-file={yaml_file(f'# etcd_version: {OLD}')}") == (DEFAULT,)


def test_a_lab_without_a_stack_has_the_releases_that_are_named_or_else_all():
    assert built("--etcd", OLD, "--etcd", DEFAULT) == (OLD, DEFAULT)
    assert built() == VERSIONS
