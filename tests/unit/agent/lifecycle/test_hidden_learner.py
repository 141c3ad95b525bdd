"""A learner hides its client URL from Patroni, and a voter never does."""

import pytest

from etcd_component.agent.clients import endpoint
from etcd_component.agent.decide.snapshot import LeaderSeen
from etcd_component.agent.etcd import own_address
from etcd_component.agent.install import binary, configure
from etcd_component.agent.lifecycle import bootstrap
from etcd_component.agent.member.installation import client_url, config_file, software
from etcd_component.agent.member.process import start
from etcd_component.agent.report import facts
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.frame import Stopped
from etcd_component.etcd_api.errors import ConnectTimeout, EtcdError
from etcd_component.etcd_api.hidden_urls import UrlForm, hidden_form
from etcd_component.shared.io.output import Refusal, refuse
from etcd_component.shared.members.configuration import hides_client_url, url_form_in, with_url_form
from etcd_component.shared.protocol.facts import Facts
from tests.unit.agent.fake_cluster import FOUNDERS, PEERS, UNIT, VERSION, listed

REAL, HIDDEN = "https://10.0.0.1:2379", "unixs://10.0.0.1:2379"
AS_PATH = "unixs:///10.0.0.1:2379"
V35, V37 = "3.5.35", "3.7.3"
APPLIED = "etcd_server_proposals_applied_total"


def advertised(etcd):
    (url,) = etcd.members[1]["clientURLs"]
    return url


def starts_hidden(etcd):
    return hides_client_url(etcd.paths.configuration.read_text())


def reboot(etcd):
    markers.forget_since_boot(etcd.paths)
    etcd.systemctl("restart", UNIT)


def set_settings(etcd, *, hidden, version=VERSION):
    """Do what the command `config` does with the settings."""
    form = hidden_form(version) if hidden else UrlForm.REAL
    desired = with_url_form(etcd.paths.settings.read_text(), form)
    configure._keep_learner_hidden(etcd.paths, desired, version)
    etcd.paths.settings.write_text(desired)
    if software.is_linked(etcd.paths, version):
        config_file.compose(etcd.paths)


def set_version(etcd, version):
    """Let all members have this version."""
    etcd.install(version)
    software.link_version(etcd.paths, version)
    etcd.versions.update(dict.fromkeys((1, 2, 3), version))


def stop_the_run():
    raise Stopped


@pytest.fixture
def new(etcd):
    etcd.make_new()
    return etcd


@pytest.fixture
def unpromoted(new):
    """A learner whose promotion has failed."""
    new.fail("cluster/member/promote")
    with pytest.raises(Refusal, match="its promotion failed"):
        new.run("join", peers=PEERS)
    new.answer("cluster/member/promote", None)
    new.changes.clear()
    return new


@pytest.fixture
def declared(new):
    """A declared learner."""
    set_settings(new, hidden=True)
    new.run("join", peers=PEERS, learner=True)
    assert new.changes == ["add 1", "start"]
    new.changes.clear()
    return new


def test_a_join_is_hidden_until_the_restart_before_its_promotion(new):
    seen = {}
    for event in ("start", "restart", "promote 1"):
        new.after(event, lambda event=event: seen.update({event: advertised(new)}))
    new.run("join", peers=PEERS)
    assert seen == {"start": HIDDEN, "restart": REAL, "promote 1": REAL}

    new.run("rollout")
    assert new.changes == ["add 1", "start", "restart", "promote 1"]
    reboot(new)
    assert advertised(new) == REAL


def test_a_learner_that_does_not_catch_up_is_never_revealed(new):
    new.metrics[1][APPLIED] = 10
    new.refuses("join", "still 90 entries behind", ["add 1", "start"], peers=PEERS)
    assert advertised(new) == HIDDEN


def test_a_learner_that_systemd_starts_after_a_failed_join_is_hidden(new):
    new.crashing = {UNIT}
    with pytest.raises(Refusal, match="does not become ready"):
        new.run("join", peers=PEERS)
    new.crashing.clear()
    reboot(new)
    assert advertised(new) == HIDDEN


def test_a_failed_promotion_hides_the_learner_again(unpromoted):
    assert advertised(unpromoted) == HIDDEN
    unpromoted.run("join", peers=PEERS)
    assert unpromoted.changes == ["restart", "promote 1"]
    assert advertised(unpromoted) == REAL


