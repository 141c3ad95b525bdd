"""A state or a machine in an unknown format is refused, and stays as it is."""

import json

from dev.lab.monitor import NUMBER as MONITOR
from tests.live.conftest import inventory
from tests.live.nodes import FIRST, process, shell
from tests.live.release import record, with_release

WITHOUT_REVIEW = """
import os, pulumi
from etcd_component import EtcdCluster, load
inventory = pulumi.Config().require_object("inventory")
EtcdCluster("etcd", load({"inventory": inventory}.get, os.environ).clusters[0])
"""
FILES = "find /etc/etcd* /usr/local/sbin /etc/systemd/system -type f | sort | xargs sha256sum"


def test_cluster_of_release_0_1_is_refused_by_every_way_in(nodes_with_monitor, project):
    lab = nodes_with_monitor

    def everything():
        resources = json.loads(stack.state_file.read_text())["checkpoint"]["latest"]["resources"]
        files = [shell(lab, number, FILES) for number in (FIRST, MONITOR)]
        # The engine notes its built-in provider when a program reads the state through it.
        urns = [each["urn"] for each in resources if each["type"] != "pulumi:providers:pulumi"]
        return files, process(lab, FIRST), sorted(urns)

    stack = project.stack(inventory(lab, 1))
    old = with_release(stack, "0.1")
    old.pulumi("up", "--yes", "--skip-preview")
    record(old, "0.1", MONITOR)
    before = everything()

    outcomes = [stack.preview(check=False), stack.status(), stack.preflight()]
    up = ("up", "--yes", "--skip-preview", "--continue-on-error")
    outcomes.append(stack.pulumi(*up, check=False))
    program = project.program / "__main__.py"
    text = program.read_text()
    try:
        program.write_text(WITHOUT_REVIEW)
        outcomes.append(stack.pulumi(*up, check=False))
    finally:
        program.write_text(text)
    for outcome in outcomes:
        assert outcome.status != 0
        assert "state: it has format 0.1" in outcome.text, outcome.text
        assert "Traceback" not in outcome.text, outcome.text

    # Without that state, the machines refuse.
    fresh = project.stack(inventory(lab, 1))
    assert "/etc/etcd/etcd has format 0.1" in fresh.preflight().text
    assert "/etc/etcd/etcd has format 0.1" in fresh.up(check=False).text
    fresh.destroy()
    fresh.write({"inventory": {"etcd": {"hosts": {lab.address(1): {"etcd_seq": 1}}}}})
    assert "/etc/etcd-monitor has format 0.1" in fresh.up(check=False).text

    assert everything() == before
    assert old.pulumi("up", "--yes", "--skip-preview").changed == {}
