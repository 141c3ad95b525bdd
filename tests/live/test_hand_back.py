"""A cluster of Pigsty is adopted, gets backups and a new root password, and is handed back."""

from __future__ import annotations

from functools import partial

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes import foreign
from tests.live import checks
from tests.live.conftest import inventory
from tests.live.runs import assert_destroy_is_refused, assert_refused, words

pytestmark = pytest.mark.slow

NEW_PASSWORD = "chosen in pigsty.yml"


def test_pigsty_gets_back_a_cluster_that_it_can_use(nodes: Lab, project: Project) -> None:
    former = foreign.pigsty(nodes)
    former.add_user("pg-meta", "of the first database", "/pg/pg-meta/")
    timers = {"etcd_backup": True, "etcd_defrag": True}
    stack = project.stack(inventory(nodes, 3, etcd_adopt=former.cluster_id, **timers))
    stack.set_secret("etcd_ca_cert", former.ca_cert)
    stack.set_secret("etcd_ca_key", former.ca_key)
    assert "an older one that has outlived an upgrade of etcd" in stack.preview().text
    for text in (stack.up().text, stack.status().text):
        assert "keep those of Pigsty's PostgreSQL clusters" in " ".join(text.split())
        assert "etcd_unmanaged_access" not in text

    assert_destroy_is_refused(stack)

    stack.set_secret("etcd_root_password", NEW_PASSWORD)
    stack.edit(etcd_root_password_generation=2)
    assert "Clients of cluster etcd: root's password changes" in stack.up().text
    former.password = NEW_PASSWORD
    for seq in former.seqs:
        assert former.shell(seq, "cat /etc/etcd/etcd.pass") == NEW_PASSWORD
        assert former.shell(seq, "stat -c '%U:%G %a' /etc/etcd/etcd.pass") == "root:etcd 640"
    assert {"etcd-backup", "etcd-defrag"} < {*former.call("auth/user/list")["users"]}

    for seq in former.seqs:
        with checks.proves("handed-back", partial(former.shell, seq)):
            former.shell(seq, f"etcd-node hand-back --cluster etcd --name etcd-{seq} --yes")
        status = " ".join(stack.status().text.split())
        assert "the hand-back has not finished" in status
        assert "etcd_repair" not in status, status
    assert former.call("auth/user/list")["users"] == ["pg-meta", "root"]

    member_ids = former.member_ids()
    # The safeguard can also be turned off after the members were handed back.
    assert_refused(stack.attempt("destroy", "--yes"), "the cluster etcd is protected")
    stack.edit(etcd_safeguard=False)
    stack.action("up", "--yes")
    destroy = stack.attempt("destroy", "--yes")
    assert destroy.status == 0, destroy.text
    assert "were handed back, and are removed from the state only" in destroy.text
    assert "is deleted" not in destroy.text
    assert "was removed from this machine" not in destroy.text
    assert former.member_ids() == member_ids


def test_status_leads_out_of_a_protected_hand_back_during_a_restart(nodes, project):
    former = foreign.pigsty(nodes)
    stack = project.stack(inventory(nodes, 3, etcd_adopt=former.cluster_id))
    stack.set_secret("etcd_ca_cert", former.ca_cert)
    stack.set_secret("etcd_ca_key", former.ca_key)
    stack.up()
    stack.edit(etcd_safeguard=True)
    stack.up()
    member_ids = former.member_ids()
    stack.edit(etcd_quota="9GiB")
    stack.kill_up_when(" etcd-1-rollout updated ")
    former.shell(1, "etcd-node hand-back --cluster etcd --name etcd-1 --yes")

    stack.edit(etcd_safeguard=False)
    # The first update ends the members' protection, and the second that of the cluster.
    for _ in range(2):
        assert "no longer asks for it, even if it fails at etcd-1" in words(stack.status())
        assert_refused(stack.attempt("up", "--yes"), "the step for etcd-1 failed")
    assert "etcd_safeguard" not in stack.status().text

    for seq in (2, 3):
        former.shell(seq, f"etcd-node hand-back --cluster etcd --name etcd-{seq} --yes")
    stack.action("destroy", "--yes")
    assert former.member_ids() == member_ids