def test_a_run_that_is_stopped_before_the_promotion_hides_the_learner_again(new):
    new.after("restart", stop_the_run)
    with pytest.raises(Stopped):
        new.run("join", peers=PEERS)
    assert advertised(new) == HIDDEN


def test_a_learner_that_is_still_starting_when_the_run_fails_is_restarted(new):
    def hang():
        new.is_starting, new.members[1]["clientURLs"] = True, [HIDDEN]

    new.after("restart", hang)
    new.refuses(
        "join", "does not become ready", ["add 1", "start", "restart", "restart"], peers=PEERS
    )
    assert starts_hidden(new)


def test_a_learner_that_has_failed_is_not_started_by_hiding_it(new):
    new.after("start", lambda: new.crashing.add(UNIT))
    new.refuses("join", "does not become ready", ["add 1", "start", "restart"], peers=PEERS)
    assert starts_hidden(new)


def test_a_failure_to_hide_the_learner_does_not_replace_the_error(new, monkeypatch, capsys):
    def fill_the_disk():
        new.fail("cluster/member/promote")
        monkeypatch.setattr(markers, "begin_hiding", lambda *_, **__: refuse("the disk is full"))

    new.after("restart", fill_the_disk)
    with pytest.raises(Refusal, match="its promotion failed"):
        new.run("join", peers=PEERS)
    assert "could not be hidden from Patroni again: the disk is full" in capsys.readouterr().err


def test_a_power_cut_before_the_promotion_leaves_the_learner_hidden(unpromoted):
    client_url.reveal_until_boot(unpromoted.paths)
    assert not starts_hidden(unpromoted)
    markers.forget_since_boot(unpromoted.paths)
    unpromoted.run("stamp")
    assert starts_hidden(unpromoted)


def test_a_promotion_whose_answer_was_lost_restarts_no_voter(new):
    new.after("restart", lambda: new.fail("cluster/member/promote"))
    original = new.request

    def request(url, path, body=None, header=None):
        if path.endswith("member/promote"):
            new.members[1]["isLearner"] = False
        return original(url, path, body, header)

    new.request = request
    new.refuses("join", "its promotion failed", ["add 1", "start", "restart"], peers=PEERS)
    reboot(new)
    assert advertised(new) == REAL


def test_a_voter_whose_role_is_unknown_is_not_hidden_by_a_failed_promotion(etcd, monkeypatch):
    monkeypatch.setattr(bootstrap, "query_role", lambda *_: "unknown")
    etcd.leader = 0
    etcd.run("join", peers=PEERS)
    assert etcd.changes == []
    assert not starts_hidden(etcd)


def test_a_member_that_knows_of_its_promotion_is_not_hidden_while_the_others_are_silent(new):
    def promote_and_lose_the_others():
        new.members[1]["isLearner"], new.down = False, {2, 3}

    new.after("restart", promote_and_lose_the_others)
    with pytest.raises(Refusal):
        new.run("join", peers=PEERS)
    assert new.changes == ["add 1", "start", "restart"]
    assert not starts_hidden(new)


@pytest.mark.parametrize("when", ["before the join", "during its wait"])
def test_a_member_that_was_promoted_by_hand_restarts_only_behind_the_gate(unpromoted, when):
    def promote():
        unpromoted.members[1]["isLearner"] = False

    if when == "before the join":
        promote()
    else:
        unpromoted.after("maintenance/status", promote)
    unpromoted.run("join", peers=PEERS)
    assert "restart" not in unpromoted.changes
    unpromoted.down = {3}
    with pytest.raises(Refusal, match="could lose its quorum"):
        unpromoted.run("rollout")
    unpromoted.down.clear()
    unpromoted.run("rollout")
    assert advertised(unpromoted) == REAL


@pytest.mark.parametrize(("is_learner", "url"), [(True, HIDDEN), (False, REAL)])
def test_a_rollout_after_a_failed_promotion_reveals_only_a_voter(unpromoted, is_learner, url):
    unpromoted.members[1]["isLearner"] = is_learner
    unpromoted.run("rollout")
    assert advertised(unpromoted) == url


