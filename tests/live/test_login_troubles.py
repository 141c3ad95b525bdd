"""Closed ports, start files that print, unusable homes, and machines that go away."""

import json
from contextlib import ExitStack

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.nodes.login_faults import close_home, no_forwarding, printing_start_file
from dev.nodes.machine_faults import power_off
from dev.nodes.network_faults import DROP, PROHIBIT, REJECT
from tests.live.conftest import inventory

BASHRC = "/home/admin/.bashrc"


@pytest.mark.slow
def test_closed_ports_and_a_printing_login_stop_nothing_but_an_upload(three, lab):
    with ExitStack() as faults:
        for position, how in enumerate((DROP, PROHIBIT, REJECT)):
            faults.enter_context(no_forwarding(lab, FIRST + position, how))
        faults.enter_context(printing_start_file(lab, FIRST, BASHRC, "printf Ahoy"))
        status = three.status("--json")
        assert status.status == 0, status.text
        (cluster,) = json.loads(status.text)["clusters"]
        assert [each["key"] for each in cluster["findings"]].count("via-node") == 3
        preview = three.preview().text
        assert "does not answer" not in preview
        assert "drifted" not in preview
        assert "Ahoy" not in preview

        config = three.config
        config["inventory"]["etcd"]["hosts"][lab.address(0)]["etcd_repair"] = 1
        three.write(config)
        refused = three.up(check=False).text
        assert f"line 1 of {BASHRC}" in refused
        assert "No changes were made" in refused


@pytest.mark.slow
def test_a_home_that_is_closed_to_root_is_named_and_another_login_works(nodes, project):
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 1))
    sudo = "echo 'local ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/local"
    shell(nodes, FIRST, f"useradd -m -k /home/admin local && {sudo}")
    close_home(nodes, FIRST, "admin")
    for refused in stack.preflight(), stack.up(check=False):
        assert refused.status != 0
        assert "/home/admin, the home of admin, is closed to root" in refused.text

    stack.write(stack.config | {"sshUser": "local"})
    # sshd runs this file before commands, but not before SFTP.
    with printing_start_file(nodes, FIRST, "/home/local/.ssh/rc", "printf Ahoy"):
        stack.up()

    close_home(nodes, FIRST, "local")
    status = stack.status()
    assert status.status == 0, status.text
    stack.destroy()


@pytest.mark.slow
def test_a_power_cut_during_an_update_and_a_destroy_is_named(nodes, project):
    stack = project.running(inventory(nodes, 1))

    def cut_during(step, run):
        """The step hangs in its login shell until the power is gone."""
        hang = f'case $BASH_EXECUTION_STRING in *" {step} "*) echo >/run/hangs; sleep 300;; esac'
        shell(nodes, FIRST, "mkfifo /run/hangs")
        with printing_start_file(nodes, FIRST, command=hang), run() as running:
            shell(nodes, FIRST, "timeout 120 cat /run/hangs")
            power_off(nodes, FIRST)
            texts = running.wait().text, stack.status().text
            nodes.start(FIRST)
        print(*texts)
        return texts

    stack.edit(etcd_snapshot_count=20000)
    failed, status = cut_during("rollout", lambda: stack.started("up", "--yes", "--skip-preview"))
    assert f"etcd-1-rollout: the machine {nodes.address(0)} went away during this step" in failed
    assert "machine" in status.rpartition("Fix:")[2]
    stack.up()

    flags = "--yes", "--skip-preview"
    failed, _ = cut_during("uninstall", lambda: stack.started_action("destroy", *flags))
    assert "went away during the destroy" in failed
    assert "error hook" not in failed
    stack.destroy()
