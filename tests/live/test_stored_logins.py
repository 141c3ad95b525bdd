"""A restart of the members costs no primary whose Patroni has loaded a wrong login."""

import base64
import json

import pytest

from dev.clients.gateway import fill
from dev.clients.patroni_layouts import DEBIAN
from dev.lab.releases import DEFAULT, LEARNER_PREFIXES
from dev.nodes.inspection import process, processes, shell
from etcd_component.advice.database_servers import certificate_command, value_command
from etcd_component.etcd_api.errors import ApiError
from etcd_component.render import crl
from tests.live.delivery_story import Story
from tests.live.patroni_pair import (
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    start_as_installed,
)
from tests.live.runs import assert_refused, up, words

__all__ = ["pair"]

pytestmark = pytest.mark.slow

REFUSED = "this update makes Patroni in main log in again"
OTHER_ETCD = (
    """mkdir /run/other && echo '{"etcdserver": "3.5.0"}' >/run/other/version"""
    " && systemd-run -q python3 -m http.server -b 127.0.0.1 -d /run/other 2379"
)


@pytest.fixture
def story(pair, project, connect, tmp_path):
    stack = start_as_installed(project, pair, (DEBIAN, DEBIAN), tmp_path)
    made = Story(stack, pair, connect, tmp_path)
    made.up(**made.changed(**client_with_hosts(pair, DEBIAN)))
    return made


def said(outcome):
    print(outcome.text.rpartition("Diagnostics:")[2].partition("Outputs:")[0])
    return outcome


def restart_first_member_only(stack):
    stack.edit(etcd_snapshot_count=30000)
    first = ("--target", "**etcd-1-config", "--target", "**etcd-1-rollout")
    assert said(up(stack, *first)).status == 0


def point_at_another_etcd(story, name):
    """Have a Patroni load an outdated password from a file that no update may edit."""
    pair = story.pair
    pair.run_on(name, f"cp {DEBIAN.file} /root/right.yml; test -e /run/other || ({OTHER_ETCD})")
    pair.run_on(name, rf"sed -Ei 's/[0-9.]+:2379/127.0.0.1:2379/g' {DEBIAN.file}")
    pair.run_on(name, f"sed -i '/protocol:/s/https/http/' {DEBIAN.file}")
    story.load_outdated_password(name)


def stop_third_member(pair):
    shell(pair.lab, 12, "systemctl stop etcd")
    for _ in range(2):
        pair.wait_for_contact()


def set_host(stack, position, **variables):
    """Declare an instance with these variables, or remove it if there are none."""
    config, address = stack.config, stack.project.lab.address(position)
    hosts = config["inventory"]["etcd"]["hosts"]
    hosts[address] = {"etcd_seq": position + 1, **variables}
    if not variables:
        del hosts[address]
    stack.write(config)


def test_an_outdated_password_is_mended_or_the_restart_is_refused(story):
    stack, pair, login = story.stack, story.pair, story.login
    primary = pair.leader
    with same_primary(pair):
        story.load_outdated_password(primary)
        before = processes(pair.lab, 3)
        stack.edit(etcd_snapshot_count=20000)
        assert "Before the cluster changes" in words(said(stack.save_plan()))
        assert processes(pair.lab, 3) == before
        assert "first delivered the files of the last update" in words(said(stack.up()))
        assert story.login == login
        assert not any(each in before for each in processes(pair.lab, 3))

        # In a half-done rollout, the primary gets a file that leads to another etcd.
        restart_first_member_only(stack)
        restarted = processes(pair.lab, 3)
        point_at_another_etcd(story, primary)
        text = pair.run_on(primary, f"cat {DEBIAN.file}")
        assert "Success" in pair.run_on(primary, "patronictl -c /root/right.yml pause --wait")
        assert_refused(said(up(stack)), REFUSED)
        assert pair.run_on(primary, f"cat {DEBIAN.file}") == text
        assert processes(pair.lab, 3) == restarted

        # The operator corrects the file, and forgets the reload.
        pair.run_on(primary, f"cat /root/right.yml >{DEBIAN.file}")
        assert "Success" in pair.patronictl("resume", "--wait")
        assert "first reloaded Patroni" in words(said(stack.up()))


def test_an_outdated_password_is_mended_before_any_user_changes(story):
    with same_primary(story.pair):
        story.load_outdated_password(story.pair.leader)
        story.stack.edit(**story.changed(password_generation=2))
        assert "first delivered the files of the last update" in words(said(story.stack.up()))


