"""Edits that are refused, from the inventory to the message, on the state of a real cluster."""

import json
from pathlib import Path

import pulumi
import pytest

from etcd_component import InvalidInventory
from etcd_component.inventory import Configuration
from etcd_component.resources.engine import run
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.state import last_update
from tests.unit.helpers.program.recording import run_after

RECORDED = Path(__file__).parents[2] / "released" / "0.2"
SECOND, THIRD, NEW = "10.10.10.11", "10.10.10.12", "10.10.10.13"


@pytest.fixture
def preview(read, monkeypatch):
    """Review the recorded inventory with these hosts and variables. None deletes a host."""
    previous = last_update.parse(json.loads((RECORDED / "state.json").read_text()))
    monkeypatch.setattr(run, "current", lambda: run_after(previous))
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    for level in ("info", "warn"):
        monkeypatch.setattr(pulumi, level, print)

    def review(hosts, **variables):
        group = json.loads((RECORDED / "inventory.json").read_text())["etcd"]
        edited = {address: host for address, host in (group["hosts"] | hosts).items() if host}
        clusters, warnings = read({"etcd": {"hosts": edited, "vars": group["vars"] | variables}})
        UpdateReview(Configuration(clusters=clusters, warnings=warnings, drift=False)).perform()

    return review


@pytest.mark.parametrize(
    "hosts", [{}, {NEW: {"etcd_seq": 4}}, {THIRD: {"etcd_seq": 3, "etcd_lost": True}}]
)
def test_safe_edit_is_accepted(preview, hosts):
    preview(hosts)


@pytest.mark.parametrize(
    ("hosts", "message"),
    [
        ({THIRD: None}, "etcd-3 is missing from the inventory, but protected"),
        ({THIRD: None, NEW: {"etcd_seq": 3, "etcd_data": "/srv/etcd"}}, "cannot move it"),
        ({THIRD: {"etcd_seq": 5}}, "is etcd-3, a member of cluster etcd, and not etcd-5"),
        ({THIRD: {"etcd_seq": 3, "etcd_learner": True}}, "cannot demote a voter"),
        ({THIRD: {"etcd_seq": 3, "etcd_data": "/data/other"}}, "etcd_data cannot move it"),
        (
            {SECOND: {"etcd_seq": 2, "etcd_lost": True}, THIRD: {"etcd_seq": 3, "etcd_lost": True}},
            "1 of 3 voters would remain",
        ),
    ],
)
def test_unsafe_edit_of_hosts_is_refused(preview, hosts, message):
    with pytest.raises(InvalidInventory, match=message):
        preview(hosts)


def test_new_name_is_refused(preview):
    with pytest.raises(InvalidInventory, match="a cluster cannot be renamed"):
        preview({}, etcd_cluster="other")


def test_join_during_an_upgrade_is_refused(preview):
    with pytest.raises(InvalidInventory, match=r"etcd-4 cannot join while the same update begins"):
        preview(
            {NEW: {"etcd_seq": 4}}, etcd_version="3.7.1", etcd_archive_sha256={"amd64": "a" * 64}
        )
