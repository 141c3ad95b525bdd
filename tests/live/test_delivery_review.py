"""The review refuses what a database server is not ready for, and its advice leads on."""

import pytest

from dev.nodes.inspection import shell
from etcd_component.advice.database_servers import (
    certificate_command,
    trusted_cas_command,
    value_command,
)
from tests.live.delivery_story import Story
from tests.live.patroni_pair import leader_and_replica, pair, same_primary, start_with_hosts

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def refusal(story, **edit):
    story.stack.edit(**edit)
    outcome = story.stack.up(check=False)
    print(outcome.text)
    assert "it is too early for this edit" in outcome.text
    story.undo()
    return outcome.text


def test_a_rotation_waits_for_an_overwritten_server(pair, project, connect, tmp_path):
    stack = start_with_hosts(project, pair)
    story, (first, second) = Story(stack, pair, connect, tmp_path), pair.addresses
    ca, certificate = story.read(value_command("cacert")), story.read(value_command("cert"))

    def overwrite(path):
        shell(pair.lab, pair.numbers[1], f"cat /root/$(basename {path}) > {path}")

    pair.run_on_both(f"cp {ca} {certificate} /root/")
    with same_primary(pair):
        story.update(etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
        overwrite(ca)
        assert f"Patroni on {second} lacks the new CA" in refusal(story, etcd_ca_signing=2)
        output = stack.preview().text
        print(output)
        assert f"{second} gets the files of pg-main again" in " ".join(output.split())
        assert f"{first} gets" not in output
        assert f"delivered its files to {second}." in " ".join(stack.action("up", "--yes").split())
        assert story.read(trusted_cas_command()).count("Subject:") == 2
        story.update(etcd_ca_signing=2)

        unlisted = refusal(story, etcd_ca_trusted=[2], **story.changed(hosts=[first]))
        assert "that the `hosts` of pg-main lack" in unlisted
        serial = story.read(certificate_command("serial")).partition("=")[2]
        assert "raise the cert_generation of pg-main" in refusal(story, etcd_revoked=[serial])
        overwrite(certificate)
        assert f"{second} lacks the new certificate" in refusal(story, etcd_ca_trusted=[2])
        stack.pulumi("up", "--yes")
        story.update(etcd_ca_trusted=[2])


def test_a_replica_that_hosts_lacks_keeps_its_login_in_a_pause(pair, project, connect, tmp_path):
    stack = start_with_hosts(project, pair)
    story = Story(stack, pair, connect, tmp_path)
    former, naming = story.login, pair.lab.naming
    primary, replica = (naming.address(naming.number(name)) for name in leader_and_replica(pair))
    with same_primary(pair):
        output = story.up(**story.changed(hosts=[primary], password_generation=2))
        assert f"({replica}) is a live member of scope main" in output
        assert (story.login, story.is_accepted(former)) == (former, True)

        assert "Success" in pair.patronictl("pause", "--wait")
        story.up()
        assert story.is_accepted(former)
        assert "these are locked out" in story.up(etcd_accept_demotion=["main"])
        assert not story.is_accepted(former)

        story.up(etcd_accept_demotion=[], **story.changed(hosts=pair.addresses))
        story.assert_replaced(former)
        pair.wait_for_contact()

        leader, etcdctl = pair.leader, connect(stack)
        pair.run_on_both("systemctl stop patroni")
        pair.eventually(
            "expiry", lambda: not etcdctl("get", "--prefix", "/pg/main/members/").strip()
        )
        stack.edit(etcd_clients={})
        assert "A pause only defers" in stack.up(check=False).text
        story.undo()
        pair.start_patroni()
        pair.assert_replicating(leader)
        assert "Success" in pair.patronictl("resume", "--wait")
