"""The adoption of a lost stack's cluster ends, prunes and decrypts none of its backups."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from etcd_component.shared.adoption.adoption_services import mismatches
from etcd_component.shared.adoption.found import Found, Installed, Wanted, WantedServices
from tests.unit.helpers.codes import Code

KEEP = {"last": 3, "hourly": 24, "daily": 7, "weekly": 8}
BACKUP = {"keep": KEEP, "recipients": ["age1x"], "targets": {"local": {}, "s3": {}}}
INSTALLED = Installed("etcd", "etcd-1", "a", backup=json.dumps(BACKUP), exporter_port=9379)
SAME = WantedServices(9379, ("local", "s3"), KEEP, encrypts=True)


def findings(installed, services):
    wanted = Wanted(1, "", "", "", services=services)
    return [*mismatches(Found(1, installed=installed), wanted)]


@pytest.mark.parametrize(
    ("edit", "code", "fix"),
    [
        (
            {"exporter_port": 0},
            Code("adopt-exporter-closed", port=9379),
            "set etcd_exporter_port: 9379",
        ),
        ({"targets": ()}, Code("adopt-backups-lost"), "set etcd_backup as"),
        (
            {"targets": ("local",)},
            Code("adopt-backup-target-lost", missing="s3"),
            "add that to the targets",
        ),
        ({"encrypts": False}, Code("adopt-backup-encryption-lost"), "set passphrase or recipients"),
        (
            {"keep": KEEP | {"daily": 6, "last": 1}},
            Code("adopt-backup-retention-lowered"),
            "set keep_last: 3, keep_daily: 7 in",
        ),
    ],
)
def test_less_than_the_member_has_is_refused_with_the_edit(edit, code, fix):
    (found,) = findings(INSTALLED, replace(SAME, **edit))
    assert found == code
    assert found.fix.startswith(fix)


def test_a_target_that_was_never_pruned_stays_so():
    backup = BACKUP | {"targets": {"local": {}, "s3": {"prune": False}}}
    installed = replace(INSTALLED, backup=json.dumps(backup))
    (found,) = findings(installed, SAME)
    assert found == Code("adopt-backup-target-pruned", name="s3")
    assert found.fix.startswith("set prune: false")
    assert findings(installed, replace(SAME, unpruned=("s3",))) == []


def test_the_same_or_more_is_accepted():
    assert findings(INSTALLED, SAME) == []
    assert findings(INSTALLED, replace(SAME, keep=KEEP | {"daily": 8})) == []
    assert findings(Installed("etcd", "etcd-1", "a"), SAME) == []
    assert findings(None, WantedServices()) == []