def forget(stack, *names):
    """Remove steps from the state, as if the update had been killed before it recorded them."""
    state = json.loads(stack.pulumi("stack", "export", keep=False).text)
    resources = state["deployment"]["resources"]
    gone = {each["urn"] for each in resources if each["urn"].rpartition("::")[2] in names}
    assert len(gone) == len(names)
    resources[:] = (each for each in resources if each["urn"] not in gone)
    for each in resources:
        for urns in (each.get("dependencies"), *each.get("propertyDependencies", {}).values()):
            if urns:
                urns[:] = (urn for urn in urns if urn not in gone)
    stack.pulumi("stack", "import", stdin=json.dumps(state))


def test_an_outdated_password_is_mended_before_an_unrecorded_member_restarts(story):
    stack, pair = story.stack, story.pair
    with same_primary(pair):
        set_host(stack, 3, etcd_learner=False)
        stack.up()
        forget(stack, "etcd-4-member", "etcd-4-rollout")
        story.load_outdated_password(pair.leader)
        assert "Before the cluster changes" not in words(said(stack.patient.preview()))
        before = processes(pair.lab, 4)
        set_host(stack, 3, etcd_listen_address="0.0.0.0")
        assert "first delivered the files of the last update" in words(said(stack.up()))
        assert [each in before for each in processes(pair.lab, 4)] == [True, True, True, False]


def test_a_revoked_certificate_and_an_unreadable_key_are_mended(story):
    stack, pair = story.stack, story.pair
    primary, certificate, key = (
        pair.leader,
        story.read(value_command("cert")),
        story.read(value_command("key")),
    )
    with same_primary(pair):
        pair.run_on(primary, f"cp {certificate} /root/old.crt; cp {key} /root/old.key")
        story.up(**story.changed(cert_generation=2, revoked=[1]))
        pair.run_on(primary, f"cat /root/old.crt >{certificate}; cat /root/old.key >{key}")
        story.up(etcd_snapshot_count=20000, **story.changed(password_generation=2))
        assert "first delivered the files of the last update" in story.output

        pair.run_on(primary, f"chown root {key}")
        config = stack.config
        del config["inventory"]["etcd"]["hosts"][pair.lab.address(2)]
        stack.write(config)
        assert "first delivered the files of the last update" in words(said(stack.up()))


def test_the_login_is_mended_beside_a_stopped_member_and_under_nospace(story, connect):
    stack, pair, primary = story.stack, story.pair, story.pair.leader
    with same_primary(pair):
        stop_third_member(pair)
        pair.run_on(primary, f"sed -i s/:2379/:2479/g {DEBIAN.file}")
        story.load_outdated_password(primary)
        assert "first delivered the files of the last update" in story.up(etcd_quota="16MiB")

        story.load_outdated_password(primary)
        with pytest.raises(ApiError, match="space exceeded"):
            fill(connect(stack).access(), 40)
        assert "first delivered the files of the last update" in story.up(etcd_quota="1GiB")
        assert not connect(stack)("alarm", "list").strip()

        client = {"kind": "patroni", "prefix": "/pg/main/"}
        stack.edit(etcd_snapshot_count=20000, etcd_clients={"pg-main": client})
        assert f"{primary}, the primary of main" in words(said(stack.preview()))


def test_an_unsafe_login_holds_up_the_restarts_but_no_repair(story, connect):
    stack, pair, primary = story.stack, story.pair, story.pair.leader
    names, corrected = ("etcd-1", "etcd-2", "etcd-3"), f"cat /root/right.yml >{DEBIAN.file}"
    with same_primary(pair):
        stop_third_member(pair)
        point_at_another_etcd(story, primary)
        before = processes(pair.lab, 2)
        stack.edit(etcd_snapshot_count=20000)
        assert_refused(said(up(stack)), "raise etcd_repair on the host of etcd-3, undo all other")
        story.undo()
        set_host(stack, 2, etcd_repair=1)
        set_host(stack, 3, etcd_learner=True)
        assert "etcd-4 joined" in words(said(stack.up()))
        hidden = f"{LEARNER_PREFIXES[DEFAULT]}{pair.lab.address(3)}:2379"
        assert f"{hidden}, true" in connect(stack)("member", "list")
        assert processes(pair.lab, 2) == before

        # No edit ends a half-done rollout without a restart, so the update itself stops halfway.
        pair.run_on(primary, corrected)
        restart_first_member_only(stack)
        stop_third_member(pair)
        point_at_another_etcd(story, primary)
        before = processes(pair.lab, 2)
        set_host(stack, 3)
        assert "this update fails after" in words(said(stack.save_plan()))
        assert_refused(said(stack.up(check=False)), "update without `--plan`")
        assert_refused(said(up(stack)), "this update fails after")
        assert processes(pair.lab, 2) == before
        connect(stack).assert_one_healthy_cluster(*names)

        pair.run_on(primary, corrected)
        assert "Patroni on" in words(said(stack.up()))
        assert process(pair.lab, 11) != before[1]
        assert stack.patient.status().status == 0


