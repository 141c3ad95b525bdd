"""Runs of Pulumi that may be refused, and checks of their output."""

from __future__ import annotations

import re

import pytest

from dev.driver.run import Outcome
from dev.driver.stack import Stack

UNREVIEWED_PROGRAM = """
import json, os, pulumi
from etcd_component import EtcdCluster, load
from etcd_component.resources.components.cluster import by_cluster
from etcd_component.plan.checks import CHECKS, CheckStage

for stage in (CheckStage.REPLACEMENT, CheckStage.PRECONDITION, CheckStage.EDIT):
    CHECKS[stage] = []
(model,) = load({"inventory": pulumi.Config().get_object("inventory")}.get, os.environ).clusters
options = json.loads(os.environ.get("OPTIONS", "{}"))
if options.get("parent"):
    options["parent"] = pulumi.ComponentResource("my:index:Site", "site")
cluster = EtcdCluster(model.name, model, pulumi.ResourceOptions(**options))
for name, value in by_cluster({model.name: cluster.outputs}).items():
    pulumi.export(name, value)
"""


@pytest.fixture
def without_review(project):
    main = project.program / "__main__.py"
    text = main.read_text()
    main.write_text(UNREVIEWED_PROGRAM)
    yield
    main.write_text(text)


def destroy(stack, *argv):
    return stack.pulumi("destroy", "--yes", "--skip-preview", *argv, check=False)


def assert_refused(outcome, reason):
    assert outcome.status != 0, outcome.text
    assert reason in outcome.text, outcome.text
    assert "Traceback" not in outcome.text, outcome.text


def assert_destroy_is_refused(stack):
    """The engine refuses a destroy without a preview, and deletes only notices that do nothing."""
    before = stack.state()
    refused = destroy(stack)
    assert_refused(refused, "because it is protected")
    assert_only_notices_differ(stack, before)


def assert_only_notices_differ(stack, before, *others):
    changed = stack.state().changes_since(before).keys() - {*others}
    assert [name for name in changed if not re.search(r": (a destroy |/data/etcd)", name)] == []


def destroy_once_allowed(stack):
    """Destroy a cluster in use, which is refused until an update has turned the safeguard off."""
    assert_destroy_is_refused(stack)
    stack.edit(etcd_safeguard=False)
    stack.up()
    stack.destroy()


def up(stack: Stack, *argv: str) -> Outcome:
    return stack.pulumi("up", "--yes", "--skip-preview", *argv, check=False)


def words(outcome):
    return " ".join(outcome.text.split())


def rejection(stack: Stack, **variables: object) -> str:
    """The output of a preview that rejects this edit. The edit is undone."""
    before = stack.config
    stack.edit(**variables)
    outcome = stack.preview(check=False)
    stack.write(before)
    assert outcome.status != 0, outcome.text
    return outcome.text