def test_a_join_that_release_0_9_has_begun_goes_on_hidden(new):
    new.crashing = {UNIT}
    with pytest.raises(Refusal):
        new.run("join", peers=PEERS)
    client_url.end_hiding(new.paths)
    new.crashing.clear()
    new.write_data()
    new.metrics[1][APPLIED] = 10
    seen = []
    new.after("start", lambda: seen.append(advertised(new)))
    with pytest.raises(Refusal, match="entries behind"):
        new.run("join", peers=PEERS)
    assert seen == [HIDDEN]


def test_a_declared_learner_stays_hidden_between_its_new_settings_and_its_promotion(declared):
    set_settings(declared, hidden=False)
    reboot(declared)
    assert advertised(declared) == HIDDEN

    declared.changes.clear()
    declared.run("join", peers=PEERS)
    declared.run("rollout")
    assert declared.changes == ["restart", "promote 1"]
    assert advertised(declared) == REAL


def test_a_rollout_does_not_reveal_a_learner_that_awaits_its_promotion(declared):
    set_settings(declared, hidden=False)
    declared.run("rollout")
    assert advertised(declared) == HIDDEN


def test_a_join_to_3_5_is_promoted_without_a_restart(new):
    set_version(new, V35)
    new.run("join", peers=PEERS, version=V35)
    assert new.changes == ["add 1", "start", "promote 1"]
    assert not new.state.is_changing_endpoint


def test_a_failed_promotion_on_3_5_hides_nothing(new):
    set_version(new, V35)
    new.fail("cluster/member/promote")
    new.refuses("join", "its promotion failed", ["add 1", "start"], peers=PEERS, version=V35)
    reboot(new)
    assert advertised(new) == REAL


def test_a_join_to_3_7_hides_its_url_as_a_path(new):
    set_version(new, V37)
    new.metrics[1][APPLIED] = 10
    new.refuses("join", "entries behind", ["add 1", "start"], peers=PEERS, version=V37)
    assert advertised(new) == AS_PATH
    assert new.instance.client_url == REAL
    assert config_file.is_composed(new.paths, new.state)


@pytest.mark.parametrize("version", [V35, V37])
def test_a_join_that_release_0_10_left_hidden_is_finished(unpromoted, version):
    set_version(unpromoted, version)
    assert advertised(unpromoted) == HIDDEN
    unpromoted.run("join", peers=PEERS, version=version)
    unpromoted.run("rollout", version=version)
    assert unpromoted.changes == ["restart", "promote 1"]
    assert advertised(unpromoted) == REAL


@pytest.mark.parametrize("has_marker", [False, True])
def test_a_learner_that_release_0_10_hid_on_3_5_is_revealed(declared, has_marker):
    set_version(declared, V35)
    if has_marker:
        declared.paths.hidden.write_text("")  # That release had begun to reveal it.
    set_settings(declared, hidden=False, version=V35)
    declared.run("rollout", version=V35)
    assert advertised(declared) == REAL
    assert start.is_up_to_date(declared.paths, declared.state)


def test_a_learner_stays_hidden_until_its_downgrade_to_3_5(declared):
    declared.install(V35)
    set_settings(declared, hidden=False, version=V35)
    declared.down = {2, 3}
    with pytest.raises(Refusal):
        declared.run("rollout", version=V35)
    assert starts_hidden(declared)

    software.link_version(declared.paths, V35)
    config_file.compose(declared.paths)
    assert not starts_hidden(declared)


def test_a_learner_of_3_6_does_not_get_the_form_of_its_next_version(unpromoted):
    set_settings(unpromoted, hidden=True, version=V37)
    reboot(unpromoted)
    client_url.end_hiding(unpromoted.paths)
    assert url_form_in(unpromoted.paths.configuration.read_text()) is UrlForm.HIDDEN_AS_HOST


def test_a_learner_of_3_7_keeps_the_form_of_its_settings(declared):
    set_version(declared, V37)
    client_url.hide(declared.paths)
    client_url.end_hiding(declared.paths)
    assert config_file.is_composed(declared.paths, declared.state)


def test_a_hidden_learner_behind_nat_is_reached_locally():
    text = f"advertise-client-urls: {AS_PATH}\nlisten-client-urls: https://0.0.0.0:2379\n"
    assert own_address.local_substitute(text, "10.0.0.1", 2379) == own_address.LOOPBACK