def test_a_higher_quota_passes_once_the_edit_beside_it_is_undone(story, connect):
    stack, pair = story.stack, story.pair
    story.up(etcd_quota="16MiB")
    _, replica = leader_and_replica(pair)
    with same_primary(pair):
        with pytest.raises(ApiError, match="space exceeded"):
            fill(connect(stack).access(), 40)
        pair.run_on(replica, "systemctl stop ssh")
        stack.edit(etcd_quota="1GiB")
        cure, before = stack.config, processes(pair.lab, 3)
        clients = cure["inventory"]["etcd"]["vars"]["etcd_clients"]
        stack.edit(etcd_clients=clients | {"app": {"kind": "generic", "prefix": "/app/"}})
        assert_refused(said(up(stack)), "To run the recovery first, undo all other changes")
        assert processes(pair.lab, 3) == before

        stack.write(cure)
        stack.up()
        assert not connect(stack)("alarm", "list").strip()
        pair.run_on(replica, "systemctl start ssh")


def raise_corruption_alarm(etcdctl, name):
    alarm = {"memberID": str(etcdctl.members()[name]["ID"]), "alarm": "CORRUPT"}
    member, *_ = etcdctl.access().sessions()
    member.log_in()
    member.call("maintenance/alarm", {"action": "ACTIVATE", **alarm})
    member.close()


@pytest.mark.parametrize("is_half_done", [False, True])
def test_a_rejoin_ends_the_alarm_without_the_restarts_beside_it(story, connect, is_half_done):
    stack, pair = story.stack, story.pair
    if is_half_done:
        restart_first_member_only(stack)
    point_at_another_etcd(story, pair.leader)
    before, etcdctl = processes(pair.lab, 2), connect(stack)
    raise_corruption_alarm(etcdctl, "etcd-3")
    set_host(stack, 2, etcd_rejoin=1)
    if is_half_done:
        assert_refused(said(up(stack)), "this update fails after the repair or removal of etcd-3")
    else:
        cure = stack.config
        stack.edit(etcd_snapshot_count=20000)
        assert_refused(said(up(stack)), "keep your edit of the host of etcd-3, undo all other")
        stack.write(cure)
        # Patroni's wrong login may cost the primary under the alarm, which a recovery only reports.
        stack.up()
    assert processes(pair.lab, 2) == before
    assert not etcdctl("alarm", "list").strip()
    etcdctl.assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")


def test_a_learner_is_repaired_alone_and_holds_up_no_restart(story):
    stack, pair = story.stack, story.pair
    with same_primary(pair):
        set_host(stack, 3, etcd_learner=True)
        stack.up()
        # A refusal advises this pattern for the repair of another cluster.
        shell(pair.lab, 13, "systemctl stop etcd")
        set_host(stack, 3, etcd_learner=True, etcd_repair=1)
        assert said(up(stack, "--target", "**::etcd-*")).status == 0
        shell(pair.lab, 13, "systemctl is-active etcd")
        before = processes(pair.lab, 3)
        stack.edit(etcd_snapshot_count=20000)
        assert "can pick the learner" not in words(said(stack.up()))
        assert not any(each in before for each in processes(pair.lab, 3))


def revoke_on_members(story):
    """Have etcd reject the certificate that the state and the servers have, as if it expired."""
    export = story.stack.pulumi("stack", "export", "--show-secrets", keep=False)
    resources = json.loads(export.text)["deployment"]["resources"]
    (ca,) = (each["outputs"] for each in resources if each["type"].endswith(":SelfSignedCert"))
    serial = int(story.read(certificate_command("serial")).partition("=")[2], 16)
    revoked = crl.sign(ca["certPem"], json.loads(ca["privateKeyPem"]["plaintext"]), [serial])
    script = 'base64 -d >"$(find /etc/etcd -name revoked.crl | head -n 1)"'
    for number in (10, 11, 12):
        shell(story.pair.lab, number, script, stdin=base64.b64encode(revoked).decode())


def test_a_half_done_rollout_replaces_a_rejected_certificate_before_it_goes_on(story):
    stack, pair = story.stack, story.pair
    with same_primary(pair):
        restart_first_member_only(stack)
        for _ in range(2):
            pair.wait_for_contact()
        before = processes(pair.lab, 3)
        revoke_on_members(story)
        assert_refused(said(up(stack)), "raise its `cert_generation` and run `pulumi up` twice")
        stack.edit(**story.changed(cert_generation=2))
        assert_refused(said(up(stack)), "again, which first delivers the new certificate")
        assert processes(pair.lab, 3) == before
        assert "first delivered the files of the last update" in words(said(stack.up()))
        assert process(pair.lab, 12) != before[2]