def test_a_learner_notes_the_leader_before_an_upgrade_and_takes_no_snapshot(declared, monkeypatch):
    monkeypatch.setattr(binary, "_install", lambda *_: None)
    declared.answer("auth/authenticate", EtcdError("rpc not supported for learner"), at=1)
    declared.run("binary", version=V37)
    assert LeaderSeen.parse(declared.state.leader_seen).leader == declared.leader
    assert not declared.paths.snapshots.exists()


def test_a_learner_with_its_real_url_is_promoted_without_a_restart(new):
    new.run("join", peers=PEERS, learner=True)
    assert advertised(new) == REAL
    new.run("join", peers=PEERS)
    assert new.changes == ["add 1", "start", "promote 1"]
    assert not new.state.is_changing_endpoint


def test_a_promotion_keeps_the_configuration_of_the_version_that_runs(declared):
    running = declared.paths.configuration.read_text()
    set_settings(declared, hidden=False)
    declared.paths.settings.write_text(f"{declared.paths.settings.read_text()}newer-option: 1\n")
    declared.paths.configuration.write_text(running)
    declared.run("join", peers=PEERS)
    assert declared.paths.configuration.read_text() == running.replace(HIDDEN, REAL)


def test_a_new_peer_port_is_announced_before_the_restart_of_a_promotion(declared):
    set_settings(declared, hidden=False)
    settings, former = declared.paths.settings, declared.instance.peer_url
    settings.write_text(settings.read_text().replace(":2380", ":2390"))
    markers.begin_port_change(declared.paths, former)
    config_file.compose(declared.paths)
    declared.run("join", peers=PEERS)
    assert declared.changes == ["update 1", "restart", "promote 1"]
    assert not declared.state.former_peer_url


def test_a_founder_is_not_hidden_by_its_earlier_attempt_to_join(new):
    client_url.hide(new.paths)
    new.down = {2, 3}
    new.members[1] = {"ID": 1, "peerURLs": [new.instance.peer_url], "isLearner": False}
    new.run("join", peers=PEERS, founders=FOUNDERS)
    assert advertised(new) == REAL


def test_the_wait_for_patroni_begins_with_the_real_url(unpromoted):
    later = unpromoted.state.joined_at + 1000
    assert endpoint.age(unpromoted.state, later) == 0
    unpromoted.run("join", peers=PEERS)
    assert unpromoted.state.endpoint_changed_at > unpromoted.state.joined_at
    assert endpoint.age(unpromoted.state, later) > 0


def test_a_hidden_url_is_not_reported_as_an_edit_by_hand(unpromoted):
    paths, state = unpromoted.paths, unpromoted.state
    reported = facts._with_files(Facts("", "", ""), paths, state)
    assert reported.configuration.strip() == paths.settings.read_text().strip()
    assert config_file.is_composed(paths, state)
    assert unpromoted.instance.client_url == REAL


def test_a_founder_that_starts_after_the_cluster_has_formed_is_never_hidden(new):
    new.members[1] = listed(1, started=False)
    new.run("join", peers=PEERS, founders=FOUNDERS)
    assert advertised(new) == REAL
    new.run("rollout")
    assert new.changes == ["start"]


@pytest.mark.parametrize("own_list", [[listed(1, learner=True)], ConnectTimeout("no connection")])
def test_a_voter_that_does_not_confirm_its_promotion_yet_is_not_restarted(new, own_list):
    def stop_after_the_promotion():
        new.answer("/members", own_list, at=1)
        stop_the_run()

    new.after("promote 1", stop_after_the_promotion)
    with pytest.raises(Stopped):
        new.run("join", peers=PEERS)
    assert new.changes == ["add 1", "start", "restart", "promote 1"]
    reboot(new)
    assert advertised(new) == REAL


def test_a_promotion_that_was_given_up_leaves_no_marker(declared):
    set_settings(declared, hidden=False)
    declared.fail("cluster/member/promote")
    with pytest.raises(Refusal, match="its promotion failed"):
        declared.run("join", peers=PEERS)
    set_settings(declared, hidden=True)
    declared.run("rollout")
    assert advertised(declared) == HIDDEN
    assert not declared.state.has_hiding_marker
